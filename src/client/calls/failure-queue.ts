/** Fails calls in slices, because a whole backlog would block the event loop past the deadlines of writes in flight. */
import type { Clock } from '../../ports/clock.js';

/** Property 2: this many failures take some tens of milliseconds. */
const FAILURES_PER_ITERATION = 1_000;

export class FailureQueue {
  readonly #pending: (() => void)[] = [];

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
    const slice = this.#pending.splice(0, FAILURES_PER_ITERATION);
    if (!this.isEmpty) this.clock.defer(this.#runSlice);
    for (const fail of slice) fail();
    this.afterSlice();
  };
}
