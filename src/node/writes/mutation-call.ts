/** Holds writes in their key's queue, and runs those that need the slow path (docs/protocol.md rules 7, 10 and 13). */
import { COMBINED_OPERATIONS_MAX } from '../../core/defaults.js';
import { countBits, requiredReplicas } from '../../core/level.js';
import { blockingIntent, knownOutcome, type DecidedOutcome, type Outcome } from '../../core/register/mutation.js';
import type { Proposer } from '../../core/register/proposer.js';
import { withCounter, type Reply } from '../../core/requests/request.js';
import { buildWriteReply, receiptOf, shortfallOf } from './consensus-reply.js';
import * as refusals from '../../core/requests/refusals.js';
import type { QueuedCall } from '../requests/key-queue.js';
import { catchUp, SlowPath } from '../requests/slow-path.js';
import type { TickListener } from '../requests/calls-in-progress.js';
import type { ConsensusPath, QueuedWrite } from '../requests/coordinator-context.js';
import type { WriteContext } from './context.js';
import { includesOwnerWrite } from '../../core/register/owner-path.js';
import type { Ballot, Micros } from '../../core/register/ballot.js';
import { isLockOrRelease, readsState } from '../../core/register/operation.js';
import type { Intent } from '../../core/register/intent.js';
import { BLOCKED_REPLY } from '../../core/transaction/transaction-replies.js';
import { queuePosition, waitDeadlineMs, withTimeToFinish } from './waiting-write.js';

/** One of the write requests that are combined into a single consensus round. */
interface RoundWrite extends QueuedWrite {
  /** Whether an intent in the local record may be out of date, so that only a prepare round can tell. */
  readonly mayBeStale?: boolean;
  /** Set once the write has waited for a transaction: when it stops waiting, for this one or any later one. */
  readonly waitUntilMs?: number;
}

type FinalOutcome = Exclude<Outcome, { readonly kind: 'blocked' }>;

export class MutationCall implements QueuedCall, TickListener {
  readonly retryTime: Micros | undefined;
  readonly #context: WriteContext;
  readonly #key: string;
  readonly #replicas: readonly string[];
  #writes: readonly RoundWrite[];
  /** The running consensus round. Undefined while this call waits behind other operations on the key. */
  #slowPath: SlowPath | undefined;
  #wasQueued = false;

  constructor(context: WriteContext, member: RoundWrite) {
    this.#context = context;
    this.#key = member.pending.key;
    this.#replicas = member.pending.replicas;
    this.#writes = [member];
    this.retryTime = member.ownerOutcome && member.pending.request.operation.id.time;
  }

  get hasEnded(): boolean {
    return this.#writes.length === 0;
  }

  /** Queues this call behind other consensus rounds on the same key. */
  start(): void {
    this.#context.calls.begins(this);
    this.#wasQueued = this.#context.queue.isBusy(this.#key);
    this.#context.queue.join(this.#key, this);
  }

  /** Runs the slow path for a write that is already at the head of its key's queue. */
  resume(): void {
    this.#context.calls.begins(this);
    this.#propose();
  }

  enter(): void {
    const { calls, queue, replica, writePaths } = this.#context;
    replica.newest(this.#key, ({ state }) => {
      const isOnlyWrite = this.#writes.length === 1;
      const slow: RoundWrite[] = [];
      let path: ConsensusPath | undefined;
      for (const member of this.#writes) {
        if (member.pending.isAnswered || this.#tryHandOver(member, this.#wasQueued || member.waitUntilMs !== undefined))
          continue;
        path = writePaths.startQueued(member, isOnlyWrite);
        if (path === 'slow') slow.push(member);
      }
      this.#writes = slow;
      if (state !== null) this.#writes = this.#writes.filter((member) => !this.#tryWait(member));
      if (!this.hasEnded) return this.#propose();
      calls.ends(this);
      // A claim keeps the head of the queue until it ends.
      if (path !== 'claim') queue.leave(this.#key);
    });
  }

  #tryHandOver(member: RoundWrite, wasDelayed: boolean): boolean {
    const { handover } = this.#context;
    if (!handover.hasMoved(member.pending, wasDelayed)) return false;
    handover.handOver(member.mayHaveApplied ? repeated(member.pending) : member.pending);
    return true;
  }

  /** Gives up a preempted round if the key has another coordinator by now (rule 32e). */
  #yieldsRound(proposer: Proposer): boolean {
    const writes = this.#writes;
    if (!writes.every(({ pending }) => pending.isAnswered || this.#context.handover.hasMoved(pending, true)))
      return false;
    this.#writes = [];
    for (const [index, write] of writes.entries())
      if (!write.pending.isAnswered)
        this.#tryHandOver({ ...write, mayHaveApplied: proposer.mayHaveApplied(index) }, true);
    return true;
  }

  absorb(other: QueuedCall): boolean {
    // A rebalance may have moved the key between the two calls, and replica bitmasks depend on the replica list.
    if (!(other instanceof MutationCall) || other.#replicas !== this.#replicas) return false;
    if ((other.retryTime === undefined) !== (this.retryTime === undefined)) return false;
    if (this.#writes.length + other.#writes.length > COMBINED_OPERATIONS_MAX) return false;
    this.#writes = [...this.#writes, ...other.#writes];
    other.#writes = [];
    this.#context.calls.ends(other);
    return true;
  }

  /** Concludes the writes that the chosen state decides. A write at ALL runs its own round, to reach every replica. */
  onChosen(replicas: readonly string[], proposer: Proposer): void {
    if (replicas !== this.#replicas || this.hasEnded) return;
    const now = this.#context.links.now();
    const { chosen, chosenHistory } = proposer;
    const decided: [RoundWrite, Outcome][] = [];
    this.#writes = this.#writes.flatMap((member) => {
      const { level, request, isAnswered } = member.pending;
      if (level === 'ALL' || isAnswered) return member;
      const outcome =
        includedOutcome(member, proposer) ?? knownOutcome(chosen.state, request.operation, now, chosenHistory);
      if (outcome === undefined) return asNewWrite(member);
      decided.push([member, outcome]);
      return [];
    });
    this.#dropAnswered();
    // A caller may react with another write to the key, which this call may absorb.
    for (const [member, outcome] of decided) this.#conclude(proposer, member, outcome, proposer.acknowledgedMask);
  }

  tick(nowMs: number): void {
    const late = this.#writes.filter(({ pending }) => nowMs >= pending.deadlineMs && !pending.isAnswered);
    if (late.length === 0) return;
    const everyone = this.#writes.every(({ pending }) => pending.isAnswered || nowMs >= pending.deadlineMs);
    if (this.#slowPath === undefined) this.#failExpired(late);
    // Stop the round if all its requests have timed out, or if a majority has committed it. A committed write at level
    // ALL is then reported as applied on too few replicas.
    else if (everyone || this.#slowPath.proposer.isChosen) this.#slowPath.stop();
    // The round continues for the other requests, so the timed-out operations may still be applied.
    else for (const { pending } of late) pending.answer(refusals.deadlineMissed(true));
  }

  /** Makes the write wait if the local record is locked. A prepare round would interrupt the key's owner (rule T7). */
  #tryWait(member: RoundWrite): boolean {
    if (member.mayBeStale === true || member.mayHaveApplied) return false;
    const record = this.#context.replica.cachedNewest(this.#key);
    if (record?.state == null) return false;
    const history = this.#context.replica.histories.at(this.#key, record.accepted);
    const intent = blockingIntent(record.state, member.pending.request.operation, this.#context.links.now(), history);
    if (intent !== undefined) this.#wait(member, intent, record.accepted);
    return intent !== undefined;
  }

  #wait(member: RoundWrite, intent: Intent, seenAt: Ballot): void {
    const context = this.#context;
    const { pending, mayHaveApplied } = member;
    const { key, request } = pending;
    const { mutation } = request.operation;
    // The caller reacts with further writes to this key, which must not start inside this call.
    if (mutation.kind === 'lock' && !mutation.waits) return context.clock.defer(() => pending.answer(BLOCKED_REPLY));
    const waitUntilMs = member.waitUntilMs ?? waitDeadlineMs(context, pending);
    pending.source.onWait?.();
    context.intents.add(key, intent, seenAt, {
      ...queuePosition(context, pending),
      deadlineMs: waitUntilMs,
      isWrite: true,
      startedMs: pending.startedMs,
      lock: mutation.kind === 'lock' ? mutation : undefined,
      resume: (mayBeStale) => {
        if (context.ring.isAt(key, pending.replicas))
          new MutationCall(context, {
            ...member,
            pending: withTimeToFinish(context, pending),
            mayBeStale,
            waitUntilMs,
          }).start();
        else pending.answer(refusals.stillLocked(mayHaveApplied));
      },
      timeOut: () => pending.answer(refusals.stillLocked(mayHaveApplied)),
    });
  }

  /** Fails timed-out requests and removes them, so that their operations are not proposed. */
  #failExpired(late: readonly RoundWrite[]): void {
    for (const { pending, mayHaveApplied } of late) pending.answer(refusals.deadlineMissed(mayHaveApplied));
    this.#dropAnswered();
  }

  #dropAnswered(): void {
    this.#writes = this.#writes.filter(({ pending }) => !pending.isAnswered);
    if (this.hasEnded) this.#context.calls.ends(this);
  }

  #propose(): void {
    const members = this.#writes;
    const plan = {
      key: this.#key,
      replicas: this.#replicas,
      operations: () => members.map(({ pending }) => pending.request.operation),
      mayHaveApplied: members.map(({ mayHaveApplied }) => mayHaveApplied),
      startedMs: members.every(isPlainWrite) ? Math.min(...members.map(({ pending }) => pending.startedMs)) : undefined,
      waitForAll: members.some(({ pending, degraded }) => pending.level === 'ALL' && !degraded),
      deadlineMs: Infinity,
      yields: (proposer: Proposer) => this.#yieldsRound(proposer),
    };
    this.#slowPath = new SlowPath(this.#context, plan, (proposer) => this.#onEnd(proposer!));
    this.#slowPath.enter();
  }

  #onEnd(proposer: Proposer): void {
    this.#context.calls.ends(this);
    const waiting = this.#writes.filter(({ pending }) => !pending.isAnswered);
    if (!proposer.isBlocked || waiting.length === 0) return this.#answerAll(proposer, proposer.acknowledgedMask);
    const deadlineMs = Math.min(...waiting.map(({ pending }) => pending.deadlineMs));
    catchUp(this.#context, { key: this.#key, replicas: this.#replicas, deadlineMs }, (caughtUp) => {
      this.#answerAll(proposer, proposer.acknowledgedMask | caughtUp);
    });
  }

  /** Replies to all requests. `acknowledged` is the bitmask of replicas with the chosen state or a later one. */
  #answerAll(proposer: Proposer, acknowledged: number): void {
    for (const [index, write] of this.#writes.entries()) {
      if (write.pending.isAnswered) continue;
      const member = { ...write, mayHaveApplied: proposer.mayHaveApplied(index) };
      if (proposer.failure !== undefined) member.pending.answer(this.#buildFailureReply(proposer, member));
      else
        this.#conclude(proposer, member, includedOutcome(member, proposer) ?? proposer.outcomes[index]!, acknowledged);
    }
    this.#writes = [];
  }

  /** Answers the write, or makes it wait for a transaction. */
  #conclude(proposer: Proposer, member: RoundWrite, outcome: Outcome, acknowledged: number): void {
    if (outcome.kind === 'blocked') this.#wait(asNewWrite(member), outcome.intent, proposer.chosen.ballot);
    else member.pending.answer(this.#buildReply(proposer, member, outcome, acknowledged));
  }

  #buildReply(proposer: Proposer, member: RoundWrite, outcome: FinalOutcome, acknowledged: number): Reply {
    const may = member.mayHaveApplied;
    switch (outcome.kind) {
      case 'applied':
        return this.#buildAppliedReply(proposer, member, outcome, acknowledged);
      // If an earlier attempt may have reached a replica, the write may have been applied, so report an unknown outcome
      // instead of a failure (docs/protocol.md rules 6d and 7f).
      case 'mismatch':
        return may && !isLockOrRelease(member.pending.request.operation.mutation)
          ? refusals.outcomeUnknown('an earlier attempt may have been applied')
          : refusals.conditionFailed(this.#buildResult(proposer, member, outcome, acknowledged));
      case 'too-old':
        return tooOldReply(outcome, may);
      case 'op-mismatch':
        return refusals.opMismatch();
      case 'conflict':
        return may ? refusals.outcomeUnknown('an earlier attempt may have been applied') : BLOCKED_REPLY;
    }
  }

  #buildFailureReply({ failure, skew }: Proposer, member: RoundWrite): Reply {
    const may = member.mayHaveApplied;
    const shortfall = shortfallOf(this.#context, member.pending, 0);
    switch (failure) {
      case 'unavailable':
        return may
          ? refusals.outcomeUnknown('the connection to a majority was lost', shortfall)
          : refusals.unavailable(shortfall);
      case 'skew': {
        const { node } = this.#context.self;
        return may ? refusals.outcomeUnknown(refusals.describeClockSkew(node, skew!)) : refusals.clockSkew(node, skew!);
      }
      case 'damaged':
        return may ? refusals.outcomeUnknown('the stored value of this key is damaged') : refusals.damagedKey();
      case 'alarm':
        return refusals.alarm();
      default:
        return refusals.deadlineMissed(may, shortfall);
    }
  }

  #buildAppliedReply(proposer: Proposer, member: RoundWrite, outcome: DecidedOutcome, acknowledged: number): Reply {
    const mayDegrade = member.degraded && this.#context.shapes.mayDegrade;
    if (countBits(acknowledged) < requiredReplicas(member.pending.level, this.#replicas.length) && !mayDegrade)
      return withCounter(
        refusals.levelNotMet(shortfallOf(this.#context, member.pending, acknowledged), outcome.version),
        outcome.counter,
      );
    const found = this.#buildResult(proposer, member, outcome, acknowledged);
    return { kind: 'mutated', ...found, existed: outcome.superseded === true ? null : found.existed };
  }

  #buildResult(
    { acceptedMask: accepted, rounds, chosen }: Proposer,
    { pending, degraded }: RoundWrite,
    outcome: DecidedOutcome,
    acknowledged: number,
  ): refusals.ObservedKeyState {
    const receipt = receiptOf(this.#context, pending, outcome, { accepted, acknowledged, rounds, degraded });
    return buildWriteReply(this.#context, pending, outcome, chosen, receipt);
  }
}

function tooOldReply({ floor, isRenewable }: Extract<Outcome, { kind: 'too-old' }>, mayHaveApplied: boolean): Reply {
  const reply = mayHaveApplied
    ? refusals.outcomeUnknown("the operation is older than the key's deduplication window")
    : refusals.tooOld(floor);
  return isRenewable === true ? { ...reply, renewAbove: floor } : reply;
}

/**
 * Lets a retried write take any path again, once a chosen state has shown that it lacks the write (rule 6f). A replica
 * may have shown the earlier attempt to a reader, so a failure is still reported as unknown (rule 7f).
 */
function asNewWrite(member: RoundWrite): RoundWrite {
  const { pending, mayHaveApplied } = member;
  if (!mayHaveApplied || isLockOrRelease(pending.request.operation.mutation)) return member;
  return { ...member, pending: repeated(pending), mayHaveApplied: false };
}

/** Returns another attempt of a write that may have been applied, whose failure is reported as unknown. */
function repeated(pending: QueuedWrite['pending']): QueuedWrite['pending'] {
  const attempt = pending.attempt(pending.request, (reply) => {
    if (reply.kind !== 'error' || !reply.error.definite || reply.error.code === 'OP_MISMATCH')
      return pending.answer(reply);
    const unknown = refusals.outcomeUnknown('an earlier attempt may have been applied');
    pending.answer(reply.renewAbove === undefined ? unknown : { ...unknown, renewAbove: reply.renewAbove });
  });
  attempt.unreachable = pending.unreachable;
  return attempt;
}

/** Returns the outcome of an owner write if the chosen state derives from it (docs/protocol.md rule 6f). */
function includedOutcome({ ownerOutcome, pending }: RoundWrite, proposer: Proposer): DecidedOutcome | undefined {
  if (ownerOutcome?.kind !== 'applied' || isLockOrRelease(pending.request.operation.mutation)) return undefined;
  return includesOwnerWrite(proposer.chosen.state, ownerOutcome.version)
    ? { ...ownerOutcome, replayed: true }
    : undefined;
}

/** Whether the write could also run without consensus. Only such writes are sampled to compare the levels. */
function isPlainWrite({ pending: { request } }: RoundWrite): boolean {
  return !readsState(request.operation.mutation) && request.idempotencyKey === null;
}
