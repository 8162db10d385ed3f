import type { WarningCode } from '../../core/options/warnings.js';

const emittedMessages = new Set<string>();

/** Emits a process warning, unless this process has already emitted the same one. */
export function warnOnce(code: WarningCode, message: string): void {
  if (emittedMessages.has(message)) return;
  emittedMessages.add(message);
  process.emitWarning(message, { code });
}
