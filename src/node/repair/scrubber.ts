/**
 * Reads every stored record, so that damage is repaired before another replica loses the same key. A scheduled scrub
 * is rate limited, and continues after a restart.
 */
import type { ScrubStats, ScrubStep } from '../../core/live/damage-stats.js';
import { isDamaged } from '../../core/register/damaged-record.js';
import type { Store, StoreEntry } from '../../ports/store.js';
import type { CoordinatorContext } from '../requests/coordinator-context.js';
import { REPAIR_CONCURRENCY, type DamageRepair } from './damage-repair.js';
import { forEachLimited } from './for-each-limited.js';
import { PeriodicTask } from './periodic-task.js';
import { loadScrubState, scrubStateEntry, type ScrubState } from './scrub-state.js';

interface ScrubberDeps {
  readonly context: CoordinatorContext;
  readonly store: Store;
  readonly repair: DamageRepair;
  /** Returns an estimate of the number of stored records. */
  readonly records: () => number;
  /** The time between scheduled scrubs. Without it, the node schedules none and stores no scrub state. */
  readonly periodMs: number | undefined;
}

type Report = (step: ScrubStep) => void;

interface Pass {
  /** Whether the pass ignores the rate limit. */
  readonly isUrgent: boolean;
  readonly reports: Report[];
  readonly counts: { records: number; bytes: number; damaged: number; repaired: number };
  readonly unrepairedKeys: string[];
  savedMs: number;
}

const PAGE_RECORDS = 512;
const BYTES_PER_MS_MAX = (8 * 1024 * 1024) / 1_000;
/** A scheduled scrub pauses for at least this multiple of the time that each page took. */
const PAUSE_FACTOR = 19;
const SAVE_PERIOD_MS = 5 * 60_000;
const CHECK_PERIOD_MS = 60_000;
/** Damage is seldom alone, so finding some brings the next scrub forward to this long after the last one. */
const AFTER_DAMAGE_MS = 3_600_000;
const UNREPAIRED_KEYS_MAX = 100;

export class Scrubber extends PeriodicTask<ScrubberDeps> {
  #state: ScrubState = { dueAtMs: Infinity, completedAtMs: 0, after: '', hasDamage: false };
  #isLoaded = false;
  #pass: Pass | undefined;

  stats(): ScrubStats {
    return { isRunning: this.#pass !== undefined, completedAtMs: this.#state.completedAtMs };
  }

  protected begin(): void {
    const { store, periodMs, context, repair } = this.deps;
    if (store.mayBeDamaged === true) this.scrub(() => undefined);
    if (periodMs === undefined) return;
    loadScrubState(store, (stored) => {
      if (this.isStopped) return;
      this.#isLoaded = true;
      // The random share keeps the nodes of a new cluster from scrubbing at the same time.
      this.#state = stored ?? { ...this.#state, dueAtMs: this.#nowMs + (periodMs * (1 + context.random.unit())) / 2 };
      if (stored === undefined) this.#save({});
      // The keys that an earlier process could not repair are not stored, so only a scrub finds them again.
      if (stored?.hasDamage === true) this.scrub(() => undefined);
      if (repair.stats().left > 0) this.damageFound();
      if (this.#pass === undefined) this.#check();
    });
  }

  override stop(): void {
    super.stop();
    if (this.#pass !== undefined) this.#end(this.#pass, 'failed', 'the node is stopping');
  }

  /** Scrubs the whole store at full speed. A caller joins such a scrub if one is running. */
  scrub(report: Report): void {
    if (this.#pass?.isUrgent === true) return void this.#pass.reports.push(report);
    const pass = this.#newPass(true, [report]);
    if (this.isStopped) return this.#end(pass, 'failed', 'the node is starting, recovering or stopping');
    this.cancelNext();
    this.#readPage(pass, '');
  }

  damageFound(): void {
    const { hasDamage, dueAtMs, completedAtMs } = this.#state;
    const soonMs = this.#pass === undefined ? Math.min(dueAtMs, completedAtMs + AFTER_DAMAGE_MS) : dueAtMs;
    if (!hasDamage || soonMs < dueAtMs) this.#save({ hasDamage: true, dueAtMs: soonMs });
  }

  get #nowMs(): number {
    return Math.floor(this.deps.context.clock.physicalMicros() / 1_000);
  }

  #newPass(isUrgent: boolean, reports: Report[]): Pass {
    const counts = { records: 0, bytes: 0, damaged: 0, repaired: 0 };
    const savedMs = this.deps.context.clock.monotonicMs();
    return (this.#pass = { isUrgent, reports, counts, unrepairedKeys: [], savedMs });
  }

  #check(): void {
    const { periodMs, repair } = this.deps;
    if (periodMs === undefined || !this.#isLoaded) return;
    const { dueAtMs, after, hasDamage } = this.#state;
    // A time beyond one period was stored while the clock was wrong.
    if (this.#nowMs >= dueAtMs || dueAtMs > this.#nowMs + 2 * periodMs)
      return this.#readPage(this.#newPass(false, []), after);
    if (hasDamage && repair.stats().left === 0) this.#save({ hasDamage: false });
    this.later(Math.min(CHECK_PERIOD_MS, dueAtMs - this.#nowMs), () => this.#check());
  }

  #readPage(pass: Pass, after: string): void {
    const { store, context } = this.deps;
    const startedMs = context.clock.monotonicMs();
    store.scan(after, PAGE_RECORDS, (error, { entries, more }) => {
      if (pass !== this.#pass) return;
      if (error !== null) return this.#end(pass, 'failed', error.message);
      const tookMs = context.clock.monotonicMs() - startedMs;
      const bytes = entries.reduce((sum, { key, record }) => sum + key.length + (record.state?.size ?? 0), 0);
      pass.counts.records += entries.length;
      pass.counts.bytes += bytes;
      this.#repair(pass, entries, () => {
        if (pass !== this.#pass) return;
        if (!more) return this.#end(pass, 'done', '');
        const last = entries.at(-1)!.key;
        this.#report(pass, 'reading', '');
        this.#saveProgress(pass, last);
        const pauseMs = pass.isUrgent ? 0 : Math.max(bytes / BYTES_PER_MS_MAX, PAUSE_FACTOR * tookMs);
        this.later(pauseMs, () => this.#readPage(pass, last));
      });
    });
  }

  #repair({ counts, unrepairedKeys }: Pass, entries: readonly StoreEntry[], done: () => void): void {
    const damaged = entries.filter(({ record }) => isDamaged(record));
    counts.damaged += damaged.length;
    const repair = ({ key }: StoreEntry, next: () => void): void =>
      this.deps.repair.repair(key, (isRepaired) => {
        if (isRepaired) counts.repaired += 1;
        else if (unrepairedKeys.length < UNREPAIRED_KEYS_MAX) unrepairedKeys.push(key);
        next();
      });
    forEachLimited(damaged, REPAIR_CONCURRENCY, repair, done);
  }

  #saveProgress(pass: Pass, after: string): void {
    const nowMs = this.deps.context.clock.monotonicMs();
    if (pass.isUrgent || nowMs < pass.savedMs + SAVE_PERIOD_MS) return;
    pass.savedMs = nowMs;
    this.#save({ after });
  }

  #end(pass: Pass, phase: 'done' | 'failed', reason: string): void {
    const { context, repair, periodMs = Infinity } = this.deps;
    this.#pass = undefined;
    if (!this.isStopped) {
      const { damaged, repaired } = pass.counts;
      const { left } = repair.stats();
      // Keys beyond those that the repair tracks are retried only by a scrub.
      const waitMs = phase === 'failed' || damaged - repaired > left ? Math.min(periodMs, AFTER_DAMAGE_MS) : periodMs;
      const completedAtMs = phase === 'done' ? this.#nowMs : this.#state.completedAtMs;
      this.#save({ dueAtMs: this.#nowMs + waitMs, completedAtMs, after: '', hasDamage: left > 0 });
      if (phase === 'done') context.log.info({ ...pass.counts }, 'The scrub has ended');
      else context.log.error({ ...pass.counts, reason }, 'The scrub could not read the store');
      this.#check();
    }
    this.#report(pass, phase, reason);
  }

  #report({ reports, counts, unrepairedKeys }: Pass, phase: ScrubStep['phase'], reason: string): void {
    const recordsTotal = phase === 'done' ? counts.records : Math.max(counts.records, this.deps.records());
    for (const report of reports)
      report({ phase, ...counts, recordsTotal, unrepairedKeys: [...unrepairedKeys], reason });
  }

  #save(changes: Partial<ScrubState>): void {
    this.#state = { ...this.#state, ...changes };
    if (this.#isLoaded && !this.isStopped) this.deps.context.replica.writeMetadata(scrubStateEntry(this.#state));
  }
}
