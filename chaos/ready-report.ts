/**
 * A helper process reports that it is ready on a pipe of its own. Its standard output is unsuitable, because a module
 * that NODE_OPTIONS preloads may print there.
 */
import type { ChildProcess } from 'node:child_process';
import { writeSync } from 'node:fs';
import { createInterface } from 'node:readline';
import type { Readable } from 'node:stream';

/** The parent must pass `pipe` at this index of `stdio`. */
const REPORT_DESCRIPTOR = 3;
const START_TIMEOUT_MS = 30_000;

export function reportReady(line: string): void {
  writeSync(REPORT_DESCRIPTOR, `${line}\n`);
}

/** Returns the line that the child reported, or undefined if it exited or did not report in time. */
export async function readyReportOf(child: ChildProcess): Promise<string | undefined> {
  // A spawn that fails for lack of descriptors has no `stdio`.
  const input = (child.stdio as unknown[] | undefined)?.[REPORT_DESCRIPTOR] as Readable | undefined;
  if (input === undefined) return undefined;
  const lines = createInterface({ input });
  const timer = setTimeout(() => lines.close(), START_TIMEOUT_MS);
  try {
    for await (const line of lines) return line;
    return undefined;
  } finally {
    clearTimeout(timer);
    input.destroy();
  }
}
