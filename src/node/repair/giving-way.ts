/**
 * A node that gives its keys to others rests in between while it has callers of its own. Whoever learns asks for more only
 * once it is answered, so that it rests as well, and so do the nodes that settle keys for it. Without callers nobody rests.
 */
import { COPYING_REST_MAX, GIVING_BUSY_CALLS_PER_SECOND, GIVING_REST } from '../../core/defaults.js';
import type { Clock, Timer } from '../../ports/clock.js';

/** Work between two rests. */
const SLICE_MS = 50;
/** Of urgent work so much is done in one go: a node that was away for a moment votes again at once. */
const GRACE_MS = 1_000;
/** Well within the time for which an answer is waited for. */
const REST_MS_MAX = 2_500;
/** After so long without a question, the next one begins other work. */
const OVER_MS = 3_000;

export class GivingWay {
  /** What is asked during a rest; undefined: there is none. */
  #waiting: (() => void)[] | undefined;
  #timer: Timer | undefined;
  #sliceFromMs = 0;
  #workedMs = -Infinity;
  /** When the calls were last counted, and how many there had been. */
  #counted: { readonly atMs: number; readonly calls: number };
  #wasBusy = 0;

  /** `calls`: how many this node has worked for so far. `isUrgent`: false while keys are only copied, and lack no voter. */
  constructor(
    private readonly clock: Clock,
    private readonly calls: () => number,
    private readonly isUrgent: () => boolean,
  ) {
    this.#counted = { atMs: clock.monotonicMs(), calls: 0 };
  }

  /** Whether it serves at least half the calls of a busy node. */
  get isBusy(): boolean {
    return this.#busy(this.clock.monotonicMs()) >= 0.5;
  }

  /** Runs it now, or after the rest that is due; in order. */
  run(work: () => void): void {
    if (this.#waiting === undefined) this.#restIfDue();
    if (this.#waiting === undefined) work();
    else this.#waiting.push(work);
  }

  /** What waits is not done any more. */
  stop(): void {
    this.#timer?.cancel();
  }

  #restIfDue(): void {
    const nowMs = this.clock.monotonicMs();
    if (nowMs - this.#workedMs > OVER_MS) {
      this.#sliceFromMs = this.isUrgent() ? nowMs + GRACE_MS : nowMs;
      this.#counted = { atMs: nowMs, calls: this.calls() };
    }
    this.#workedMs = nowMs;
    const sliceMs = nowMs - this.#sliceFromMs;
    if (sliceMs < SLICE_MS) return;
    this.#sliceFromMs = nowMs;
    const times = Math.min(GIVING_REST * this.#busy(nowMs), this.isUrgent() ? GIVING_REST : COPYING_REST_MAX);
    const restMs = Math.min(REST_MS_MAX, sliceMs * times);
    if (restMs < SLICE_MS) return;
    const waiting: (() => void)[] = (this.#waiting = []);
    this.#timer = this.clock.setTimer(restMs, () => {
      this.#waiting = undefined;
      this.#sliceFromMs = this.#workedMs = this.clock.monotonicMs();
      for (const work of waiting) work();
    });
  }

  /** How busy callers were since it was last asked; 1: as those of a busy node. */
  #busy(nowMs: number): number {
    const { atMs, calls } = this.#counted;
    // A shorter time may lie between two frames.
    if (nowMs - atMs < SLICE_MS) return this.#wasBusy;
    this.#counted = { atMs: nowMs, calls: this.calls() };
    const perSecond = ((this.#counted.calls - calls) * 1_000) / (nowMs - atMs);
    return (this.#wasBusy = perSecond / GIVING_BUSY_CALLS_PER_SECOND);
  }
}
