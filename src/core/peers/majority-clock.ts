/**
 * The time that a majority of the nodes' clocks supports (docs/protocol.md rule 30). Every clock is tracked as an offset
 * from the local monotonic clock, so a jump of the local wall clock shows at once. Callers read the monotonic
 * clock first: a pause between the two readings then cannot make the wall clock look slow.
 */
import { CLOCK_BOUND_MS, TOMBSTONE_GRACE_MS } from '../defaults.js';
import { majority } from '../level.js';
import type { Micros } from '../register/ballot.js';
import { refineOffset, type ClockRoundTrip, type OffsetSample } from './clock-offset.js';

const MAX_SKEW: Micros = CLOCK_BOUND_MS * 1_000;
/** How far the wall clock may move against the monotonic clock before the majority is computed again. */
const RECOMPUTE_AFTER: Micros = MAX_SKEW / 10;
/** How long a node remembers a slow clock. Clients and stored timestamps may still have that clock's time. */
const SLOW_TIME_MEMORY_MS = TOMBSTONE_GRACE_MS;

/** What a node knows about the time at one moment. */
export interface MajorityTime {
  /** The time that the node uses. */
  readonly now: Micros;
  /** The latest time that may be correct, or undefined if the node has not read the clocks of a majority. */
  readonly latest: Micros | undefined;
  /** What the slowest clock that the node has recently seen would show now. */
  readonly slowest: Micros;
  /** How long ago the node last saw that clock. */
  readonly slowestSeenMsAgo: number;
}

export class MajorityClock {
  readonly #samples = new Map<string, OffsetSample>();
  /** The local wall clock's offset at the last computation. */
  #ownOffset = NaN;
  /** The local wall clock's offset when a peer's clock last showed that the monotonic clock had kept running. */
  #confirmedOwnOffset = Infinity;
  /** The offset in use if the local wall clock is overruled. */
  #correction: Micros | undefined;
  #latestOffset: Micros | undefined;
  #slowest = { offset: Infinity, seenAtMs: -Infinity };

  /**
   * @param voters - returns the nodes whose clocks count
   * @param onJump - called when the time in use jumps by more than the maximum skew
   */
  constructor(
    private readonly self: string,
    private readonly voters: () => readonly string[],
    private readonly onJump: () => void,
  ) {}

  /** Whether the node has read the clocks of a majority. Until then it uses its own clock, and discards nothing. */
  get isSupported(): boolean {
    return this.#latestOffset !== undefined;
  }

  /** Records a reading of a peer's wall clock. */
  heard(peer: string, exchange: Required<ClockRoundTrip>): void {
    const { wallClock, receivedMs } = exchange;
    const known = this.#samples.get(peer);
    const sample = refineOffset(known, exchange);
    this.#samples.set(peer, sample);
    if (known === undefined || Math.abs(sample.offset - known.offset) <= MAX_SKEW)
      this.#confirmedOwnOffset = wallClock - receivedMs * 1_000;
    this.update(receivedMs, wallClock);
  }

  /** Returns the local wall clock's reading, or the majority's time if the two differ by more than the maximum skew. */
  now(monotonicMs: number, physical: Micros): Micros {
    if (!(Math.abs(physical - monotonicMs * 1_000 - this.#ownOffset) <= RECOMPUTE_AFTER))
      this.update(monotonicMs, physical);
    return this.#correction === undefined ? physical : Math.round(monotonicMs * 1_000 + this.#correction);
  }

  read(monotonicMs: number, physical: Micros): MajorityTime {
    const now = this.now(monotonicMs, physical);
    const lead = this.#latestOffset === undefined ? undefined : Math.max(0, this.#latestOffset - this.#offsetInUse);
    return {
      now,
      latest: lead === undefined ? undefined : now + Math.round(lead),
      slowest: now - Math.round(this.#offsetInUse - this.#slowest.offset),
      slowestSeenMsAgo: monotonicMs - this.#slowest.seenAtMs,
    };
  }

  /** Computes the majority's time again. Call it regularly, because the voters may change. */
  update(monotonicMs: number, physical: Micros): void {
    const before = this.#offsetInUse;
    const own = (this.#ownOffset = physical - monotonicMs * 1_000);
    const voters = this.voters();
    const offsets = voters
      .flatMap((node) => (node === this.self ? own : (this.#samples.get(node)?.offset ?? [])))
      .sort((a, b) => a - b);
    // A majority of the clocks has reached `earliest`, and a majority has not passed `latest`.
    const [earliest, latest] = [offsets.at(-majority(voters.length)), offsets[majority(voters.length) - 1]];
    this.#correction = earliest !== undefined && Math.abs(own - earliest) > MAX_SKEW ? earliest : undefined;
    // The monotonic clock stops while the machine is suspended, which looks like a forward jump of the wall clock.
    const mayHaveSlept = own > this.#confirmedOwnOffset + MAX_SKEW;
    this.#latestOffset = latest !== undefined && mayHaveSlept ? Math.max(latest, own) : latest;
    this.#recordSlowest(Math.min(offsets[0] ?? own, this.#offsetInUse), monotonicMs);
    if (Math.abs(this.#offsetInUse - before) > MAX_SKEW) this.onJump();
  }

  get #offsetInUse(): Micros {
    return this.#correction ?? this.#ownOffset;
  }

  #recordSlowest(offset: Micros, nowMs: number): void {
    const slowest = nowMs - this.#slowest.seenAtMs < SLOW_TIME_MEMORY_MS ? this.#slowest.offset : Infinity;
    if (offset <= slowest + MAX_SKEW) this.#slowest = { offset: Math.min(offset, slowest), seenAtMs: nowMs };
  }
}
