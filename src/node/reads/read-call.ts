/** Coordinates one read from several replicas, including read repair (docs/protocol.md rules 9, 10 and 12). */
import { isDamaged } from '../../core/register/damaged-record.js';
import { isNoBallot, type Ballot } from '../../core/register/ballot.js';
import { LARGE_VALUE_BYTES, READ_REPAIR_WAIT_MS, READ_FAN_OUT_AFTER_MS } from '../../core/defaults.js';
import { countBits, majority, replicasInMask } from '../../core/level.js';
import { QuorumRead, type ReadResult, type ReadStep } from '../../core/register/quorum-read.js';
import { makeOperation, type Operation } from '../../core/register/operation.js';
import type { Proposer } from '../../core/register/proposer.js';
import type { GetRequest, Reply } from '../../core/requests/request.js';
import type { State } from '../../core/register/state.js';
import { type PeerAnswer, type ReplySink, UNREACHABLE } from '../peers/pending-replies.js';
import type { PendingRequest } from '../requests/pending-request.js';
import * as refusals from '../../core/requests/refusals.js';
import { SlowPath } from '../requests/slow-path.js';
import type { TickListener } from '../requests/calls-in-progress.js';
import { sendToReplicas, reachesMajority, buildRepairAccept, unreachableMaskOf } from '../requests/key-replicas.js';
import { serverMicros } from '../requests/server-time.js';
import type { ReadContext } from './context.js';
import { readReceipt, type ReadPlan } from './read-receipt.js';
import { valueReply } from '../../core/requests/value-reply.js';
import { quorumDistanceMs } from '../requests/replica-distance.js';
import { sameIntent, type Intent } from '../../core/register/intent.js';
import { slotKey } from '../../core/transaction/slot.js';
import { BLOCKED_REPLY } from '../../core/transaction/transaction-replies.js';
import { readLocally } from './local-read.js';

const READ_TOKEN = 1;
const REPAIR_TOKEN = 2;

export class ReadCall implements ReplySink, TickListener {
  readonly #context: ReadContext;
  readonly #pending: PendingRequest<GetRequest>;
  readonly #plan: ReadPlan;
  readonly #read: QuorumRead;
  /** The consensus round that runs if read repair cannot make the replicas agree, or the value has expired. */
  #round: SlowPath | undefined;
  /** An expired state that the first round chose, and that a second round replaces with a tombstone. */
  #chosenExpired: State | undefined;
  #mayRetry = false;
  #isWaitingForIntent = false;
  #askAllReplicasAtMs = Infinity;
  #prepareAtMs = Infinity;

  /** @param awaited - the intent in this request's first result, if the request has waited for one */
  constructor(
    context: ReadContext,
    pending: PendingRequest<GetRequest>,
    plan: ReadPlan,
    private readonly awaited?: Intent,
  ) {
    this.#context = context;
    this.#pending = pending;
    this.#plan = plan;
    this.#read = new QuorumRead({ replicas: pending.replicas, required: plan.required, consistent: plan.consistent });
  }

  /** Starts the read by querying `atOnce` other replicas. The default is the minimum that the level needs. */
  start(atOnce = this.#plan.required - 1): void {
    this.#context.calls.begins(this);
    this.#context.replica.readable(this.#pending.key, (record) => {
      if (this.#pending.isAnswered) return;
      // No replica has sent a copy, but a round may show that the damaged value was never chosen (rule 28d).
      if (isDamaged(record)) return this.#settle();
      const bytes = record.state?.size ?? 0;
      // Small values need no reservation, because the limit on in-flight requests bounds their total size.
      const full = bytes > LARGE_VALUE_BYTES ? this.#pending.holdMore(bytes) : undefined;
      if (full !== undefined) return this.#end(refusals.overloaded(full));
      this.#read.begin(this.#context.self.node, record);
      if (this.#plan.required === 1) this.#finish();
      else this.#ask(atOnce);
    });
  }

  onReply(token: number, from: string, reply: PeerAnswer): void {
    if (reply.kind === 'forwarded' || reply.kind === 'repaired' || this.#pending.isAnswered) return;
    if (this.#isWaitingForIntent) return;
    if (reply.kind === 'refused' && reply.code !== 'OVERLOADED') this.#mayRetry = true;
    if ((token === REPAIR_TOKEN) === this.#read.repairing) this.#perform(this.#read.onReply(from, reply));
  }

  tick(nowMs: number): void {
    if (nowMs >= this.#pending.deadlineMs) {
      this.#end(refusals.timeout('not enough replicas answered the read'));
      return;
    }
    if (nowMs >= this.#askAllReplicasAtMs && !this.#read.repairing) this.#ask(Infinity);
    if (nowMs >= this.#prepareAtMs && this.#round === undefined) this.#perform(this.#read.onRepairLate());
  }

  /** Queries up to `count` more replicas, preferring reachable ones. */
  #ask(count: number): void {
    const { links, clock, ring } = this.#context;
    if (!ring.isAt(this.#pending.key, this.#pending.replicas))
      return this.#end(refusals.unavailable(this.#shortfall()));
    const usable = this.#read.unasked.filter((id) => links.canSend(id));
    const targets = links.ranking.bestFirst(usable).slice(0, count);
    this.#read.ask(targets);
    this.#askAllReplicasAtMs =
      count === Infinity ? Infinity : clock.monotonicMs() + this.#quorumRoundTripMs + READ_FAN_OUT_AFTER_MS;
    links.request(targets, { kind: 'read', key: this.#pending.key, known: this.#read.known }, this, READ_TOKEN);
    if (targets.length < count) this.#giveUpOnUnreachable();
  }

  get #quorumRoundTripMs(): number {
    return quorumDistanceMs(this.#context, this.#pending.replicas, this.#plan.required);
  }

  /** Treats all replicas that could not be queried as unreachable. */
  #giveUpOnUnreachable(): void {
    const gone = this.#read.unasked;
    this.#read.ask(gone);
    for (const id of gone) this.#perform(this.#read.onReply(id, UNREACHABLE));
  }

  #perform(step: ReadStep | undefined): void {
    switch (step?.do) {
      case undefined:
        return;
      case 'spread':
        this.#ask(Infinity);
        return;
      case 'repair':
        this.#repair(step.ballot, step.state);
        return;
      case 'identity':
        this.#settle();
        return;
      case 'finish':
        this.#finish();
        return;
      case 'fail':
        // If a replica rejected the read because the policy or membership is changing, switch to a consensus round,
        // which retries until the replicas have the same configuration. The round also replaces a damaged record.
        if (this.#mayRetry) this.#settle();
        else this.#end(this.#unavailableError());
    }
  }

  #repair(ballot: Ballot, state: State): void {
    this.#prepareAtMs = this.#context.clock.monotonicMs() + this.#quorumRoundTripMs + READ_REPAIR_WAIT_MS;
    const { key, replicas } = this.#pending;
    sendToReplicas(
      this.#context,
      replicas,
      buildRepairAccept(this.#context.clock, key, ballot, state),
      this,
      REPAIR_TOKEN,
    );
  }

  #settle(): void {
    if (this.#round !== undefined) return;
    this.#prepareAtMs = Infinity;
    const { key, replicas, deadlineMs } = this.#pending;
    const waitForAll = this.#plan.required > majority(replicas.length);
    const operations = (): Operation[] => this.#buildExpiryDeletes();
    this.#round = new SlowPath(this.#context, { key, replicas, operations, waitForAll, deadlineMs }, (proposer) => {
      this.#onSettled(proposer);
    });
    this.#round.start();
  }

  /** Returns a conditional delete if the value that was read has expired, and otherwise no operations. */
  #buildExpiryDeletes(): Operation[] {
    const state = this.#chosenExpired ?? this.#read.result.state;
    if (state === null || !this.#isExpired(state)) return [];
    const { clock, mint } = this.#context;
    const id = mint.mint(this.#pending.key, clock.physicalMicros(), state.windowFloor);
    return [makeOperation(id, 'consensus', { kind: 'delete', expect: state.version })];
  }

  /** Whether the value must be replaced with a tombstone, which takes a time that a majority supports (rule 30b). */
  #isExpired(state: State | null): boolean {
    return state !== null && state.expiresAt > 0 && state.isExpired(this.#context.links.clocks.expiryTime());
  }

  #onSettled(proposer: Proposer | undefined): void {
    if (this.#pending.isAnswered || this.#isWaitingForIntent || proposer === undefined) return;
    if (proposer.failure === 'damaged') return this.#end(refusals.damagedKey());
    if (proposer.failure !== undefined) {
      const shortfall = this.#shortfall();
      this.#end(
        proposer.failure === 'unavailable'
          ? this.#unavailableError()
          : proposer.skew !== undefined
            ? refusals.clockSkew(this.#context.self.node, proposer.skew)
            : refusals.timeout('the replicas did not agree on a value', shortfall),
      );
      return;
    }
    const { state, ballot: accepted } = proposer.chosen;
    const { acceptedMask: holding, acknowledgedMask: answered } = proposer;
    if (countBits(answered) < this.#plan.required) this.#end(this.#unavailableError());
    else if (this.#mustWait(state)) this.#wait(state.intent!, accepted);
    else if (this.#plan.consistent && this.#chosenExpired === undefined && this.#isExpired(state)) {
      // The round found another value than the read did, or the value expired during the round (rule 15).
      this.#chosenExpired = state;
      this.#round = undefined;
      this.#settle();
    } else {
      const read = { accepted, state: isNoBallot(accepted) ? null : state, holding, answered };
      this.#answer(read, this.#read.rounds + proposer.rounds);
    }
  }

  #finish(): void {
    const { result } = this.#read;
    if (this.#mustWait(result.state)) return this.#wait(result.state!.intent!, result.accepted);
    // A consistent read must commit the tombstone before it reports an expiry (docs/protocol.md rule 15).
    if (this.#plan.consistent && this.#isExpired(result.state)) this.#settle();
    else this.#answer(result, this.#read.rounds);
  }

  /**
   * Whether the read must wait for a transaction (rules T7 and T8). An intent that replaced the awaited one was created
   * after the read began, so the value beneath it was current during the read.
   */
  #mustWait(state: State | null): boolean {
    if (state?.intent == null || this.#pending.level === 'ONE') return false;
    const { consistent, degraded } = this.#plan;
    if (consistent && this.#isExpired(state)) return true;
    if (!state.hasPendingWrite || (degraded && !consistent)) return false;
    return this.awaited === undefined || sameIntent(this.awaited, state.intent);
  }

  #wait(intent: Intent, seenAt: Ballot): void {
    if (this.#isWaitingForIntent) return;
    const context = this.#context;
    const pending = this.#pending;
    const { key, startedMs, deadlineMs } = pending;
    this.#isWaitingForIntent = true;
    this.#round?.stop();
    context.calls.ends(this);
    const { validation, allowStale } = pending.request;
    if (validation === 'no-wait') return context.clock.defer(() => pending.answer(BLOCKED_REPLY));
    const mayBeStale = validation === undefined && (context.shapes.mayDegrade || allowStale);
    if (mayBeStale && !reachesMajority(context, context.ring.replicasOf(slotKey(intent.attempt.slot))))
      return readLocally(context, pending);
    pending.source.onWait?.();
    context.intents.add(key, intent, seenAt, {
      startedMs,
      positionMs: startedMs,
      deadlineMs,
      isWrite: false,
      resume: () => {
        if (!context.ring.isAt(key, pending.replicas)) pending.answer(refusals.stillLocked(false));
        else new ReadCall(context, pending, this.#plan, this.awaited ?? intent).start(Infinity);
      },
      timeOut: () => pending.answer(refusals.stillLocked(false)),
    });
  }

  #answer({ accepted, state, holding, answered }: ReadResult, rounds: number): void {
    const { clock, shapes } = this.#context;
    const { startedMs, request } = this.#pending;
    if (this.#plan.degraded && !shapes.mayDegrade) {
      this.#end(refusals.unavailable(this.#shortfall()));
      return;
    }
    // A consistent read has already checked for expiry. A later look at the clock must not report it without a
    // tombstone.
    const isChecked = this.#plan.consistent && this.#chosenExpired === undefined;
    const expired = !isChecked && state !== null && state.isExpired(clock.physicalMicros());
    const read = { state, expired, holding, answered, rounds };
    const receipt = readReceipt(shapes, this.#pending, this.#plan, read);
    this.#end(valueReply(request, { accepted, state, expired }, receipt, serverMicros(clock, startedMs)));
  }

  #end(reply: Reply): void {
    this.#pending.answer(reply);
    this.#askAllReplicasAtMs = Infinity;
    this.#round?.stop();
    this.#context.calls.ends(this);
  }

  /**
   * Builds the error for a read with too few replicas, and names full disks if they are the cause. A full replica
   * refuses a value that a majority can hold without it (rule 29b), so a read at ALL cannot repair that replica.
   */
  #unavailableError(): Reply {
    const shortfall = this.#shortfall();
    const { replicas } = this.#pending;
    const full = replicas.filter((id) => this.#context.space.isFullAt(id));
    const needsFull =
      shortfall.missing.length === 0 && full.length > 0 && this.#plan.required > majority(replicas.length);
    return needsFull ? refusals.readNeedsSpace(shortfall, full) : refusals.unavailable(shortfall);
  }

  #shortfall(): refusals.ReplicaShortfall {
    const { replicas, level } = this.#pending;
    const missing = replicasInMask(replicas, unreachableMaskOf(this.#context, replicas));
    return { level, required: this.#plan.required, received: replicas.length - missing.length, missing };
  }
}
