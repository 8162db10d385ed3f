import { createInterface } from 'node:readline';
import { print } from './printable.js';

/** Whether a user can see a question and answer it. */
export function canConfirm(): boolean {
  return process.stdin.isTTY && process.stderr.isTTY;
}

/** Asks on standard error. Any answer but "y" or "yes" means no, and so does the end of the input. */
export async function confirm(question: string): Promise<boolean> {
  print(process.stderr, `${question} [y/N] `);
  const lines = createInterface({ input: process.stdin });
  const answer = await new Promise<string>((resolve) => lines.once('line', resolve).once('close', () => resolve('')));
  lines.close();
  return /^y(es)?$/i.test(answer.trim());
}
