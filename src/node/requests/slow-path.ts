/**
 * Runs two-phase consensus (prepare, then accept) for one key, with timeouts and backoff (docs/protocol.md rule 7).
 * With no operations to apply, the round rewrites the current value so that the replicas agree on it (rules 9, 16 and
 * 19).
 */
import { exponentialBackoffMs } from '../../core/util/backoff.js';
import {
  CLOCK_BOUND_MS,
  OPERATION_LIFETIME_MS,
  SLOW_PATH_BACKOFF_MAX_MS,
  SLOW_PATH_BACKOFF_MIN_MS,
} from '../../core/defaults.js';
import { isIdempotencyRecordKey, isReservedKey } from '../../core/idempotency/idempotency-record.js';
import { isNoBallot, type Ballot, type Micros } from '../../core/register/ballot.js';
import { majority } from '../../core/level.js';
import type { Operation } from '../../core/register/operation.js';
import type { PeerMessage } from '../../core/register/peer-message.js';
import { hasFutureFloor } from '../../core/peers/time-rules.js';
import { raiseToFloor, skewEvidenceOf, type SkewEvidence, type ReplicaRecord } from '../../core/register/register.js';
import { Proposer, type ProposerOptions, type Step } from '../../core/register/proposer.js';
import { BackdatedTimes, expectsWrite } from '../../core/register/write-order.js';
import type { Timer } from '../../ports/clock.js';
import { UNREACHABLE, type PeerAnswer, type ReplySink } from '../peers/pending-replies.js';
import type { QueuedCall } from './key-queue.js';
import type { SampledWrite } from './sampled-write.js';
import type { TickListener } from './calls-in-progress.js';
import type { ConsensusContext } from './coordinator-context.js';
import { isOrderedByTime, sendToReplicas } from './key-replicas.js';

type ProposerOptionName = 'mayHaveApplied' | 'waitForAll' | 'seed' | 'requiredReplica' | 'promises';

interface SlowPathPlan extends Pick<ProposerOptions, ProposerOptionName> {
  readonly key: string;
  readonly replicas: readonly string[];
  /** When the consensus round times out, in milliseconds on the monotonic clock. */
  readonly deadlineMs: number;
  /** Returns the operations to propose. Called when the round reaches the head of the key's queue. */
  readonly operations?: () => readonly Operation[];
  /** Arrival time of the earliest client request. If set, the round may be sampled for latency statistics. */
  readonly startedMs?: number;
  /** Called before each retry. Returns true to end the round instead. */
  readonly yields?: (proposer: Proposer) => boolean;
}

export class SlowPath implements QueuedCall, ReplySink, TickListener {
  /** The Paxos proposer for this round. Created by `enter`, when the round starts. */
  proposer!: Proposer;
  hasEnded = false;
  readonly #context: ConsensusContext;
  readonly #plan: SlowPathPlan;
  readonly #onEnd: (proposer: Proposer | undefined) => void;
  #isAtQueueHead = false;
  #operations: readonly Operation[] = [];
  /** The operation time that the ballot must exceed. */
  #opTime: Micros = 0;
  #attemptEndsMs = Infinity;
  #failures = 0;
  #wasSkewed = false;
  #backoffTimer: Timer | undefined;
  /** Set if the round is expected to write no value, and must not make the current value look newer (rule 24b). */
  #backdated: BackdatedTimes | undefined;
  /** Measures replica latencies for the statistics. Null if this write was not selected for sampling. */
  #latencySample: SampledWrite | null | undefined;

  /** `onEnd` receives the finished proposer, or undefined if the round timed out in the key's queue. */
  constructor(context: ConsensusContext, plan: SlowPathPlan, onEnd: (proposer: Proposer | undefined) => void) {
    this.#context = context;
    this.#plan = plan;
    this.#onEnd = onEnd;
  }

  start(): void {
    this.#context.calls.begins(this);
    this.#context.queue.join(this.#plan.key, this);
  }

  enter(): void {
    const { calls, links, replica, self } = this.#context;
    const { key, replicas, operations, mayHaveApplied, waitForAll, seed, requiredReplica, promises } = this.#plan;
    this.#isAtQueueHead = true;
    this.#context.uncommitted.send(key);
    this.#operations = operations?.() ?? [];
    const proposer = new Proposer({
      self,
      replicas,
      operations: this.#operations,
      mayHaveApplied,
      waitForAll,
      seed,
      requiredReplica,
      promises,
      // The attempt that writes an idempotency record also stores the outcome in it. A slow primary writes nothing.
      takesOwnership: isIdempotencyRecordKey(key) || links.ranking.primary(replicas) !== replicas[0],
      windowSize: this.#context.windowSize,
      lifetime: OPERATION_LIFETIME_MS * 1_000,
      postponesExpiry: () => !this.#context.links.clocks.isSupported,
      retainedAfter: (base) => this.#context.retention.carriedOver(key, base),
      historyAt: isReservedKey(key) ? undefined : (accepted) => replica.histories.at(key, accepted),
      clockBound: CLOCK_BOUND_MS * 1_000,
    });
    this.proposer = proposer;
    calls.begins(this);
    replica.newest(key, (record) => {
      if (proposer.isFinished) return;
      const { now, latest = now } = links.clocks.read();
      proposer.observe(record, now);
      // Replicas would refuse a ballot above an ID that follows a future floor (rule 30f).
      const isAhead = hasFutureFloor(raiseToFloor(record, replica.floor), latest);
      for (const { id, form } of this.#operations)
        if (!isAhead || form !== 'consensus') this.#opTime = Math.max(this.#opTime, id.time);
      if (this.#shouldBackdate(record)) this.#backdated = new BackdatedTimes(record, this.#operations, seed);
      this.#prepare();
    });
  }

  absorb(): boolean {
    return false;
  }

  onReply(token: number, from: string, reply: PeerAnswer): void {
    if (reply.kind === 'forwarded' || reply.kind === 'repaired') return;
    const { claims } = this.#context;
    if (reply.kind === 'promised') claims.peerFloor = Math.max(claims.peerFloor, reply.floor.time);
    // A replica with a full disk would refuse another round too.
    const isFull = reply.kind === 'refused' && reply.code === 'OVERLOADED';
    this.#perform(this.proposer.onReply(token, from, isFull ? UNREACHABLE : reply, this.#context.links.now()));
  }

  tick(nowMs: number): void {
    if (nowMs >= this.#plan.deadlineMs) return this.stop();
    if (nowMs < this.#attemptEndsMs || this.#awaitsSlowReplica) return;
    this.#attemptEndsMs = Infinity;
    this.#perform(this.proposer.onAttemptTimeout());
  }

  /** Ends the round as timed out. */
  stop(): void {
    if (this.#isAtQueueHead) this.#perform(this.proposer.onDeadline());
    else this.#end(undefined);
  }

  /**
   * Whether to keep waiting past the attempt timeout. A write at ALL that a majority has committed needs no retry, so
   * it waits for the remaining replicas unless another call needs the key (rule 10).
   */
  get #awaitsSlowReplica(): boolean {
    return this.proposer.isChosen && this.#operations.length > 0 && !this.#context.queue.hasWaiting(this.#plan.key);
  }

  #shouldBackdate(record: ReplicaRecord): boolean {
    const { key, replicas, promises } = this.#plan;
    // A round that prepares at every replica cannot miss a later write.
    if (!isOrderedByTime(this.#context, key) || promises === replicas.length) return false;
    const now = this.#context.links.now();
    const lifetime = OPERATION_LIFETIME_MS * 1_000;
    const { replica, windowSize } = this.#context;
    const history = replica.histories.at(key, record.accepted);
    return !expectsWrite(record, this.#operations, { now, windowSize, lifetime, history });
  }

  #end(proposer: Proposer | undefined): void {
    if (this.hasEnded) return;
    this.hasEnded = true;
    this.#backoffTimer?.cancel();
    this.#context.calls.ends(this);
    this.#onEnd(proposer);
    if (this.#isAtQueueHead) this.#leaveQueue();
  }

  #leaveQueue(): void {
    const { queue, uncommitted } = this.#context;
    const { key, replicas } = this.#plan;
    if (this.proposer.failure === undefined) {
      const { ballot, state } = this.proposer.chosen;
      this.#context.retention.chosen(key, ballot, state);
      // This round has preempted the owner writes that still await a majority (docs/protocol.md rule 6f).
      uncommitted.retry(key);
      queue.chosen(key, replicas, this.proposer);
    }
    queue.leave(key);
  }

  #perform(step: Step | undefined): void {
    if (step === undefined) return;
    const { key } = this.#plan;
    switch (step.do) {
      case 'accept': {
        const { ballot, state, above, history } = step;
        const base = isNoBallot(step.base) ? undefined : step.base;
        const skewEvidence = this.#skewEvidence(above);
        return this.#ask(
          { kind: 'accept', key, ballot, state, skewEvidence, base, history },
          this.#createTimedSink(step),
        );
      }
      case 'prepare': {
        this.#context.counters.slowRounds += 1;
        const history = this.#context.replica.histories.latest(key)?.ballot;
        const skewEvidence = this.#skewEvidence(step.above);
        return this.#ask({ kind: 'prepare', key, ballot: step.ballot, skewEvidence, history });
      }
      case 'retry':
        this.#attemptEndsMs = Infinity;
        this.#runAfterBackoff(() => {
          if (this.#plan.yields?.(this.proposer) === true) this.stop();
          else this.#prepare();
        });
        return;
      case 'finish':
        this.#end(this.proposer);
    }
  }

  #skewEvidence(above: Ballot): SkewEvidence | undefined {
    return skewEvidenceOf(above, this.#context.clock.physicalMicros());
  }

  #createTimedSink({ ballot }: { readonly ballot: Ballot }): ReplySink {
    const { replicas, startedMs, waitForAll } = this.#plan;
    if (startedMs === undefined) return this;
    const required = waitForAll ? replicas.length : majority(replicas.length);
    this.#latencySample ??= this.#context.sampleWrite({ replicas, required, startedMs }) ?? null;
    return this.#latencySample?.around(this, this.proposer.attempt, ballot) ?? this;
  }

  #ask(message: PeerMessage, sink: ReplySink = this): void {
    this.#attemptEndsMs = this.#context.clock.monotonicMs() + this.#context.attemptTimeoutMs();
    sendToReplicas(this.#context, this.#plan.replicas, message, sink, this.proposer.attempt);
  }

  #prepare(): void {
    const { clock, mint } = this.#context;
    const { skew, above } = this.proposer;
    if (skew !== undefined && this.#wasSkewed) {
      this.#perform(this.proposer.giveUpSkewed());
      return;
    }
    this.#wasSkewed = skew !== undefined;
    const past = this.#backdated?.next(above.time, clock.physicalMicros());
    if (past !== undefined && !this.proposer.writesValue)
      return this.#perform(this.proposer.prepare(mint.backdated(past), true));
    const ballot = mint.mint(this.#plan.key, clock.physicalMicros(), Math.max(above.time, this.#opTime));
    this.#perform(this.proposer.prepare(ballot));
  }

  /** Waits using exponential backoff with full jitter (docs/protocol.md rule 7e). */
  #runAfterBackoff(run: () => void): void {
    const bound = exponentialBackoffMs(this.#failures, SLOW_PATH_BACKOFF_MIN_MS, SLOW_PATH_BACKOFF_MAX_MS);
    this.#failures += 1;
    this.#backoffTimer = this.#context.clock.setTimer(bound * this.#context.random.unit(), run);
  }
}

/**
 * Brings a committed write at level ALL to a replica that rejected it after promising a higher ballot. A consensus
 * round rewrites the current value, so the write is not applied twice (docs/protocol.md rule 10). `done` receives the
 * bitmask of up-to-date replicas.
 */
export function catchUp(
  context: ConsensusContext,
  { key, replicas, deadlineMs }: Pick<SlowPathPlan, 'key' | 'replicas' | 'deadlineMs'>,
  done: (holding: number) => void,
): void {
  new SlowPath(context, { key, replicas, waitForAll: true, deadlineMs }, (proposer) => {
    done(proposer?.failure === undefined ? (proposer?.acknowledgedMask ?? 0) : 0);
  }).start();
}
