/**
 * Estimates the cluster's time and generates operation IDs from it. The estimate is the monotonic clock plus an offset
 * learned from replies, so the client machine's wall clock has no effect.
 */
import { BALLOT_TIME_MAX, type Ballot, type Micros, type ProcessId } from '../core/register/ballot.js';
import { CLOCK_BOUND_MS } from '../core/defaults.js';

const MICROS_PER_MS = 1_000;
const CLOCK_BOUND = CLOCK_BOUND_MS * MICROS_PER_MS;
/** The assumed maximum drift between two clocks, in microseconds per millisecond (200 ppm). */
const DRIFT = 0.2;

/** A node's clock minus our monotonic clock, in microseconds, known to within `error` when it was taken. */
interface Sample {
  readonly offset: number;
  readonly error: number;
  readonly takenMs: number;
}

/** One round trip to a node, timed on the monotonic clock. `clock` is the time that the node reported. */
export interface ClockExchange {
  readonly sentMs: number;
  readonly receivedMs: number;
  readonly clock: Micros;
}

export class ClusterClock {
  readonly #samples = new Map<string, Sample>();
  #offset = 0;
  /** An upper bound on how far any node's clock is ahead of the local monotonic clock, capped at the allowed skew. */
  #latestOffset = 0;
  /** The largest valid timestamp seen from the cluster. New operation IDs must exceed it. */
  #seen: Micros = 0;
  #minted: Micros = 0;

  constructor(
    private client: ProcessId,
    private readonly newIncarnation: () => string,
  ) {}

  /** Updates the estimate from a node's reported time. Ignores times that are out of range. */
  learn(node: string, exchange: ClockExchange): void {
    const { clock, receivedMs } = exchange;
    if (!Number.isSafeInteger(clock) || clock <= 0 || clock > BALLOT_TIME_MAX) return;
    const sample = sampleOf(exchange);
    const known = this.#samples.get(node);
    if (known === undefined || replaces(sample, known)) {
      this.#samples.set(node, sample);
      const samples = [...this.#samples.values()];
      this.#offset = lowerMedian(samples.map(({ offset }) => offset));
      const limit = this.#offset + CLOCK_BOUND;
      this.#latestOffset = Math.max(...samples.map(({ offset, error }) => Math.min(offset, limit) + error));
    }
    this.follow(clock, receivedMs);
  }

  /** Returns the best estimate of the cluster's time, in whole milliseconds since 1970. */
  estimateMs(nowMs: number): number {
    return Math.floor(this.#estimate(nowMs) / MICROS_PER_MS);
  }

  /** Returns the latest time that a node's clock may show, in whole milliseconds since 1970. */
  latestMs(nowMs: number): number {
    return Math.ceil(nowMs + this.#latestOffset / MICROS_PER_MS);
  }

  /**
   * Gives later operations a timestamp above `time`. Returns false and ignores `time` if it is beyond the allowed clock
   * skew (docs/protocol.md rule 1), because replicas would then refuse all of this client's writes.
   */
  follow(time: Micros, nowMs: number): boolean {
    if (!(time > this.#seen)) return true;
    if (time > this.#estimate(nowMs) + CLOCK_BOUND) return false;
    this.#seen = time;
    return true;
  }

  /** Returns a new operation ID. IDs increase strictly, unless the cluster's clocks are set back. */
  mint(nowMs: number): Ballot {
    const now = Math.ceil(this.#estimate(nowMs));
    if (Math.max(this.#minted, this.#seen) > now + 2 * CLOCK_BOUND) this.#reset();
    const time = Math.max(now, this.#minted + 1, this.#seen + 1);
    this.#minted = time;
    return { time, node: this.client.node, incarnation: this.client.incarnation, sub: 0 };
  }

  /**
   * Forgets past timestamps after the cluster's clocks were set back; otherwise replicas would refuse new operations as
   * too far in the future. The client takes a new random ID, so operation IDs stay unique when timestamps repeat.
   */
  #reset(): void {
    this.client = { node: this.client.node, incarnation: this.newIncarnation() };
    this.#minted = 0;
    this.#seen = 0;
  }

  #estimate(nowMs: number): number {
    return nowMs * MICROS_PER_MS + this.#offset;
  }
}

function sampleOf({ sentMs, receivedMs, clock }: ClockExchange): Sample {
  const error = ((receivedMs - sentMs) * MICROS_PER_MS) / 2;
  return { offset: clock - receivedMs * MICROS_PER_MS + error, error, takenMs: receivedMs };
}

/**
 * Returns whether a new clock offset sample should replace the known one: it is more precise, or it shows that a clock
 * jumped.
 */
function replaces(sample: Sample, known: Sample): boolean {
  const drift = (sample.takenMs - known.takenMs) * DRIFT;
  const contradicts = Math.abs(sample.offset - known.offset) > sample.error + known.error + drift + MICROS_PER_MS;
  return contradicts || sample.error <= known.error + drift;
}

/** Using the lower median prevents one node with a fast clock from setting the time, even in a two-node cluster. */
function lowerMedian(offsets: number[]): number {
  offsets.sort((a, b) => a - b);
  return offsets[(offsets.length - 1) >> 1]!;
}
