/** Follows pointers into the value files. */
import { read, readSync } from 'node:fs';
import { setImmediate as nextIteration } from 'node:timers/promises';
import { promisify } from 'node:util';
import { isUnreadable } from './disk-errors.js';
import { SlowReads } from './slow-reads.js';
import type { EntryLocation } from './value-entry.js';
import type { ValueFiles } from './value-files.js';

/** Adjacent entries share a read up to this size. From 128 KiB on, malloc maps new pages instead of reusing memory. */
const COALESCED_BYTES_MAX = 120 * 1024;
const YIELD_AFTER_MS = 4;
/**
 * Maximum concurrent thread pool reads per `read` call. The write-ahead log shares the pool, and must not wait behind a
 * long queue.
 */
const POOL_READS_MAX = 8;

const readInPool = promisify(read);

/** Adjacent entries of one file. Checkpoints append in key order, so a page of keys has many of them. */
interface CoalescedRead {
  readonly fd: number;
  readonly offset: number;
  length: number;
  readonly members: RequestedEntry[];
}

interface RequestedEntry {
  /** The position in the caller's list. */
  readonly index: number;
  readonly location: EntryLocation;
}

type Entries = (Buffer | undefined)[];

export class ValueReader {
  /**
   * If true, an unreadable sector fails the call. Set during startup, because a logged write that is replayed on a
   * damaged record loses its value permanently.
   */
  isStrict = false;
  readonly #slowReads = new SlowReads();

  constructor(
    private readonly files: Pick<ValueFiles, 'handleOf' | 'files'>,
    private readonly monotonicMs: () => number = () => performance.now(),
  ) {}

  /**
   * Returns the unverified entry at each location, or undefined if its file is missing, too short or unreadable there.
   */
  async read(locations: readonly (EntryLocation | undefined)[]): Promise<Entries> {
    const entries: Entries = new Array<Buffer | undefined>(locations.length);
    const deferred: CoalescedRead[] = [];
    let blockedMs = 0;
    for (const span of this.#coalesceReads(locations)) {
      if (this.#slowReads.prefersPool()) {
        deferred.push(span);
        continue;
      }
      const bytes = Buffer.allocUnsafe(span.length);
      const startedMs = this.monotonicMs();
      const bytesRead = this.#readNow(span, bytes);
      const tookMs = this.monotonicMs() - startedMs;
      if (bytesRead === span.length) sliceIntoEntries(span, bytes, entries);
      else deferred.push(...splitPerEntry(span));
      this.#slowReads.record(tookMs, span.length);
      if ((blockedMs += tookMs) > YIELD_AFTER_MS) blockedMs = await nextIteration(0);
    }
    if (deferred.length > 0) await runWithConcurrencyLimit(deferred, (span) => this.#readInPool(span, entries));
    return entries;
  }

  /** Returns the spans in file order, which also lets the kernel read ahead. */
  #coalesceReads(locations: readonly (EntryLocation | undefined)[]): CoalescedRead[] {
    const members: RequestedEntry[] = [];
    locations.forEach((location, index) => location && members.push({ index, location }));
    members.sort((a, b) => a.location.file - b.location.file || a.location.offset - b.location.offset);
    const spans: CoalescedRead[] = [];
    let last: CoalescedRead | undefined;
    for (const member of members) {
      const fd = this.#descriptorOf(member.location);
      if (fd === undefined) continue;
      const { offset, length } = member.location;
      if (last?.fd === fd && last.offset + last.length === offset && last.length + length <= COALESCED_BYTES_MAX) {
        last.length += length;
        last.members.push(member);
      } else spans.push((last = { fd, offset, length, members: [member] }));
    }
    return spans;
  }

  #descriptorOf({ file, offset, length }: EntryLocation): number | undefined {
    return offset + length <= (this.files.files.get(file)?.bytes ?? -1) ? this.files.handleOf(file)?.fd : undefined;
  }

  #readNow(span: CoalescedRead, bytes: Buffer): number {
    try {
      return readSync(span.fd, bytes, 0, span.length, span.offset);
    } catch (error) {
      return this.#rethrowUnlessDamage(error);
    }
  }

  async #readInPool(span: CoalescedRead, entries: Entries): Promise<void> {
    const bytes = Buffer.allocUnsafe(span.length);
    const bytesRead = await readInPool(span.fd, bytes, 0, span.length, span.offset).then(
      (result) => result.bytesRead,
      (error: unknown) => this.#rethrowUnlessDamage(error),
    );
    if (bytesRead === span.length) sliceIntoEntries(span, bytes, entries);
    else for (const part of splitPerEntry(span)) await this.#readInPool(part, entries);
  }

  /** An unreadable sector damages its entries until a later read succeeds. Any other error fails the whole call. */
  #rethrowUnlessDamage(error: unknown): 0 {
    if (!isUnreadable(error) || this.isStrict) throw error;
    return 0;
  }
}

function sliceIntoEntries({ offset, members }: CoalescedRead, bytes: Buffer, entries: Entries): void {
  for (const { index, location } of members) {
    const at = location.offset - offset;
    entries[index] = members.length === 1 ? bytes : bytes.subarray(at, at + location.length);
  }
}

/** Splits a span whose read failed into its entries, so that the damage does not extend to their neighbours. */
function splitPerEntry({ fd, members }: CoalescedRead): CoalescedRead[] {
  if (members.length === 1) return [];
  return members.map((one) => ({ fd, offset: one.location.offset, length: one.location.length, members: [one] }));
}

/** Waits for all reads even if one fails, because the caller may close their files afterwards. */
async function runWithConcurrencyLimit(
  spans: readonly CoalescedRead[],
  run: (span: CoalescedRead) => Promise<void>,
): Promise<void> {
  const queue = spans.values();
  const worker = async (): Promise<void> => {
    for (const span of queue) await run(span);
  };
  for (const result of await Promise.allSettled(Array.from({ length: Math.min(POOL_READS_MAX, spans.length) }, worker)))
    if (result.status === 'rejected') throw result.reason;
}
