/**
 * Estimates the cluster's time and generates operation IDs from it. The estimate is the monotonic clock plus an offset
 * learned from replies. The client machine's wall clock counts only as far as the replies confirm it.
 */
import { BALLOT_TIME_MAX, type Ballot, type Micros, type ProcessId } from '../core/register/ballot.js';
import { CLOCK_BOUND_MS } from '../core/defaults.js';
import { refineOffset, type ClockRoundTrip, type OffsetSample } from '../core/peers/clock-offset.js';

const MICROS_PER_MS = 1_000;
const MAX_SKEW_MICROS = CLOCK_BOUND_MS * MICROS_PER_MS;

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

  /**
   * Takes a time that a node sent unasked, as it does after correcting its clock. The message may have been delayed, so
   * it can only show that the node's clock has jumped forward.
   */
  learnAtLeast(node: string, clock: Micros, nowMs: number): void {
    const high = this.#samples.get(node)?.high ?? Infinity;
    if (clock > nowMs * MICROS_PER_MS + high + MAX_SKEW_MICROS)
      this.learn(node, { sentMs: nowMs, receivedMs: nowMs, clock });
  }

  /** Returns the best estimate of the cluster's time, in whole milliseconds since 1970. */
  estimateMs(nowMs: number): number {
    return Math.floor(this.exactMs(nowMs));
  }

  /** Like {@link estimateMs}, with the fraction of a millisecond. */
  exactMs(nowMs: number): number {
    return this.#estimate(nowMs) / MICROS_PER_MS;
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

/** Using the lower median prevents one node with a fast clock from setting the time, even in a two-node cluster. */
function lowerMedian(offsets: number[]): number {
  offsets.sort((a, b) => a - b);
  return offsets[(offsets.length - 1) >> 1]!;
}
