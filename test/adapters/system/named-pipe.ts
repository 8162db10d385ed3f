/** A named pipe whose reader a test controls. */
import { execFileSync } from 'node:child_process';
import { closeSync, constants, mkdtempSync, openSync, readSync, rmSync, writeSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { ExecutionContext } from 'ava';

function untilBlocked(step: () => boolean): void {
  try {
    while (step());
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'EAGAIN') throw error;
  }
}

export function namedPipe(t: ExecutionContext) {
  const folder = mkdtempSync(join(tmpdir(), 'fulcrum-pipe-'));
  const path = join(folder, 'pipe');
  execFileSync('mkfifo', [path]);
  const openReader = (): number => openSync(path, constants.O_RDONLY | constants.O_NONBLOCK);
  let reader: number | undefined = openReader();
  const writer = openSync(path, constants.O_WRONLY | constants.O_NONBLOCK);
  const closeReader = (): void => {
    if (reader !== undefined) closeSync(reader);
    reader = undefined;
  };
  t.teardown(() => {
    closeReader();
    closeSync(writer);
    rmSync(folder, { recursive: true });
  });
  let text = '';
  return {
    path,
    /** A descriptor in non-blocking mode. */
    writer,
    closeReader,
    reopenReader: () => void (reader = openReader()),
    /** Fills the pipe with empty lines. */
    fill: () => untilBlocked(() => writeSync(writer, '\n'.repeat(16)) > 0),
    /** Empties the pipe, and returns all lines so far that are not empty. */
    lines: (): string[] => {
      const buffer = Buffer.alloc(65_536);
      untilBlocked(() => {
        const length = readSync(reader!, buffer);
        text += buffer.toString('utf8', 0, length);
        return length > 0;
      });
      return text.split('\n').filter(Boolean);
    },
  };
}
