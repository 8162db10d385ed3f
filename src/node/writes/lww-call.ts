/**
 * Coordinates one last-writer-wins (LWW) write, with hinted handoff if too few replicas are reachable for its
 * consistency level (docs/protocol.md rule 11).
 */
import type { Ballot } from '../../core/register/ballot.js';
import { CLOCK_BOUND_MS, HINT_WAIT_MS } from '../../core/defaults.js';
import { countBits, replicasInMask } from '../../core/level.js';
import { LwwWrite, type LwwStep } from '../../core/register/lww-write.js';
import { lwwState } from '../../core/register/mutation.js';
import type { State } from '../../core/register/state.js';
import { versionOf } from '../../core/register/version.js';
import { lwwGuarantee, type ReceiptShape } from '../../core/receipt.js';
import type { MutateReply, MutateRequest, Reply } from '../../core/requests/request.js';
import { MutationCall } from './mutation-call.js';
import type { PendingRequest } from '../requests/pending-request.js';
import * as refusals from '../../core/requests/refusals.js';
import type { PeerAnswer, ReplySink } from '../peers/pending-replies.js';
import type { SampledWrite } from '../requests/sampled-write.js';
import type { TickListener } from '../requests/calls-in-progress.js';
import { sendToReplicas, reachesMajority } from '../requests/key-replicas.js';
import { serverMicros } from '../requests/server-time.js';
import type { WriteContext } from './context.js';

/** Hinted handoff: stores writes for unreachable replicas on fallback nodes. */
export interface HintSender {
  /** Returns up to `count` nodes that can store hints for the key. */
  fallbacks(key: string, count: number): readonly string[];
  hint(
    fallback: string,
    target: string,
    key: string,
    ballot: Ballot,
    state: State,
    done: (kept: boolean) => void,
  ): void;
}

interface LwwPlan {
  /** Number of replicas that must have the write on disk before it is acknowledged. */
  readonly required: number;
  readonly degraded: boolean;
  /** Whether a batch has already stored the write, so that no failure is definite (rule 7f). */
  readonly mayHaveApplied: boolean;
}

export class LwwCall implements ReplySink, TickListener {
  readonly #context: WriteContext;
  readonly #pending: PendingRequest<MutateRequest>;
  readonly #plan: LwwPlan;
  readonly #write: LwwWrite;
  readonly #hintSender: HintSender;
  /** Bitmask of the replicas for which a fallback node has stored a hint. */
  #hintedMask = 0;
  #hintsAwaited = 0;
  /**
   * When to stop waiting for fallback nodes to store hinted copies of the write. Set once enough replicas have replied.
   */
  #finishByMs = Infinity;
  /** The reason to report if the write fails. */
  #refusal = 'too few replicas accepted the write';
  /** Whether the write is being retried with two-phase consensus. */
  #isOnSlowPath = false;

  constructor(context: WriteContext, pending: PendingRequest<MutateRequest>, plan: LwwPlan, hintSender: HintSender) {
    this.#context = context;
    this.#pending = pending;
    this.#plan = plan;
    this.#hintSender = hintSender;
    this.#write = new LwwWrite(pending.replicas, pending.request.operation.id, plan.required);
  }

  start(): void {
    this.#context.calls.begins(this);
    const { key, replicas, request } = this.#pending;
    const { operation } = request;
    const state = lwwState(operation);
    this.#context.replica.newest(key, ({ accepted: base }) => {
      if (this.#pending.isAnswered) return;
      const ballot = operation.id;
      // Only consensus can count a TTL from another time than the ID's (rule 30g). A write that has lost needs no TTL.
      const needsTtlStart = operation.ttlStart !== undefined && base.time < ballot.time;
      if ((needsTtlStart || this.#isFutureDated(base)) && reachesMajority(this.#context, replicas))
        return this.#runWithConsensus(this.#plan.mayHaveApplied);
      const sink = this.#startLatencySample()?.around(this, 0, ballot) ?? this;
      sendToReplicas(this.#context, replicas, { kind: 'accept', key, ballot, state, base }, sink, 0);
      if (this.#plan.degraded) this.#sendHints(state);
    });
  }

  onReply(_token: number, from: string, reply: PeerAnswer): void {
    if (reply.kind === 'forwarded' || reply.kind === 'repaired' || this.#pending.isAnswered || this.#isOnSlowPath)
      return;
    if (reply.kind === 'skew') {
      const { id } = this.#pending.request.operation;
      this.#refusal = refusals.describeClockSkew(id.node, { replica: from, ahead: id.time - reply.clock });
    }
    const lostToFuture = reply.kind === 'nack' && this.#isFutureDated(reply.accepted);
    if (lostToFuture && reachesMajority(this.#context, this.#pending.replicas)) this.#runWithConsensus();
    else this.#perform(this.#write.onReply(from, reply));
  }

  /** Every last-writer-wins write loses to such a record until its time has come, whereas consensus orders it later. */
  #isFutureDated({ time }: Ballot): boolean {
    return time > this.#context.clock.physicalMicros() + CLOCK_BOUND_MS * 1_000;
  }

  tick(nowMs: number): void {
    if (nowMs >= this.#finishByMs) this.#end(this.#buildReply());
    if (nowMs >= this.#pending.deadlineMs) this.#end(this.#shortfallError('not enough replicas answered in time'));
  }

  #perform(step: LwwStep | undefined): void {
    switch (step?.do) {
      case undefined:
        return;
      case 'finish':
        this.#finishByMs = this.#context.clock.monotonicMs() + HINT_WAIT_MS;
        this.#finishIfHinted();
        return;
      case 'prepare':
        if (reachesMajority(this.#context, this.#pending.replicas)) {
          this.#runWithConsensus();
        } else
          this.#end(
            this.#shortfallError('an unfinished consensus round blocks the key and no majority can be reached'),
          );
        return;
      case 'fail':
        this.#end(this.#shortfallError(this.#refusal));
    }
  }

  get #mayHaveApplied(): boolean {
    return this.#plan.mayHaveApplied || this.#write.mayHaveApplied;
  }

  /** Runs the write with two-phase consensus, which needs a majority of replicas. */
  #runWithConsensus(mayHaveApplied = this.#mayHaveApplied): void {
    this.#isOnSlowPath = true;
    this.#context.calls.ends(this);
    new MutationCall(this.#context, { pending: this.#pending, degraded: this.#plan.degraded, mayHaveApplied }).start();
  }

  #startLatencySample(): SampledWrite | undefined {
    const { replicas, startedMs } = this.#pending;
    return this.#context.sampleWrite({ replicas, required: this.#plan.required, startedMs });
  }

  #sendHints(state: State): void {
    const { key, replicas, request, unreachable } = this.#pending;
    // A replica that is being removed needs no hint.
    const targets = replicasInMask(replicas, unreachable).filter((replica) => this.#context.ring.isMember(replica));
    const fallbacks = this.#hintSender.fallbacks(key, targets.length);
    if (fallbacks.length === 0) return;
    this.#hintsAwaited = targets.length;
    for (const [index, target] of targets.entries()) {
      this.#hintSender.hint(fallbacks[index % fallbacks.length]!, target, key, request.operation.id, state, (kept) => {
        this.#hintsAwaited -= 1;
        if (kept) this.#hintedMask |= 2 ** replicas.indexOf(target);
        this.#finishIfHinted();
      });
    }
  }

  #finishIfHinted(): void {
    if (this.#finishByMs < Infinity && this.#hintsAwaited === 0 && !this.#pending.isAnswered)
      this.#end(this.#buildReply());
  }

  #buildReply(): Reply {
    const { shapes } = this.#context;
    if (this.#plan.degraded && !shapes.mayDegrade)
      return this.#shortfallError('the cluster policy changed during the write');
    const { acceptedMask: accepted, acknowledgedMask: acknowledged, superseded } = this.#write;
    // Do not count hints for replicas that have since acknowledged the write themselves.
    const hinted = countBits(this.#hintedMask & ~acknowledged);
    const copies = { accepted, acknowledged, superseded, hinted };
    return lwwReply(this.#context, this.#pending, lwwReceipt(this.#context, this.#pending, this.#plan, copies));
  }

  #shortfallError(why: string): Reply {
    const { replicas, level } = this.#pending;
    const acknowledged = this.#write.acknowledgedMask;
    const received = countBits(acknowledged);
    const missing = replicasInMask(replicas, ~acknowledged);
    const shortfall = { level, required: this.#plan.required, received, missing };
    if (this.#write.acceptedMask !== 0)
      return refusals.levelNotMet(shortfall, versionOf(this.#pending.request.operation.id, 0), why);
    if (this.#mayHaveApplied || this.#write.superseded) return refusals.outcomeUnknown(why, shortfall);
    return refusals.unavailable(shortfall);
  }

  #end(reply: Reply): void {
    this.#pending.answer(reply);
    this.#context.calls.ends(this);
  }
}

/** Replication status of a last-writer-wins write. Replica sets are bitmasks in ring order. */
interface LwwReplicationStatus {
  /** Replicas that accepted the write. */
  readonly accepted: number;
  /** Replicas that have this write or a newer one. */
  readonly acknowledged: number;
  /** Whether a replica already had a newer write. */
  readonly superseded: boolean;
  /** Number of hints stored on fallback nodes. */
  readonly hinted: number;
}

export function lwwReceipt(
  { shapes, self }: WriteContext,
  pending: PendingRequest,
  { required, degraded }: Pick<LwwPlan, 'required' | 'degraded'>,
  { accepted, acknowledged, superseded, hinted }: LwwReplicationStatus,
): ReceiptShape {
  const { replicas } = pending;
  return pending.receipt(shapes, {
    guarantee: lwwGuarantee(required, replicas.length),
    answered: acknowledged,
    durableCopies: countBits(accepted),
    rounds: acknowledged === 2 ** replicas.indexOf(self.node) ? 0 : 1,
    degraded,
    hinted,
    superseded,
  });
}

export function lwwReply(
  { clock }: WriteContext,
  { request, startedMs }: PendingRequest<MutateRequest>,
  receipt: ReceiptShape,
  accepted = request.operation.id,
): MutateReply {
  const version = versionOf(request.operation.id, 0);
  return {
    kind: 'mutated',
    version,
    accepted,
    existed: null,
    receipt,
    serverMicros: serverMicros(clock, startedMs),
  };
}
