/**
 * Follows pointers into the value files. A synchronous read from the page cache costs a fraction of a thread pool call,
 * but one from disk blocks the event loop. The reader therefore uses the pool while many of its reads are slow.
 */
import { read, readSync } from 'node:fs';
import { setImmediate as nextIteration } from 'node:timers/promises';
import { promisify } from 'node:util';
import { isUnreadableSector } from './store-failures.js';
import type { EntryLocation } from './value-entry.js';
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

type Location = EntryLocation & { readonly hasHeader?: boolean };

export class ValueReader {
  /** Makes an unreadable sector fail the call. A start sets it, so that a transient error cannot affect the WAL's replay. */
  isStrict = false;
  #slowShare = 0;
  #reads = 0;

  constructor(
    private readonly files: Pick<ValueFiles, 'handleOf' | 'files'>,
    private readonly monotonicMs: () => number = () => performance.now(),
  ) {}

  /** Returns the unverified entry at each location, or undefined if its file is missing, too short or unreadable there. */
  async read(locations: readonly (Location | undefined)[]): Promise<(Buffer | undefined)[]> {
    const entries = new Array<Buffer | undefined>(locations.length);
    const deferred: (() => Promise<void>)[] = [];
    let blockedMs = 0;
    for (let index = 0; index < locations.length; index += 1) {
      const location = locations[index];
      const fd = location && this.#descriptorOf(location);
      if (fd === undefined) continue;
      const { length, offset } = location!;
      const entry = Buffer.allocUnsafe(length);
      // Without a header, damage costs the whole store, which a read error does not justify.
      const onError = this.isStrict || location!.hasHeader === false ? rethrow : nothingRead;
      if (this.#slowShare > SLOW_SHARE_MAX && ++this.#reads % PROBE_PERIOD !== 0) {
        deferred.push(async () => {
          const bytesRead = await readInPool(fd, entry, 0, length, offset).then((done) => done.bytesRead, onError);
          if (bytesRead === length) entries[index] = entry;
        });
        continue;
      }
      const startedMs = this.monotonicMs();
      if (readNow(fd, entry, offset, onError) === length) entries[index] = entry;
      const tookMs = this.monotonicMs() - startedMs;
      this.#slowShare += SMOOTHING * (Number(tookMs > SLOW_READ_MS) - this.#slowShare);
      if ((blockedMs += tookMs) > STEP_MS) blockedMs = await nextIteration(0);
    }
    if (deferred.length > 0) await runLimited(deferred.values());
    return entries;
  }

  #descriptorOf({ file, offset, length }: EntryLocation): number | undefined {
    return offset + length <= (this.files.files.get(file)?.bytes ?? -1) ? this.files.handleOf(file)?.fd : undefined;
  }
}

function readNow(fd: number, entry: Buffer, offset: number, onError: (error: unknown) => number): number {
  try {
    return readSync(fd, entry, 0, entry.length, offset);
  } catch (error) {
    return onError(error);
  }
}

function rethrow(error: unknown): never {
  throw error;
}

/** A sector that the disk cannot read damages its entries. Any other error fails the whole call. */
function nothingRead(error: unknown): 0 {
  if (isUnreadableSector(error)) return 0;
  throw error;
}

/** Waits for all reads even if one fails, because the caller may close their files afterwards. */
async function runLimited(reads: IterableIterator<() => Promise<void>>): Promise<void> {
  const worker = async (): Promise<void> => {
    for (const run of reads) await run();
  };
  for (const result of await Promise.allSettled(Array.from({ length: POOL_READS_MAX }, worker)))
    if (result.status === 'rejected') throw result.reason;
}
