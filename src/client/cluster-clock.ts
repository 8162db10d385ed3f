/**
 * Estimates the cluster's time and generates operation IDs from it. The estimate is the monotonic clock plus an offset
 * learned from the replies and heartbeats of the connected nodes. The local wall clock never moves it, so after a
 * sleep it is behind until a node answers. Operation IDs add the presumed sleep: nodes refuse a write that is dated too
 * late, but cannot tell one that is dated too early from a retry (docs/protocol.md rule 30h).
 */
import { BALLOT_TIME_MAX, type Ballot, type Micros, type ProcessId } from '../core/register/ballot.js';
import { CLOCK_BOUND_MS } from '../core/defaults.js';
import { clamp, driftSince, refineOffset, type ClockRoundTrip, type OffsetSample } from '../core/peers/clock-offset.js';
import { makeOperation, type Mutation, type Operation, type ReplicationForm } from '../core/register/operation.js';
import type { Clock } from '../ports/clock.js';
import { SleepTracker } from './sleep-tracker.js';

const MICROS_PER_MS = 1_000;
const MAX_SKEW_MICROS = CLOCK_BOUND_MS * MICROS_PER_MS;
/** The most keys whose future floor is remembered. A write to another such key first learns it from a refusal. */
const FUTURE_FLOORS_MAX = 10_000;
/** An idle connection is pinged at every second heartbeat, so a reachable node has answered by the third. */
const BEATS_FOR_ANSWER = 3;

interface NodeSample {
  readonly sample: OffsetSample;
  /** How far other nodes' clocks have jumped forward since. The monotonic clock may have stopped for that long. */
  missed: Micros;
}

export class ClusterClock {
  /**
   * Called when a node shows that the cluster's time is later than was estimated, by more than the allowed skew, and at
   * each heartbeat while no node answers after a presumed sleep.
   */
  readonly jumpListeners = new Set<() => void>();
  readonly #samples = new Map<string, NodeSample>();
  /** The keys whose floor is ahead of the cluster's time, because they were written before the clocks were set back. */
  readonly #futureFloors = new Map<string, Micros>();
  #offset = 0;
  readonly #sleep: SleepTracker;
  #beatsSincePresumedSleep = 0;
  /** How far any node's clock may be ahead of the estimate. The skew between nodes counts up to the allowed skew. */
  #maxLead: Micros = 0;
  /** The largest valid timestamp seen from the cluster. New operation IDs must exceed it. */
  #maxSeenTimestamp: Micros = 0;
  #lastIssuedTimestamp: Micros = 0;

  /** @param machine - the local clocks, which show when the machine was suspended */
  constructor(
    private client: ProcessId,
    private readonly newIncarnation: () => string,
    machine?: Pick<Clock, 'physicalMicros' | 'monotonicMs'>,
  ) {
    this.#sleep = new SleepTracker(machine);
  }

  /** Updates the estimate from a node's reported time. Ignores times that are out of range, or from before a sleep. */
  learn(node: string, exchange: ClockRoundTrip): void {
    const { clock, sentMs, receivedMs, wallClock = -Infinity } = exchange;
    const longSteps = this.#longSteps(receivedMs);
    if (!Number.isSafeInteger(clock) || clock <= 0 || clock > BALLOT_TIME_MAX || sentMs < this.#sleep.wokeAtMs) return;
    const known = this.#samples.get(node)?.sample;
    const sample = refineOffset(known, exchange);
    const jump = known === undefined ? longSteps : forwardJump(known, sample);
    if (jump > 0) for (const other of this.#samples.values()) other.missed += jump;
    const lowestBefore = known?.low ?? this.#offset - 2 * MAX_SKEW_MICROS;
    this.#sleep.settle((clock - lowestBefore) / MICROS_PER_MS - sentMs);
    this.#beatsSincePresumedSleep = 0;
    this.#samples.set(node, { sample, missed: 0 });
    const votes: Micros[] = [];
    for (const { sample: older, missed } of this.#samples.values()) {
      // An older sample follows the new one as far as the monotonic clock may have gone wrong since.
      const drift = driftSince(older, receivedMs);
      votes.push(clamp(sample.offset, older.offset - drift, older.offset + drift + missed));
    }
    const before = this.#offset;
    this.#offset = median(votes, wallClock - receivedMs * MICROS_PER_MS);
    this.#maxLead = 0;
    for (const {
      sample: { offset, high },
    } of this.#samples.values())
      this.#maxLead = Math.max(this.#maxLead, Math.min(offset - this.#offset, MAX_SKEW_MICROS) + (high - offset));
    this.advancePast(clock, receivedMs);
    if (this.#offset > before + MAX_SKEW_MICROS) this.#notify();
  }

  /** Stops counting a node that is no longer connected. The estimate stays until another node reports its time. */
  forget(node: string): void {
    this.#samples.delete(node);
  }

  /**
   * Takes a time that a node sent unasked, as it does after correcting its clock. The message may have been delayed, so
   * it can only show that the node's clock has jumped forward, and not how long this machine has slept.
   */
  learnAtLeast(node: string, clock: Micros, nowMs: number): void {
    const high = this.#samples.get(node)?.sample.high ?? Infinity;
    if (this.#longSteps(nowMs) === 0 && clock > nowMs * MICROS_PER_MS + high + MAX_SKEW_MICROS)
      this.learn(node, { sentMs: nowMs, receivedMs: nowMs, clock });
  }

  /** Returns the cluster's time as the nodes have confirmed it, in whole milliseconds since 1970. */
  estimateMs(nowMs: number): number {
    return Math.floor(this.exactMs(nowMs));
  }

  /** Like {@link estimateMs}, with the fraction of a millisecond. */
  exactMs(nowMs: number): number {
    return this.#confirmed(nowMs) / MICROS_PER_MS;
  }

  /** Like {@link estimateMs}, for the node whose clock may be furthest ahead. */
  latestMs(nowMs: number): number {
    return Math.ceil((this.#confirmed(nowMs) + this.#maxLead) / MICROS_PER_MS);
  }

  /** Returns how far the confirmed time may be behind after a sleep. Add it wherever an early time is unsafe. */
  presumedSleepMs(nowMs?: number): number {
    this.#sleep.check(nowMs);
    return this.#sleep.shortStepsMs + this.#sleep.longStepsMs;
  }

  /** The total time for which the machine may have slept before {@link presumedSleepMs}. It never decreases. */
  get settledSleepMs(): number {
    return this.#sleep.settledMs;
  }

  /**
   * Gives later operations a timestamp above `time`. Returns false and ignores `time` if it is beyond the allowed clock
   * skew (docs/protocol.md rule 1), because replicas would then refuse all of this client's writes.
   */
  advancePast(time: Micros, nowMs: number): boolean {
    if (!(time > this.#maxSeenTimestamp)) return true;
    if (time > this.#presumed(nowMs) + MAX_SKEW_MICROS) return false;
    this.#maxSeenTimestamp = time;
    return true;
  }

  /** Returns a new operation ID. IDs increase strictly, unless the cluster's clocks are set back. */
  mint(nowMs: number): Ballot {
    const now = Math.ceil(this.#presumed(nowMs));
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
    if (this.presumedSleepMs() > CLOCK_BOUND_MS && ++this.#beatsSincePresumedSleep >= BEATS_FOR_ANSWER) this.#notify();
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

  #confirmed(nowMs: number): Micros {
    return nowMs * MICROS_PER_MS + this.#offset;
  }

  #presumed(nowMs: number): Micros {
    return this.#confirmed(nowMs) + this.#longSteps(nowMs);
  }

  #longSteps(nowMs: number): Micros {
    this.#sleep.check(nowMs);
    return this.#sleep.longStepsMs * MICROS_PER_MS;
  }

  #notify(): void {
    for (const listener of [...this.jumpListeners]) listener();
  }
}

function forwardJump(known: OffsetSample, sample: OffsetSample): Micros {
  return sample.low > known.high ? sample.offset - known.offset : 0;
}

/** With an even number of nodes, the local wall clock breaks the tie, so that no single wrong clock sets the time. */
function median(offsets: Micros[], wallOffset: Micros): Micros {
  offsets.sort((a, b) => a - b);
  return clamp(wallOffset, offsets[(offsets.length - 1) >> 1]!, offsets[offsets.length >> 1]!);
}
