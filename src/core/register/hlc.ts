/**
 * Generates a node's ballots (docs/protocol.md rule 1) from a hybrid logical clock (Kulkarni et al., "Logical Physical
 * Clocks", 2014). The clock never advances to match a peer: remote ballots are tracked per key, so a fast peer clock
 * cannot affect other keys.
 */
import type { Ballot, Micros, ProcessId } from './ballot.js';
import { BALLOT_STEP_MAX_MICROS } from './register.js';

export class HybridClock {
  #lastTime: Micros = 0;

  /** @param bound - how far this clock may run ahead of the wall clock */
  constructor(private readonly bound: Micros) {}

  /** Returns a strictly increasing time, or undefined if the wall clock went back by more than the bound. */
  tick(physical: Micros): Micros | undefined {
    const next = Math.max(physical, this.#lastTime + 1);
    if (next > physical + this.bound) return undefined;
    this.#lastTime = next;
    return next;
  }

  /**
   * Resets this clock to the wall clock. Times may then repeat, so the caller must take a new process id (incarnation)
   * to keep ballots unique.
   */
  restart(physical: Micros): Micros {
    this.#lastTime = physical;
    return physical;
  }
}

/** A range of future times already used for a key's ballots, in order to exceed a ballot from a faster clock. */
interface UsedTimeRange {
  first: Micros;
  last: Micros;
}

/** The most keys for which future times are remembered. A new incarnation then makes all times unused. */
const FUTURE_KEYS_MAX = 1024;

/** Generates globally unique ballots, even if the wall clock jumps. */
export class BallotGenerator {
  readonly #clock: HybridClock;
  readonly #maxClockSkew: Micros;
  readonly #node: string;
  #incarnation: string;
  readonly #usedFutureTimes = new Map<string, UsedTimeRange[]>();

  constructor(
    self: ProcessId,
    bound: Micros,
    private readonly newIncarnation: () => string,
  ) {
    this.#clock = new HybridClock(bound);
    this.#maxClockSkew = bound;
    this.#node = self.node;
    this.#incarnation = self.incarnation;
  }

  /**
   * Returns an unused ballot for the key, no earlier than the clock and later than `above`. Successive results need not
   * increase (rule 1).
   */
  mint(key: string, physical: Micros, above: Micros = 0): Ballot {
    const clock = this.#tick(physical);
    if (this.#usedFutureTimes.size >= FUTURE_KEYS_MAX) this.#renewIncarnation();
    const lowest = Math.max(clock, above + 1);
    let time = this.#firstUnusedTime(key, lowest);
    if (time > lowest + BALLOT_STEP_MAX_MICROS) {
      // Skipping the used times would put the ballot too far ahead for replicas. Take a new process id instead, under
      // which no time is used yet.
      this.#renewIncarnation();
      time = lowest;
    }
    if (time > clock) this.#recordFutureTime(key, time, clock);
    return { time, node: this.#node, incarnation: this.#incarnation, sub: 0 };
  }

  /** Returns an unused ballot with a past time (rule 24b). That time may have been used, so the incarnation is new. */
  backdated(time: Micros): Ballot {
    return { time, node: this.#node, incarnation: this.newIncarnation(), sub: 0 };
  }

  /** Returns the first time at or after `from` that this process has not used in a ballot for the key. */
  #firstUnusedTime(key: string, from: Micros): Micros {
    const ahead = this.#usedFutureTimes.get(key) ?? [];
    let time = from;
    for (let taken = findRangeContaining(ahead, time); taken !== undefined; taken = findRangeContaining(ahead, time))
      time = taken.last + 1;
    return time;
  }

  #renewIncarnation(): void {
    this.#incarnation = this.newIncarnation();
    this.#usedFutureTimes.clear();
  }

  #tick(physical: Micros): Micros {
    const time = this.#clock.tick(physical);
    if (time !== undefined) return time;
    // The wall clock jumped back by more than the maximum skew. Times may repeat, so take a new process id to keep
    // ballots unique.
    this.#renewIncarnation();
    return this.#clock.restart(physical);
  }

  /**
   * Records that a ballot for the key used a future time. Only nearby times are merged into a range, so that the times
   * between distant ones stay available.
   */
  #recordFutureTime(key: string, time: Micros, clock: Micros): void {
    const left = (this.#usedFutureTimes.get(key) ?? []).filter(({ last }) => last >= clock);
    const near = left.find(
      ({ first, last }) => time >= first - this.#maxClockSkew && time <= last + this.#maxClockSkew,
    );
    if (near === undefined) left.push({ first: time, last: time });
    else {
      near.first = Math.min(near.first, time);
      near.last = Math.max(near.last, time);
    }
    this.#usedFutureTimes.set(key, left);
  }
}

function findRangeContaining(ahead: readonly UsedTimeRange[], time: Micros): UsedTimeRange | undefined {
  return ahead.find(({ first, last }) => time >= first && time <= last);
}
