/** The steps that make a backup hold each transaction wholly or not at all (docs/protocol.md rule T12). */
import { retryableRefusal } from '../../core/errors.js';
import { compareKeys } from '../../core/scan/key-range.js';
import { PAUSE_MAX_MS } from '../../core/transaction/mark-change.js';
import type { Clock, Timer } from '../../ports/clock.js';
import { DELETED_RECORD, type BackupEntry } from './part-files.js';
import { ENABLED_DURING_COPY, UntrackedTransactions, type SlotMarks } from './slot-marks.js';
import type { RateLimit } from './rate-limit.js';

const MARK_RENEW_INTERVAL_MS = 3_000;
const WAIT_POLL_MS = 500;
/**
 * How long the backup may pause transaction commits at first. The duration doubles whenever a pause was too short to
 * read the remaining keys.
 */
const PAUSE_MIN_MS = 2_000;
const COMMIT_PAUSES_MAX = 6;
/**
 * Each round rereads the keys that transactions wrote during the previous round. If their number does not fall below
 * this share of the previous round's, the backup pauses commits to catch up.
 */
const SHRINK_FACTOR = 0.75;
const PAGE_KEYS = 1_000;

interface TrackerDeps {
  readonly marks: SlotMarks;
  readonly clock: Pick<Clock, 'setTimer' | 'monotonicMs'>;
  /** Returns the records of the keys that have a value. */
  readonly read: (keys: readonly string[]) => Promise<readonly BackupEntry[]>;
}

export class TransactionTracker {
  #isTracking = false;
  #timer: Timer | undefined;
  /** The latest change of the marks. They run one at a time, so that a renewal cannot end a pause. */
  #lastMarkChange: Promise<unknown> = Promise.resolve();
  #markRemoval: Promise<void> | undefined;

  constructor(private readonly deps: TrackerDeps) {}

  /** Call this before reading any key. It calls `onWait` regularly while another backup is running. */
  async begin(onWait: (waitedMs: number) => void): Promise<void> {
    const { marks, clock } = this.deps;
    this.#isTracking = await marks.areNeeded();
    if (!this.#isTracking) return;
    const startedMs = clock.monotonicMs();
    while (!(await this.#runSerially(() => marks.mark()))) {
      onWait(clock.monotonicMs() - startedMs);
      await new Promise<void>((resolve) => void clock.setTimer(WAIT_POLL_MS, resolve));
    }
    this.#renewLater();
  }

  /**
   * Yields the backup's pages unchanged. Throws once a slot mark is lost, because the backup can then no longer become
   * consistent.
   */
  async *guard<Page>(pages: AsyncIterable<Page>): AsyncGenerator<Page> {
    for await (const page of pages) {
      this.deps.marks.throwIfLost();
      yield page;
    }
  }

  /**
   * After the copy, yields the keys that transactions wrote, until none has committed since its keys were read. Only
   * the first round obeys `limit`, because the later ones must be faster than the writers.
   */
  async *overrides(limit?: RateLimit): AsyncGenerator<readonly BackupEntry[]> {
    const { marks } = this.deps;
    if (!this.#isTracking) {
      if (await marks.areNeeded()) throw new UntrackedTransactions(ENABLED_DURING_COPY);
      return;
    }
    let previous = Infinity;
    await this.#collectWrittenKeys(0);
    for (let round = 0, pauses = 0; marks.written.size > 0; round += 1) {
      const { size } = marks.written;
      if (size >= previous * SHRINK_FACTOR) {
        if (pauses === COMMIT_PAUSES_MAX) throw backupTooSlowError(size);
        await this.#collectWrittenKeys(Math.min(PAUSE_MIN_MS * 2 ** pauses, PAUSE_MAX_MS));
        pauses += 1;
      }
      if (round > 0) previous = size;
      yield* this.#readWrittenKeys(round === 0 ? limit : undefined);
      await this.#collectWrittenKeys(0);
    }
    await this.end();
  }

  /** Removes the marks. Never rejects. */
  end(): Promise<void> {
    this.#timer?.cancel();
    return (this.#markRemoval ??= this.#runSerially(() => this.deps.marks.remove()));
  }

  async *#readWrittenKeys(limit: RateLimit | undefined): AsyncGenerator<readonly BackupEntry[]> {
    const { marks, read } = this.deps;
    const keys = [...marks.written].sort(compareKeys);
    marks.written.clear();
    for (let at = 0; at < keys.length; at += PAGE_KEYS) {
      const some = keys.slice(at, at + PAGE_KEYS);
      const found = new Map((await read(some)).map(({ key, record }) => [key, record]));
      const entries = some.map((key) => ({ key, record: found.get(key) ?? DELETED_RECORD }));
      await limit?.admit(entries);
      yield entries;
    }
  }

  #collectWrittenKeys(pauseMs: number): Promise<void> {
    return this.#runSerially(async () => {
      this.#timer?.cancel();
      const startedMs = this.deps.clock.monotonicMs();
      await this.deps.marks.take(pauseMs);
      this.#renewLater(Math.max(MARK_RENEW_INTERVAL_MS, startedMs + pauseMs - this.deps.clock.monotonicMs()));
    });
  }

  #renewLater(delayMs = MARK_RENEW_INTERVAL_MS): void {
    if (this.#markRemoval !== undefined) return;
    const renew = (): Promise<void> => this.deps.marks.renew().then(() => this.#renewLater());
    this.#timer = this.deps.clock.setTimer(delayMs, () => void this.#runSerially(renew));
  }

  #runSerially<T>(change: () => Promise<T>): Promise<T> {
    const result = this.#lastMarkChange.then(change);
    this.#lastMarkChange = result.catch(() => undefined);
    return result;
  }
}

function backupTooSlowError(keys: number): Error {
  const message =
    `The command could not read the last ${keys} keys that transactions wrote within a pause of ${PAUSE_MAX_MS / 1_000} s. ` +
    'Any previous backup or export is unchanged. Run it closer to the cluster or under less load, or add --no-atomic.';
  return retryableRefusal('TIMEOUT', message);
}
