/**
 * Estimates the cluster's time and generates operation IDs from it. The estimate is the monotonic clock plus an offset
 * learned from replies. The client machine's wall clock counts only as far as the replies confirm it.
 */
import { BALLOT_TIME_MAX, type Ballot, type Micros, type ProcessId } from '../core/register/ballot.js';
import { CLOCK_BOUND_MS } from '../core/defaults.js';

const MICROS_PER_MS = 1_000;
const MAX_SKEW_MICROS = CLOCK_BOUND_MS * MICROS_PER_MS;
/** The assumed maximum drift between two clocks, in microseconds per millisecond (200 ppm). */
const MAX_DRIFT_MICROS_PER_MS = 0.2;

/** A node's clock minus our monotonic clock, in microseconds. */
interface OffsetSample {
  /** The best estimate. */
  readonly offset: number;
  /** The lower and upper bounds of the clock offset at `takenMs`, derived from round trips to the node. */
  readonly low: number;
  readonly high: number;
  readonly takenMs: number;
  /** The smallest uncertainty (`high - low`) measured so far. */
  readonly narrowest: number;
}

/** One round trip to a node, timed on the monotonic clock. `clock` is the time that the node reported. */
export interface ClockRoundTrip {
  readonly sentMs: number;
  readonly receivedMs: number;
  readonly clock: Micros;
  /** The local wall clock at `receivedMs`. */
  readonly wallClock?: Micros;
}

export class ClusterClock {
  readonly #samples = new Map<string, OffsetSample>();
  #offset = 0;
  /** An upper bound on how far any node's clock is ahead of the local monotonic clock, capped at the allowed skew. */
  #maxOffsetMicros = 0;
  /** The largest valid timestamp seen from the cluster. New operation IDs must exceed it. */
  #maxSeenTimestamp: Micros = 0;
  #lastIssuedTimestamp: Micros = 0;

  constructor(
    private client: ProcessId,
    private readonly newIncarnation: () => string,
  ) {}

  /** Updates the estimate from a node's reported time. Ignores times that are out of range. */
  learn(node: string, exchange: ClockRoundTrip): void {
    const { clock, receivedMs } = exchange;
    if (!Number.isSafeInteger(clock) || clock <= 0 || clock > BALLOT_TIME_MAX) return;
    const known = this.#samples.get(node);
    const sample = refineOffset(known, exchange);
    this.#samples.set(node, sample);
    const samples = [...this.#samples.values()];
    if (sample.offset !== known?.offset) this.#offset = lowerMedian(samples.map(({ offset }) => offset));
    const limit = this.#offset + MAX_SKEW_MICROS;
    this.#maxOffsetMicros = Math.max(...samples.map(({ offset, high }) => Math.min(offset, limit) + (high - offset)));
    this.advancePast(clock, receivedMs);
  }

  /** Returns the best estimate of the cluster's time, in whole milliseconds since 1970. */
  estimateMs(nowMs: number): number {
    return Math.floor(this.#estimate(nowMs) / MICROS_PER_MS);
  }

  /** Returns the latest time that a node's clock may show, in whole milliseconds since 1970. */
  latestMs(nowMs: number): number {
    return Math.ceil(nowMs + this.#maxOffsetMicros / MICROS_PER_MS);
  }

  /**
   * Gives later operations a timestamp above `time`. Returns false and ignores `time` if it is beyond the allowed clock
   * skew (docs/protocol.md rule 1), because replicas would then refuse all of this client's writes.
   */
  advancePast(time: Micros, nowMs: number): boolean {
    if (!(time > this.#maxSeenTimestamp)) return true;
    if (time > this.#estimate(nowMs) + MAX_SKEW_MICROS) return false;
    this.#maxSeenTimestamp = time;
    return true;
  }

  /** Returns a new operation ID. IDs increase strictly, unless the cluster's clocks are set back. */
  mint(nowMs: number): Ballot {
    const now = Math.ceil(this.#estimate(nowMs));
    if (Math.max(this.#lastIssuedTimestamp, this.#maxSeenTimestamp) > now + 2 * MAX_SKEW_MICROS) this.#reset();
    const time = Math.max(now, this.#lastIssuedTimestamp + 1, this.#maxSeenTimestamp + 1);
    this.#lastIssuedTimestamp = time;
    return { time, node: this.client.node, incarnation: this.client.incarnation, sub: 0 };
  }

  /**
   * Forgets past timestamps after the cluster's clocks were set back; otherwise replicas would refuse new operations as
   * too far in the future. The client takes a new random ID, so operation IDs stay unique when timestamps repeat.
   */
  #reset(): void {
    this.client = { node: this.client.node, incarnation: this.newIncarnation() };
    this.#lastIssuedTimestamp = 0;
    this.#maxSeenTimestamp = 0;
  }

  #estimate(nowMs: number): number {
    return nowMs * MICROS_PER_MS + this.#offset;
  }
}

/**
 * Combines what is known about a node's clock with a new reply, which proves only that the node read its clock at some
 * time during the round trip. A slow round trip moves the estimate no further than that requires. Otherwise a delayed
 * reply would set the time back, and the client's next last-writer-wins write would lose to an earlier one.
 */
function refineOffset(known: OffsetSample | undefined, exchange: ClockRoundTrip): OffsetSample {
  const { sentMs, receivedMs: takenMs, clock, wallClock = NaN } = exchange;
  let low = clock - takenMs * MICROS_PER_MS;
  let high = clock - sentMs * MICROS_PER_MS;
  let kept: OffsetSample | undefined;
  if (known !== undefined) {
    const drift = (takenMs - known.takenMs) * MAX_DRIFT_MICROS_PER_MS;
    const hasJumped = !overlaps(known.low - drift, known.high + drift, low, high);
    if (!hasJumped) {
      low = clamp(known.low - drift, low, high);
      high = clamp(known.high + drift, low, high);
      if (high - low > known.narrowest) kept = known;
    }
  }
  // A synchronized wall clock is more exact than the middle of a round trip, whose two halves can differ greatly.
  const wall = wallClock - takenMs * MICROS_PER_MS;
  const guess = overlaps(wall, wall, low, high) ? wall : (kept?.offset ?? (low + high) / 2);
  return { offset: clamp(guess, low, high), low, high, takenMs, narrowest: kept?.narrowest ?? high - low };
}

/** Returns whether two intervals overlap, allowing a millisecond for cached and rounded clock readings. */
function overlaps(from: number, to: number, low: number, high: number): boolean {
  return from <= high + MICROS_PER_MS && to >= low - MICROS_PER_MS;
}

function clamp(value: number, low: number, high: number): number {
  return Math.min(Math.max(value, low), high);
}

/** Using the lower median prevents one node with a fast clock from setting the time, even in a two-node cluster. */
function lowerMedian(offsets: number[]): number {
  offsets.sort((a, b) => a - b);
  return offsets[(offsets.length - 1) >> 1]!;
}
