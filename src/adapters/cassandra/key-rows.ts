/**
 * Reads and writes single keys in Cassandra. Last-writer-wins writes are timestamped updates; strongly consistent
 * writes use a lightweight transaction.
 */
import { causeTextOf, FulcrumError, messageOf } from '../../core/errors.js';
import { defaultLevel, prefersConsistency } from '../../core/policy.js';
import * as refusals from '../../core/requests/refusals.js';
import { lwwState } from '../../core/register/mutation.js';
import type { ErrorReply, GetRequest, MutateRequest, Reply } from '../../core/requests/request.js';
import { valueReply } from '../../core/requests/value-reply.js';
import { LwtWrite, type LwtWriteDeps } from './lwt-write.js';
import { LwtQueue } from './lwt-queue.js';
import { ballotFromTimestamp, revisionOf, secondsToKeep, encodeStateCell, type StoredRow } from './rows.js';
import { WRITE_VALUE } from './schema.js';
import { RequestContext } from './request-context.js';
import { receiptOperation } from '../../core/register/operation.js';

export class KeyRows {
  readonly #lwtQueue = new LwtQueue();

  constructor(private readonly deps: LwtWriteDeps) {}

  /** Reads a key. Failures resolve as error replies. */
  get(request: GetRequest): Promise<Reply> {
    return this.#read(request).catch(failureReply);
  }

  /** Writes or deletes a key. Failures resolve as error replies. */
  mutate(request: MutateRequest): Promise<Reply> {
    const { key, operation } = request;
    if (operation.form !== 'consensus') return this.#write(request).catch(failureReply);
    const write = new LwtWrite(this.deps, request, this.#createRequestContext(request));
    const identity = `${revisionOf(operation)}.${operation.fingerprint}.${key}`;
    return this.#lwtQueue.enqueue(key, identity, () => write.run()).catch(failureReply);
  }

  async #read(request: GetRequest): Promise<Reply> {
    const { policy, time } = this.deps;
    const work = this.#createRequestContext(request);
    const isDecided = prefersConsistency(policy) && work.level === 'QUORUM';
    const asked = isDecided ? 'SERIAL' : work.level;
    const stale = (error: unknown): Promise<StoredRow> => {
      if (!request.allowStale || work.level === 'ONE') throw error;
      work.isDegraded = true;
      return work.read(request.key, 'ONE');
    };
    const first = await work.read(request.key, asked).catch(stale);
    const row = first.state === null && expectsRow(request) ? await readMissedRow(work, request.key) : first;
    const expired = row.state?.isExpired(time.now()) === true;
    const afterLww = isDecided && (row.state?.lww === true || (row !== first && row.state !== null));
    const receipt = this.deps.receipts.of({
      ...work.receiptFields('get'),
      guarantee:
        work.isDegraded || work.level === 'ONE' ? 'eventual' : isDecided && !afterLww ? 'linearizable' : 'quorum',
      afterLatencyWrite: afterLww,
    });
    return valueReply(request, { ...row, expired }, receipt, work.serverMicros);
  }

  /** Performs a last-writer-wins write. The statement depends only on the request, so retries are idempotent. */
  async #write(request: MutateRequest): Promise<Reply> {
    const { key, operation, above } = request;
    const work = this.#createRequestContext(request);
    const state = lwwState(operation);
    const accepted = ballotFromTimestamp(Math.max(operation.id.time, (above?.time ?? 0) + 1));
    if (state.hasValue) await this.deps.order.add(key, work.level, work.leftMs);
    const kept = secondsToKeep(state, operation.id.time);
    await work.run(WRITE_VALUE, [kept, BigInt(accepted.time), encodeStateCell(state), revisionOf(operation), key]);
    const guarantee = work.level === 'ONE' ? 'eventual' : 'quorum';
    const receipt = this.deps.receipts.of({ ...work.receiptFields(receiptOperation(operation.mutation)), guarantee });
    const { serverMicros } = work;
    return { kind: 'mutated', version: state.version, accepted, existed: null, receipt, serverMicros };
  }

  #createRequestContext({ level, timeoutMs }: GetRequest | MutateRequest): RequestContext {
    return new RequestContext(this.deps, level ?? defaultLevel(this.deps.policy), timeoutMs);
  }
}

/** Returns whether the caller's session has seen a value of the key. */
function expectsRow({ after }: GetRequest): boolean {
  return after !== undefined && after.absent !== true;
}

/**
 * Looks on more replicas for a row that a session has seen. A session takes a reply without a row as proof that the key
 * was deleted long ago, which only a read at ALL can show.
 */
async function readMissedRow(work: RequestContext, key: string): Promise<StoredRow> {
  const row = work.level === 'ONE' ? await work.read(key, 'QUORUM') : undefined;
  return row?.state == null ? work.read(key, 'ALL') : row;
}

/** Converts an error to a reply. Anything other than a FulcrumError is reported as an unreadable row. */
export function failureReply(error: unknown): ErrorReply {
  return error instanceof FulcrumError
    ? { kind: 'error', error: { ...error.toJSON(), causeText: causeTextOf(error) } }
    : refusals.unreadable(messageOf(error));
}
