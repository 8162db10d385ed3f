/**
 * Estimates the cluster's time and generates operation IDs from it. The estimate is the monotonic clock plus an offset
 * learned from the replies and heartbeats of the connected nodes. In doubt it runs ahead: nodes refuse a write that is
 * dated too late, but cannot tell one that is dated too early from a retry.
 */
import { BALLOT_TIME_MAX, type Ballot, type Micros, type ProcessId } from '../core/register/ballot.js';
import { CLOCK_BOUND_MS } from '../core/defaults.js';
import { clamp, driftSince, refineOffset, type ClockRoundTrip, type OffsetSample } from '../core/peers/clock-offset.js';
import { makeOperation, type Mutation, type Operation, type ReplicationForm } from '../core/register/operation.js';
import type { Clock } from '../ports/clock.js';

const MICROS_PER_MS = 1_000;
const MAX_SKEW_MICROS = CLOCK_BOUND_MS * MICROS_PER_MS;
/** The most keys whose future floor is remembered. A write to another such key first learns it from a refusal. */
const FUTURE_FLOORS_MAX = 10_000;

interface NodeSample {
  readonly sample: OffsetSample;
  /** How far other nodes' clocks have jumped forward since. The monotonic clock may have stopped for that long. */
  missed: Micros;
}

export class ClusterClock {
  /** Called when a node shows that the cluster's time is later than was estimated, by more than the allowed skew. */
  readonly jumpListeners = new Set<() => void>();
  readonly #samples = new Map<string, NodeSample>();
  /** The keys whose floor is ahead of the cluster's time, because they were written before the clocks were set back. */
  readonly #futureFloors = new Map<string, Micros>();
  #offset = 0;
  /** The part of the offset that a jump of the wall clock has added, until a node reports its time. */
  #presumedSleep: Micros = 0;
  /** The wall clock minus the monotonic clock, and when that was read. */
  #wall = { offset: Infinity, atMs: NaN };
  #wokeAtMs = -Infinity;
  /** How far any node's clock may be ahead of the estimate. The skew between nodes counts up to the allowed skew. */
  #maxLead: Micros = 0;
  /** The largest valid timestamp seen from the cluster. New operation IDs must exceed it. */
  #maxSeenTimestamp: Micros = 0;
  #lastIssuedTimestamp: Micros = 0;

  /** @param machine - the local clocks, which show when the machine was suspended */
  constructor(
    private client: ProcessId,
    private readonly newIncarnation: () => string,
    private readonly machine?: Pick<Clock, 'physicalMicros' | 'monotonicMs'>,
  ) {}

  /** Updates the estimate from a node's reported time. Ignores times that are out of range, or from before a sleep. */
  learn(node: string, exchange: ClockRoundTrip): void {
    const { clock, sentMs, receivedMs, wallClock = -Infinity } = exchange;
    this.#detectSleep(receivedMs);
    if (!Number.isSafeInteger(clock) || clock <= 0 || clock > BALLOT_TIME_MAX || sentMs < this.#wokeAtMs) return;
    const known = this.#samples.get(node)?.sample;
    const sample = refineOffset(known, exchange);
    const jump = known === undefined ? 0 : sample.low - known.high;
    if (jump > 0) for (const other of this.#samples.values()) other.missed += sample.offset - known!.offset;
    this.#samples.set(node, { sample, missed: 0 });
    const votes: Micros[] = [];
    for (const { sample: older, missed } of this.#samples.values()) {
      // An older sample follows the new one as far as the monotonic clock may have gone wrong since.
      const drift = driftSince(older, receivedMs);
      votes.push(clamp(sample.offset, older.offset - drift, older.offset + drift + missed));
    }
    const confirmed = this.#offset - this.#presumedSleep;
    this.#offset = median(votes, wallClock - receivedMs * MICROS_PER_MS);
    this.#presumedSleep = 0;
    this.#maxLead = 0;
    for (const {
      sample: { offset, high },
    } of this.#samples.values())
      this.#maxLead = Math.max(this.#maxLead, Math.min(offset - this.#offset, MAX_SKEW_MICROS) + (high - offset));
    this.advancePast(clock, receivedMs);
    if (this.#offset > confirmed + MAX_SKEW_MICROS) for (const listener of [...this.jumpListeners]) listener();
  }

  /** Stops counting a node that is no longer connected. The estimate stays until another node reports its time. */
  forget(node: string): void {
    this.#samples.delete(node);
  }

  /**
   * Takes a time that a node sent unasked, as it does after correcting its clock. The message may have been delayed, so
   * it can only show that the node's clock has jumped forward.
   */
  learnAtLeast(node: string, clock: Micros, nowMs: number): void {
    const high = this.#samples.get(node)?.sample.high ?? Infinity;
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
    return Math.ceil((this.#estimate(nowMs) + this.#maxLead) / MICROS_PER_MS);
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

  /** Gives the key's later operations an ID above its floor, even if that is ahead of the cluster's time. */
  learnFloor(key: string, floor: Micros, nowMs: number): void {
    if (this.advancePast(floor, nowMs)) return;
    if (this.#futureFloors.size >= FUTURE_FLOORS_MAX) this.forgetFloor(this.#futureFloors.keys().next().value!);
    this.#futureFloors.set(key, Math.max(floor, this.#futureFloors.get(key) ?? 0));
  }

  forgetFloor(key: string): void {
    this.#futureFloors.delete(key);
  }

  /** Creates a write. Above a floor that is ahead of the cluster's time it needs consensus (docs/protocol.md rule 30f). */
  newOperation(key: string, form: ReplicationForm, mutation: Mutation, nowMs: number): Operation {
    const floor = this.#futureFloors.size === 0 ? undefined : this.#futureFloors.get(key);
    if (floor === undefined || this.advancePast(floor, nowMs)) {
      if (floor !== undefined) this.forgetFloor(key);
      return makeOperation(this.mint(nowMs), form, mutation);
    }
    this.#futureFloors.set(key, floor + 1);
    const id = { time: floor + 1, node: this.client.node, incarnation: this.newIncarnation(), sub: 0 };
    return makeOperation(id, 'consensus', mutation);
  }

  /** Called before each heartbeat's pings, so that their answers are known to follow a sleep. */
  beat(): void {
    this.#detectSleep(NaN);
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
    this.#detectSleep(nowMs);
    return nowMs * MICROS_PER_MS + this.#offset;
  }

  /** The monotonic clock stops while the machine is suspended, which looks like a forward jump of the wall clock. */
  #detectSleep(nowMs: number): void {
    if (this.machine === undefined || nowMs === this.#wall.atMs) return;
    const [physical, monotonicMs] = [this.machine.physicalMicros(), this.machine.monotonicMs()];
    const offset = physical - monotonicMs * MICROS_PER_MS;
    const slept = offset - this.#wall.offset;
    this.#wall = { offset, atMs: nowMs };
    if (slept <= MAX_SKEW_MICROS) return;
    this.#offset += slept;
    this.#presumedSleep += slept;
    this.#wokeAtMs = monotonicMs;
    this.#samples.clear();
  }
}

/** With an even number of nodes, the local wall clock breaks the tie, so that no single wrong clock sets the time. */
function median(offsets: Micros[], wallOffset: Micros): Micros {
  offsets.sort((a, b) => a - b);
  return clamp(wallOffset, offsets[(offsets.length - 1) >> 1]!, offsets[offsets.length >> 1]!);
}
