import type { WarningCode } from '../../core/options/warnings.js';

/** Messages can contain the caller's field names, so their number needs a limit. */
const MESSAGES_PER_CODE_MAX = 100;

const emittedWarnings = new Map<WarningCode, Set<string>>();

/** Emits a process warning, unless this process has already emitted the same one. */
export function warnOnce(code: WarningCode, message: string): void {
  const messages = emittedWarnings.get(code) ?? new Set();
  if (messages.size >= MESSAGES_PER_CODE_MAX || messages.has(message)) return;
  emittedWarnings.set(code, messages.add(message));
  process.emitWarning(message, { code });
}
