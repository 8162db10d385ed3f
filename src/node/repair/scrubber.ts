/**
 * Schedules scrubs, so that damage is repaired before another replica loses the same key. A scheduled scrub is rate
 * limited, and continues after a restart.
 */
import { NO_SCRUB_COUNTS, type ScrubStats, type ScrubStep } from '../../core/live/damage-stats.js';
import type { Store } from '../../ports/store.js';
import type { RepairContext } from './context.js';
import type { DamageRepair } from './damage-repair.js';
import { PeriodicTask } from './periodic-task.js';
import { ScrubPass, type ScrubFailure } from './scrub-pass.js';
import { loadScrubState, scrubStateEntry, type ScrubState } from './scrub-state.js';

interface ScrubberDeps {
  readonly context: RepairContext;
  readonly store: Store;
  readonly repair: Pick<DamageRepair, 'repair' | 'stats'>;
  /** Returns an estimate of the number of stored records. */
  readonly records: () => number;
  /**
   * The time between scheduled scrubs. If undefined, the scrubber schedules none, stores no state and uses no random
   * numbers.
   */
  readonly periodMs: number | undefined;
  readonly onStoreDamage?: ((what: string, cause?: unknown) => void) | undefined;
}

type ProgressListener = (step: ScrubStep) => void;

const SAVE_PERIOD_MS = 5 * 60_000;
const CHECK_PERIOD_MS = 60_000;
/** The shortened time between scrubs after damage is found, because one damaged record suggests that there are more. */
const PERIOD_AFTER_DAMAGE_MS = 3_600_000;
/** A scrub that is due more than a period and this much from now was scheduled while the clock was wrong. */
const CLOCK_ERROR_MS = 24 * 3_600_000;

export class Scrubber extends PeriodicTask<ScrubberDeps> {
  #state: ScrubState = { dueAtMs: Infinity, completedAtMs: 0, createdAtMs: 0, after: '', hasDamage: false };
  #isLoaded = false;
  #progressSavedAtMs = 0;
  #pass: ScrubPass | undefined;
  readonly #progressListeners = new Set<ProgressListener>();
  /**
   * Set when a scrub finds damage that needs a full recovery. It is never cleared, because a compaction can hide the
   * damage by copying it into a table with valid checksums.
   */
  #storeDamage: ScrubFailure | undefined;

  stats(): ScrubStats {
    const { completedAtMs, createdAtMs } = this.#state;
    const sinceMs = completedAtMs || createdAtMs;
    return {
      isRunning: this.#pass !== undefined,
      completedAtMs,
      ageMs: sinceMs === 0 ? 0 : Math.max(0, this.#nowMs - sinceMs),
      needsRecovery: this.#storeDamage !== undefined,
    };
  }

  protected begin(): void {
    const { store, periodMs } = this.deps;
    if (store.mayBeDamaged === true) this.scrub(() => undefined);
    if (periodMs === undefined) return;
    loadScrubState(store, (stored) => {
      if (!this.isStopped) this.#onStateLoaded(stored, periodMs);
    });
  }

  override stop(): void {
    if (this.#pass?.isUrgent === false) this.#save({ after: this.#pass.after });
    super.stop();
    if (this.#pass !== undefined) this.#end({ reason: 'the node is stopping' });
  }

  /**
   * Scrubs the whole store at full speed. A caller joins such a scrub if one is running. Returns a function that ends
   * the reports, but not the scrub.
   */
  scrub(report: ProgressListener): () => void {
    this.#progressListeners.add(report);
    const refusal = this.isStopped ? { reason: 'the node is starting, recovering or stopping' } : this.#storeDamage;
    if (refusal !== undefined) this.#report(undefined, 'failed', refusal.reason);
    else if (this.#pass?.isUrgent !== true) this.#startPass(true, '');
    return () => void this.#progressListeners.delete(report);
  }

  damageFound(): void {
    const { hasDamage, dueAtMs, completedAtMs } = this.#state;
    const soonMs = this.#pass === undefined ? Math.min(dueAtMs, completedAtMs + PERIOD_AFTER_DAMAGE_MS) : dueAtMs;
    if (!hasDamage || soonMs < dueAtMs) this.#save({ hasDamage: true, dueAtMs: soonMs });
  }

  /** Ends a running scrub, because some read has found damage that needs a full recovery. */
  storeDamageFound(cause?: Error): void {
    const reason = 'a read found damage in its store';
    if (this.#pass !== undefined) this.#end({ reason, storeDamage: reason, cause });
  }

  repaired(key: string): void {
    this.#pass?.repairedMeanwhile.add(key);
  }

  get #nowMs(): number {
    return Math.floor(this.deps.context.clock.physicalMicros() / 1_000);
  }

  #onStateLoaded(stored: ScrubState | undefined, periodMs: number): void {
    const { context, repair } = this.deps;
    const hasScrubbed = this.#state.completedAtMs > 0;
    if (!hasScrubbed)
      // The random share keeps the nodes of a new cluster from scrubbing at the same time.
      this.#state = stored ?? { ...this.#state, dueAtMs: this.#nowMs + (periodMs * (1 + context.random.unit())) / 2 };
    this.#isLoaded = true;
    if (this.#state.createdAtMs === 0) this.#save({ createdAtMs: this.#nowMs });
    // The keys that an earlier process could not repair are not stored, so only a scrub finds them again.
    if (stored?.hasDamage === true && !hasScrubbed) this.scrub(() => undefined);
    if (repair.stats().left > 0) this.damageFound();
    if (this.#pass === undefined) this.#startPassIfDue();
  }

  #startPassIfDue(): void {
    const { periodMs, repair } = this.deps;
    if (periodMs === undefined || !this.#isLoaded || this.#storeDamage !== undefined) return;
    const { dueAtMs, after, hasDamage } = this.#state;
    const waitMs = dueAtMs - this.#nowMs;
    if (waitMs <= 0 || waitMs > periodMs + CLOCK_ERROR_MS) return this.#startPass(false, after);
    if (hasDamage && repair.stats().left === 0) this.#save({ hasDamage: false });
    this.later(Math.min(CHECK_PERIOD_MS, waitMs), () => this.#startPassIfDue());
  }

  #startPass(isUrgent: boolean, after: string): void {
    const { context, store, repair } = this.deps;
    const { clock, log } = context;
    this.cancelNext();
    this.#pass?.cancel();
    this.#progressSavedAtMs = clock.monotonicMs();
    const onProgress = (): void => this.#onPassProgress();
    const onEnd = (failure?: ScrubFailure): void => this.#end(failure);
    this.#pass = new ScrubPass({ clock, log, store, repair, isUrgent, after, onProgress, onEnd });
    this.#pass.start();
  }

  #onPassProgress(): void {
    const pass = this.#pass!;
    const nowMs = this.deps.context.clock.monotonicMs();
    if (!pass.isUrgent && nowMs >= this.#progressSavedAtMs + SAVE_PERIOD_MS) {
      this.#progressSavedAtMs = nowMs;
      this.#save({ after: pass.after });
    }
    this.#report(pass, 'reading', '');
  }

  #end(failure: ScrubFailure | undefined): void {
    const pass = this.#pass!;
    pass.cancel();
    this.#pass = undefined;
    if (!this.isStopped) {
      if (failure === undefined) this.#onPassCompleted(pass);
      else this.#onPassFailed(pass, failure);
      this.#startPassIfDue();
    }
    this.#report(pass, failure === undefined ? 'done' : 'failed', failure?.reason ?? '');
  }

  #onPassCompleted({ counts }: ScrubPass): void {
    const { context, repair, periodMs = Infinity } = this.deps;
    const { left } = repair.stats();
    // Keys beyond those that the repair tracks are retried only by a scrub.
    const waitMs = counts.damaged - counts.repaired > left ? Math.min(periodMs, PERIOD_AFTER_DAMAGE_MS) : periodMs;
    this.#save({ dueAtMs: this.#nowMs + waitMs, completedAtMs: this.#nowMs, after: '', hasDamage: left > 0 });
    context.log.info({ ...counts }, 'The scrub has ended');
  }

  #onPassFailed({ counts, after }: ScrubPass, failure: ScrubFailure): void {
    const { context, onStoreDamage, periodMs = Infinity } = this.deps;
    const { reason, storeDamage } = failure;
    this.#save({ dueAtMs: this.#nowMs + Math.min(periodMs, PERIOD_AFTER_DAMAGE_MS), after });
    if (storeDamage === undefined)
      return context.log.error({ ...counts, reason }, 'The scrub could not read the store; it continues in an hour');
    this.#storeDamage = failure;
    onStoreDamage?.(storeDamage, failure.cause);
  }

  #report(pass: ScrubPass | undefined, phase: ScrubStep['phase'], reason: string): void {
    const reports = [...this.#progressListeners];
    if (phase !== 'reading') this.#progressListeners.clear();
    if (reports.length === 0) return;
    const counts = pass?.counts ?? NO_SCRUB_COUNTS;
    const step: ScrubStep = {
      phase,
      ...counts,
      recordsTotal: phase === 'done' ? counts.records : Math.max(counts.records, this.deps.records()),
      left: Math.max(counts.damaged - counts.repaired, this.deps.repair.stats().left),
      unrepairedKeys: [...(pass?.unrepairedKeys ?? [])],
      needsRecovery: this.#storeDamage !== undefined,
      reason,
    };
    for (const report of reports) report(step);
  }

  #save(changes: Partial<ScrubState>): void {
    this.#state = { ...this.#state, ...changes };
    if (this.#isLoaded && !this.isStopped) this.deps.context.replica.writeMetadata(scrubStateEntry(this.#state));
  }
}
