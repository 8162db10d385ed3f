/**
 * Follows pointers into the value files. A synchronous read from the page cache costs a fraction of a thread pool call,
 * but one from disk blocks the event loop. The reader therefore uses the pool while many of its reads are slow.
 */
import { read, readSync } from 'node:fs';
import { setImmediate as nextIteration } from 'node:timers/promises';
import { promisify } from 'node:util';
import { damagedRecord } from './store-failures.js';
import { keyOfEntry, pointerIn, recordOfEntry, type ValuePointer } from './value-entry.js';
import type { ValueFiles } from './value-files.js';

/** A read that takes longer than this probably waited for the disk. */
const SLOW_READ_MS = 0.08;
/** The weight of the latest read in the moving share of slow reads, and the share above which the pool is used. */
const SMOOTHING = 1 / 16;
const SLOW_SHARE_MAX = 1 / 4;
/** While the pool is used, one read in this many is synchronous, to notice when the data is cached again. */
const PROBE_PERIOD = 32;
const STEP_MS = 4;
/** Per call. The write-ahead log shares the pool, and must not wait behind a long queue. */
const POOL_READS_MAX = 8;

const readInPool = promisify(read);

export class ValueReader {
  #slowShare = 0;
  #reads = 0;

  constructor(
    private readonly files: Pick<ValueFiles, 'handleOf' | 'files'>,
    private readonly monotonicMs: () => number = () => performance.now(),
  ) {}

  /** Replaces each pointer in `stored` with the encoded record of the key at the same index. */
  async resolve(keys: readonly string[], stored: (Uint8Array | undefined)[]): Promise<void> {
    const deferred: (() => Promise<void>)[] = [];
    let blockedMs = 0;
    for (let index = 0; index < keys.length; index += 1) {
      const pointer = pointerIn(stored[index]);
      if (pointer === undefined) continue;
      const [key, { length, offset }] = [keys[index]!, pointer];
      const fd = this.#descriptorOf(key, pointer);
      const entry = Buffer.allocUnsafe(length);
      if (this.#slowShare > SLOW_SHARE_MAX && ++this.#reads % PROBE_PERIOD !== 0) {
        deferred.push(async () => {
          stored[index] = checkedRecord(
            key,
            pointer,
            entry,
            (await readInPool(fd, entry, 0, length, offset)).bytesRead,
          );
        });
        continue;
      }
      const startedMs = this.monotonicMs();
      const bytesRead = readSync(fd, entry, 0, length, offset);
      const tookMs = this.monotonicMs() - startedMs;
      stored[index] = checkedRecord(key, pointer, entry, bytesRead);
      this.#slowShare += SMOOTHING * (Number(tookMs > SLOW_READ_MS) - this.#slowShare);
      if ((blockedMs += tookMs) > STEP_MS) blockedMs = await nextIteration(0);
    }
    if (deferred.length > 0) await runLimited(deferred.values());
  }

  #descriptorOf(key: string, { file, offset, length }: ValuePointer): number {
    if (offset + length <= (this.files.files.get(file)?.bytes ?? -1)) return this.files.handleOf(file)!.fd;
    throw damagedRecord(key, 'it points outside the value files');
  }
}

/** Waits for all reads even if one fails, because the caller may close their files afterwards. */
async function runLimited(reads: IterableIterator<() => Promise<void>>): Promise<void> {
  const worker = async (): Promise<void> => {
    for (const run of reads) await run();
  };
  for (const result of await Promise.allSettled(Array.from({ length: POOL_READS_MAX }, worker)))
    if (result.status === 'rejected') throw result.reason;
}

function checkedRecord(key: string, pointer: ValuePointer, entry: Buffer, bytesRead: number): Uint8Array {
  try {
    if (bytesRead < entry.length) throw new Error('its value file is too short');
    if (keyOfEntry(entry) !== key.toWellFormed()) throw new Error('its value file has another key at that position');
    return recordOfEntry(entry, pointer);
  } catch (cause) {
    throw damagedRecord(key, cause);
  }
}
