/** One scrub: checks the store's files, then reads every record and repairs the damaged ones. */
import { isReservedKey } from '../../core/idempotency/idempotency-record.js';
import { NO_SCRUB_COUNTS, type ScrubCounts } from '../../core/live/damage-stats.js';
import { isDamaged } from '../../core/register/damaged-record.js';
import type { Clock, Timer } from '../../ports/clock.js';
import type { Log } from '../../ports/log.js';
import type { Store, StoreEntry } from '../../ports/store.js';
import { REPAIR_CONCURRENCY, type DamageRepair } from './damage-repair.js';
import { forEachLimited } from '../../core/util/for-each-limited.js';

const PAGE_RECORDS = 512;
const BYTES_PER_MS_MAX = (8 * 1024 * 1024) / 1_000;
/** A rate-limited pass pauses for at least this multiple of the time that each read took. */
const PAUSE_FACTOR = 19;
const UNREPAIRED_KEYS_MAX = 100;

/** Why a pass ended early. */
export interface ScrubFailure {
  /** Shown to administrators, so it never names a key, which could be a reserved one. */
  readonly reason: string;
  /** The details, if the store has damage that hides ballots. */
  readonly storeDamage?: string;
  /** The error that revealed that damage, if any. */
  readonly cause?: unknown;
}

interface ScrubPassDeps {
  readonly clock: Clock;
  readonly log: Log;
  readonly store: Pick<Store, 'scan' | 'files'>;
  readonly repair: Pick<DamageRepair, 'repair'>;
  /** Whether the pass ignores the rate limit. */
  readonly isUrgent: boolean;
  /** The key after which to continue an earlier pass, which has checked the files; empty for the start. */
  readonly after: string;
  readonly onProgress: () => void;
  readonly onEnd: (failure?: ScrubFailure) => void;
}

export class ScrubPass {
  readonly counts: { -readonly [Name in keyof ScrubCounts]: number } = { ...NO_SCRUB_COUNTS };
  /** Omits reserved keys, which no user may read. */
  readonly unrepairedKeys: string[] = [];
  /** The keys repaired since the read of the current page began. The page may still show them as damaged. */
  readonly repairedMeanwhile = new Set<string>();
  /** The last key that has been read. */
  after: string;
  #timer: Timer | undefined;
  #isCancelled = false;

  constructor(private readonly deps: ScrubPassDeps) {
    this.after = deps.after;
  }

  get isUrgent(): boolean {
    return this.deps.isUrgent;
  }

  /** Files come first, because a scan of a damaged table can skip records without an error. */
  start(): void {
    const names = this.after === '' ? (this.deps.store.files?.list() ?? []) : [];
    this.counts.filesTotal = names.length;
    this.#checkFile(names);
  }

  /** No callback is called afterwards. */
  cancel(): void {
    this.#isCancelled = true;
    this.#timer?.cancel();
  }

  #checkFile(names: readonly string[]): void {
    const { store, clock, log, onEnd } = this.deps;
    const [name, files] = [names[this.counts.files], store.files];
    if (name === undefined) return this.#readPage();
    if (files === undefined) return onEnd({ reason: 'the store is closed' });
    const startedMs = clock.monotonicMs();
    files.check(name, (error, { bytes, damage, cause, wasRewritten }) => {
      if (this.#isCancelled) return;
      if (error !== null) return onEnd({ reason: error.message });
      if (damage !== undefined)
        return onEnd({ reason: damage, storeDamage: `The store is damaged: ${damage}.`, cause });
      if (wasRewritten === true) {
        this.counts.rewrittenFiles += 1;
        log.warn({ file: name }, 'Another process deleted or replaced a value file; its records were written again');
      }
      this.counts.files += 1;
      this.#continue(bytes, clock.monotonicMs() - startedMs, () => this.#checkFile(names));
    });
  }

  #readPage(): void {
    const { store, clock, onEnd } = this.deps;
    const startedMs = clock.monotonicMs();
    this.repairedMeanwhile.clear();
    store.scan(this.after, PAGE_RECORDS, (error, { entries, more }) => {
      if (this.#isCancelled) return;
      if (error !== null) return onEnd(this.#failureOf(error));
      const tookMs = clock.monotonicMs() - startedMs;
      const bytes = entries.reduce((sum, { key, record }) => sum + key.length + (record.state?.size ?? 0), 0);
      this.counts.records += entries.length;
      this.counts.bytes += bytes;
      this.#repair(entries, () => {
        if (this.#isCancelled) return;
        if (!more) return onEnd();
        this.after = entries.at(-1)!.key;
        this.#continue(bytes, tookMs, () => this.#readPage());
      });
    });
  }

  #failureOf(error: Error): ScrubFailure {
    return this.deps.store.files?.isDamage(error) === true
      ? { reason: 'the ballots of a record are unreadable', storeDamage: error.message, cause: error }
      : { reason: error.message };
  }

  #continue(bytes: number, tookMs: number, next: () => void): void {
    const pauseMs = this.isUrgent ? 0 : Math.max(bytes / BYTES_PER_MS_MAX, PAUSE_FACTOR * tookMs);
    this.#timer = this.deps.clock.setTimer(pauseMs, next);
    this.deps.onProgress();
  }

  #repair(entries: readonly StoreEntry[], done: () => void): void {
    const { counts, unrepairedKeys } = this;
    const damaged = entries.filter(({ record }) => isDamaged(record));
    counts.damaged += damaged.length;
    const repair = ({ key }: StoreEntry, next: () => void): void => {
      if (this.#isCancelled) return next();
      const ended = (isRepaired: boolean): void => {
        if (isRepaired) counts.repaired += 1;
        else if (unrepairedKeys.length < UNREPAIRED_KEYS_MAX && !isReservedKey(key)) unrepairedKeys.push(key);
        next();
      };
      if (this.repairedMeanwhile.has(key)) ended(true);
      else this.deps.repair.repair(key, ended);
    };
    forEachLimited(damaged, REPAIR_CONCURRENCY, repair, done);
  }
}
