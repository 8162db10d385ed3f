/**
 * Tells an outage of a disk from a bad sector. Both fail a read with the same errno, but after an outage every byte is
 * intact. An error belongs to a file only if it persists while the rest of the disk works.
 */
import { open, readdir, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { permanentRefusal } from '../../core/errors.js';
import type { Clock } from '../../ports/clock.js';
import type { Log } from '../../ports/log.js';
import { innermostMessage, isDeviceError, isDiskError } from './disk-errors.js';
import { PRIVATE_FILE } from './private-files.js';

/** Linux gives a SCSI or NVMe command this long before it resets the device. */
export const PERSISTENT_AFTER_MS = 30_000;
const RETRY_MS = 1_000;
const LOG_PERIOD_MS = 60_000;
const PROBE_FILE = 'disk-probe';
const DATA_FILES = [
  { subfolder: 'store', ending: '.ldb' },
  { subfolder: 'store', ending: '.val' },
  { subfolder: 'log', ending: '.log' },
] as const;

export interface OutageOptions {
  /** The node's data folder. */
  readonly folder: string;
  readonly clock: Pick<Clock, 'monotonicMs' | 'setTimer'>;
  readonly log: Log;
  /** Receives the reason for the wait, with the operator's options. */
  readonly onWait: (reason: string) => void;
  /** Ends the wait with an error that has no errno. */
  readonly signal: AbortSignal;
}

/**
 * Repeats a step of a node's start while the disk fails it, for as long as the outage lasts. Rejects with such an error
 * only once the step has kept failing for {@link PERSISTENT_AFTER_MS} on a disk that otherwise worked.
 */
export async function waitOutDiskErrors<T>(step: () => Promise<T>, options: OutageOptions): Promise<T> {
  const { folder, clock, log, onWait, signal } = options;
  let [worksSinceMs, loggedAtMs] = [Infinity, -Infinity];
  for (;;) {
    try {
      const result = await step();
      if (loggedAtMs > -Infinity) log.info({}, 'The disk works again');
      return result;
    } catch (error) {
      if (!isDeviceError(error)) throw error;
      worksSinceMs = (await diskWorks(folder)) ? Math.min(worksSinceMs, clock.monotonicMs()) : Infinity;
      if (clock.monotonicMs() - worksSinceMs >= PERSISTENT_AFTER_MS) throw error;
      const reason =
        `The disk of ${folder} reports an error: ${innermostMessage(error)}. The node keeps its data, and resumes when ` +
        'the disk works. If the error stays, see "Disk errors" in docs/operations/recovery.md.';
      if (signal.aborted) throw permanentRefusal('UNAVAILABLE', reason);
      onWait(reason);
      if (clock.monotonicMs() - loggedAtMs >= LOG_PERIOD_MS) {
        log.error({}, reason);
        loggedAtMs = clock.monotonicMs();
      }
    }
    await new Promise<void>((resolve) => void clock.setTimer(RETRY_MS, resolve));
  }
}

/**
 * Whether the disk syncs a write, and reads some part of each kind of data file. Reads alone prove nothing, because the
 * page cache may answer them.
 */
async function diskWorks(folder: string): Promise<boolean> {
  const probe = join(folder, PROBE_FILE);
  const write = writeFile(probe, PROBE_FILE, { mode: PRIVATE_FILE, flush: true });
  if (!(await isAnswered(write.finally(() => rm(probe, { force: true }))))) return false;
  for (const { subfolder, ending } of DATA_FILES)
    if (!(await isAnswered(readAnyFile(join(folder, subfolder), ending)))) return false;
  return true;
}

/** These errors are verdicts of the file system, which it could not reach without its disk. */
function isAnswered(call: Promise<unknown>): Promise<boolean> {
  return call.then(
    () => true,
    (error: unknown) => isDiskError(error, 'corrupt', 'full', 'missing'),
  );
}

/** Rejects if the folder has files with this ending, and neither end of any of them can be read. */
async function readAnyFile(folder: string, ending: string): Promise<void> {
  let failure: Error | undefined;
  for (const name of (await readdir(folder)).filter((one) => one.endsWith(ending)))
    for (const end of ['first', 'last'] as const) {
      try {
        return await readByte(join(folder, name), end);
      } catch (error) {
        failure = error as Error;
      }
    }
  if (failure !== undefined) throw failure;
}

async function readByte(path: string, end: 'first' | 'last'): Promise<void> {
  const file = await open(path);
  try {
    await file.read(Buffer.alloc(1), 0, 1, end === 'first' ? 0 : Math.max(0, (await file.stat()).size - 1));
  } finally {
    await file.close();
  }
}
