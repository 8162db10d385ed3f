import { print } from './printable.js';

/** How long a command waits before it prints the reason for waiting. */
const NOTICE_DELAY_MS = 3_000;

/**
 * Returns a function that a command calls repeatedly with the reason why it waits. A reason that lasts is printed once
 * on standard error, also without a terminal. An empty reason is never printed.
 */
export function createWaitReporter(): (reason: string) => void {
  let current = '';
  let printAtMs = Infinity;
  return (reason) => {
    // A changed percentage, or a count in parentheses, is not a new reason.
    const kind = reason.replaceAll(/\d+ %|\(\d+ [^)]*\)/g, '');
    if (kind !== current) printAtMs = performance.now() + NOTICE_DELAY_MS;
    current = kind;
    if (reason === '' || performance.now() < printAtMs) return;
    printAtMs = Infinity;
    if (process.stderr.isTTY) {
      // Replace the progress bar, which is drawn again on the next line.
      process.stderr.cursorTo(0);
      process.stderr.clearLine(0);
    }
    print(process.stderr, `${reason}\n`);
  };
}
