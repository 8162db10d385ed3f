/**
 * Whose turn it is. What callers send is worked on for a few milliseconds at a time, and whoever has had the least of
 * this process comes next (start-time fair queueing, Goyal et al. 1996). What is refused takes time as well, and counts
 * like everything else; so a caller that sends nonsense as fast as it can delays itself.
 */
import type { Clock } from '../../ports/clock.js';

/** What one turn of the event loop may take before sockets are looked at again: others may have asked meanwhile. */
const TURN_MS = 4;
/** After so long whoever works leaves the rest for its next turn. */
const SLICE_MS = 1;

/** What gRPC takes for a call before and after what is done for it: 0.09 ms in all for the smallest unary one, as measured. */
const CALL_MS = 0.07;

/** `sinceMs`: when it was brought, on the monotonic clock. */
type Work = (sinceMs: number) => void;

interface Caller {
  /** What it has had, counted from what those had who were there when it came. */
  servedMs: number;
  readonly waiting: { readonly work: Work; readonly sinceMs: number }[];
}

export class Turns {
  #callers = new Map<string, Caller>();
  readonly #waiting = new Set<Caller>();
  /** What whoever was served last had had by then: where newcomers begin. */
  #levelMs = 0;
  /** What was worked in this turn of the event loop. */
  #usedMs = 0;
  #startedMs = 0;
  #isScheduled = false;

  constructor(private readonly clock: Clock) {}

  /** Whether whoever works now should leave the rest to {@link later}. */
  get isOver(): boolean {
    return this.clock.monotonicMs() - this.#startedMs > SLICE_MS;
  }

  /** Runs it now, where that keeps nobody waiting who had less. False: it runs later, after what this caller has brought before. */
  run(who: string, work: Work): boolean {
    const caller = this.#callerNamed(who);
    const isNext = this.#waiting.size === 0 || (caller.waiting.length === 0 && caller.servedMs <= this.#levelMs);
    if (isNext && this.#usedMs <= TURN_MS) {
      this.#serve(caller, work);
      return true;
    }
    this.later(who, work);
    return false;
  }

  /** Somebody has made a call, which costs whatever is in it. */
  countCall(who: string): void {
    this.#callerNamed(who).servedMs += CALL_MS;
    this.#usedMs += CALL_MS;
    this.#schedule();
  }

  /** Runs it at the end of this turn of the event loop, whoever waits; but it counts. */
  atEnd(who: string, work: () => void): void {
    this.clock.defer(() => this.#count(this.#callerNamed(who), work));
  }

  /**
   * The same as soon as everything is read that a socket has just brought. Only for what leaves as one frame then: this
   * saves the event loop a round, and costs far more where others would have gone along at the end of the turn.
   */
  afterReading(who: string, work: () => void): void {
    process.nextTick(() => this.#count(this.#callerNamed(who), work));
  }

  later(who: string, work: Work): void {
    const caller = this.#callerNamed(who);
    caller.waiting.push({ work, sinceMs: this.clock.monotonicMs() });
    this.#waiting.add(caller);
    this.#schedule();
  }

  #callerNamed(who: string): Caller {
    let caller = this.#callers.get(who);
    if (caller === undefined) {
      caller = { servedMs: this.#levelMs, waiting: [] };
      this.#callers.set(who, caller);
    }
    // Whoever was away has saved nothing up.
    if (caller.waiting.length === 0) caller.servedMs = Math.max(caller.servedMs, this.#levelMs);
    return caller;
  }

  #serve(caller: Caller, work: Work, sinceMs?: number): void {
    this.#levelMs = caller.servedMs;
    this.#count(caller, (nowMs) => work(sinceMs ?? nowMs));
  }

  #count(caller: Caller, work: (nowMs: number) => void): void {
    this.#startedMs = this.clock.monotonicMs();
    try {
      work(this.#startedMs);
    } finally {
      const tookMs = this.clock.monotonicMs() - this.#startedMs;
      caller.servedMs += tookMs;
      this.#usedMs += tookMs;
      this.#schedule();
    }
  }

  #schedule(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    this.clock.defer(() => {
      this.#isScheduled = false;
      this.#goOn();
    });
  }

  #goOn(): void {
    this.#usedMs = 0;
    while (this.#waiting.size > 0 && this.#usedMs <= TURN_MS) {
      const caller = this.#next();
      const { work, sinceMs } = caller.waiting.shift()!;
      if (caller.waiting.length === 0) this.#waiting.delete(caller);
      this.#serve(caller, work, sinceMs);
    }
    this.#usedMs = 0;
    // With nobody waiting, all are equal again.
    if (this.#waiting.size === 0) this.#callers = new Map();
  }

  #next(): Caller {
    let next: Caller | undefined;
    for (const caller of this.#waiting) if (next === undefined || caller.servedMs < next.servedMs) next = caller;
    return next!;
  }
}
