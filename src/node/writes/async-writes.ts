/**
 * Answers a write at ONE under PC/EC once it is on the local disk, while it runs by consensus (docs/protocol.md rule
 * 33). `WriteBacklog` keeps and repeats those that the owner path does not finish.
 */
import { lwwGuarantee } from '../../core/receipt.js';
import { ballotBound, prospectOf } from '../../core/register/async-write.js';
import { compareBallots, NO_BALLOT } from '../../core/register/ballot.js';
import type { Operation } from '../../core/register/operation.js';
import { raiseToFloor, type ReplicaRecord } from '../../core/register/register.js';
import * as refusals from '../../core/requests/refusals.js';
import { sizeOf, type MutateReply, type MutateRequest, type Reply } from '../../core/requests/request.js';
import type { Admission } from '../admission/load-shedding.js';
import type { WriteContext } from './context.js';
import { reachesMajority, unreachableMaskOf } from '../requests/key-replicas.js';
import type { PendingRequest } from '../requests/pending-request.js';
import { INTERNAL_SOURCE } from '../requests/request-check.js';
import { lwwReceipt, lwwReply } from './lww-call.js';
import { completionOf, isCompletion, type WriteBacklog } from './write-backlog.js';

/** Limits both the first attempts and the stored writes. Further writes are answered only after consensus. */
const UNFINISHED_MAX = { size: 2_048, bytes: 16 * 1024 * 1024 };
const ONE_COPY = { required: 1, degraded: false };

type PendingWrite = PendingRequest<MutateRequest>;

interface AsyncWritesDeps {
  readonly context: WriteContext;
  readonly admission: Admission;
  readonly backlog: WriteBacklog;
  /** Forwards or coordinates a consensus write. */
  readonly run: (pending: PendingWrite) => void;
}

export class AsyncWrites {
  readonly #running = { size: 0, bytes: 0 };

  constructor(private readonly deps: AsyncWritesDeps) {}

  /** Returns false if the write is of another kind, or must be refused. */
  take(pending: PendingWrite): boolean {
    const { context } = this.deps;
    const { key, level, request, replicas, source } = pending;
    if (request.operation.form !== 'lww' || context.shapes.hasLwwWrites || request.idempotencyKey !== null)
      return false;
    if ((level !== 'ONE' && !isCompletion(request, source)) || !reachesMajority(context, replicas)) return false;
    context.replica.newest(key, (record) => this.#start(pending, raiseToFloor(record, context.replica.floor)), 'lent');
    return true;
  }

  #start(pending: PendingWrite, record: ReplicaRecord): void {
    const { context, backlog, run } = this.deps;
    const { key, level, request } = pending;
    const { operation, above = NO_BALLOT } = request;
    const prospect = prospectOf(record, operation, context.links.now());
    if (level !== 'ONE') return prospect === 'superseded' ? this.#answerAfterSync(pending, record, true) : run(pending);
    const keptTime = backlog.at(key)?.operation.id.time ?? 0;
    const sessionLead = compareBallots(above, ballotBound(record.accepted, operation.id));
    if (prospect === 'superseded' || (prospect === 'new' && keptTime > operation.id.time)) {
      // A write that the session has seen only looks later, so the caller repeats its own with a new ID.
      if (sessionLead >= 0) return pending.answer(refusals.tooOld(Math.max(record.maxOpTime, keptTime)));
      return this.#answerAfterSync(pending, record, true);
    }
    if (prospect === 'undecided' || sessionLead > 0 || !this.#mayStore(operation)) run(pending);
    else this.#runAndAnswer(pending, record);
  }

  #runAndAnswer(pending: PendingWrite, record: ReplicaRecord): void {
    const { context, backlog, run } = this.deps;
    const { key, request } = pending;
    const attempt = this.#firstAttempt(pending);
    run(attempt);
    const owned = context.uncommitted.newest(key);
    if (owned?.pending === attempt) return this.#answerAfterSync(pending, owned.write.record, false);
    if (!attempt.isAnswered) backlog.keep(key, request.operation, true);
    this.#answerAfterSync(pending, record, false);
  }

  /** A stored write counts its TTL from its ID (rule 30g). */
  #mayStore({ ttlStart }: Operation): boolean {
    const { context, backlog } = this.deps;
    return ttlStart === undefined && !context.space.isFull && isBelowLimit(this.#running) && isBelowLimit(backlog);
  }

  /** The attempt counts as a request in flight, so that a stopping node waits for it. */
  #firstAttempt(pending: PendingWrite): PendingWrite {
    const { admission, backlog } = this.deps;
    const { key, request } = pending;
    const bytes = sizeOf(request);
    this.#count(1, bytes);
    admission.force(bytes, '');
    const attempt = pending.attempt(completionOf(key, request.operation), (reply) => {
      this.#count(-1, -bytes);
      // Consensus can be faster than the local disk.
      if (backlog.attempted(key, request.operation, reply, pending.isAnswered)) pending.answer(atOne(pending, reply));
      admission.release(bytes, '');
    });
    attempt.source = INTERNAL_SOURCE;
    return attempt;
  }

  #count(writes: number, bytes: number): void {
    this.#running.size += writes;
    this.#running.bytes += bytes;
  }

  #answerAfterSync(pending: PendingWrite, { accepted }: ReplicaRecord, superseded: boolean): void {
    const { context } = this.deps;
    context.replica.whenWritten(() => {
      if (pending.isAnswered) return;
      const own = 2 ** pending.replicas.indexOf(context.self.node);
      pending.unreachable = unreachableMaskOf(context, pending.replicas);
      const copies = { accepted: superseded ? 0 : own, acknowledged: own, superseded, hinted: 0 };
      const receipt = lwwReceipt(context, pending, ONE_COPY, copies);
      pending.answer(lwwReply(context, pending, receipt, ballotBound(accepted, pending.request.operation.id)));
    });
  }
}

function isBelowLimit({ size, bytes }: typeof UNFINISHED_MAX): boolean {
  return size < UNFINISHED_MAX.size && bytes < UNFINISHED_MAX.bytes;
}

/** The node that a write was forwarded to does not know its level. */
function atOne({ replicas }: PendingWrite, reply: Reply): Reply {
  if (reply.kind !== 'mutated' || reply.receipt.level === 'ONE') return reply;
  const guarantee = lwwGuarantee(1, replicas.length);
  return { ...reply, receipt: { ...reply.receipt, level: 'ONE', required: 1, guarantee } } satisfies MutateReply;
}
