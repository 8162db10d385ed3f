/** Fails calls in slices, because a whole backlog would block the event loop past the deadlines of writes in flight. */
import type { Clock } from '../../ports/clock.js';

/**
 * Property 2: the nodes get no new calls during a slice, so the least takes a few milliseconds. A slice also covers the
 * failures that have joined a backlog, so that it does not grow. The most takes some tens of milliseconds.
 */
const FAILURES_PER_ITERATION = { min: 200, max: 1_000 };

export class FailureQueue {
  readonly #pending: (() => void)[] = [];
  /** How many failures the last slice has left. */
  #backlog = 0;

  /** @param afterSlice - called whenever the queue may have become empty */
  constructor(
    private readonly clock: Clock,
    private readonly afterSlice: () => void,
  ) {}

  get isEmpty(): boolean {
    return this.#pending.length === 0;
  }

  /** `fail` runs later, so it must allow for a call that has ended meanwhile. */
  add(fail: () => void): void {
    if (this.#pending.push(fail) === 1) this.clock.defer(this.#runSlice);
  }

  readonly #runSlice = (): void => {
    const { min, max } = FAILURES_PER_ITERATION;
    const joined = this.#backlog === 0 ? 0 : this.#pending.length - this.#backlog;
    const slice = this.#pending.splice(0, Math.min(min + joined, max));
    this.#backlog = this.#pending.length;
    if (!this.isEmpty) this.clock.defer(this.#runSlice);
    for (const fail of slice) fail();
    this.afterSlice();
  };
}
