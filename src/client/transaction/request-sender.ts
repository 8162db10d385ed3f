/** Validates and sends a client's transactions (docs/sdk/transactions.md). */
import { FulcrumError, quoteCause } from '../../core/errors.js';
import { checkOptions } from '../../core/options/option-names.js';
import { NO_BALLOT } from '../../core/register/ballot.js';
import { isHandle } from '../../core/register/operation-id.js';
import { formatVersion, NO_VERSION } from '../../core/register/version.js';
import type { MutateReply, Reply, SnapshotReply, ValueReply } from '../../core/requests/request.js';
import { SlotChooser } from '../../core/transaction/slot-choice.js';
import { parseTransactionHandle } from '../../core/transaction/transaction-handle.js';
import { transactionProblem } from '../../core/requests/transaction-limits.js';
import { sumsByKey } from '../../core/transaction/transaction-replies.js';
import { transactionOf, type TransactionAction, type TransactionItem } from '../../core/register/transaction.js';
import type { Random } from '../../ports/random.js';
import type { EncodedValue, ValueCodec } from '../../ports/value-codec.js';
import type { Steps } from '../call.js';
import type { Dispatch, TransactionRequest } from '../calls/dispatch.js';
import type { Engine } from '../calls/engine.js';
import { RESOLVE_OPTION_NAMES } from '../calls/options.js';
import { checkKey, refuse, signalOf } from '../calls/settings.js';
import { directWriteRefusal } from '../calls/direct-writes.js';
import { checkIdempotencyKey } from '../calls/writes.js';
import { isHealthy } from '../nodes/node-health.js';
import { toGetResult, toReceipt, type GetResult } from '../results.js';
import { SlotCall } from './slot-call.js';
import type { CommitOptions, CommitResult, SnapshotOptions, TransactionResolution } from './types.js';

const ABSENT_VALUE_REPLY = {
  kind: 'value',
  value: null,
  encoding: 'bytes',
  version: NO_VERSION,
  accepted: NO_BALLOT,
} as const;

interface RequestSenderDeps {
  readonly engine: Engine;
  readonly dispatch: Dispatch;
  readonly codec: ValueCodec;
  readonly random: Random;
}

export class RequestSender {
  readonly #slotPicker: SlotChooser;

  constructor(private readonly deps: RequestSenderDeps) {
    const { engine, random } = deps;
    const isReachable = (node: string): boolean =>
      engine.nodes.members.some(({ id, pipe }) => id === node && pipe !== undefined && isHealthy(pipe, engine.now()));
    this.#slotPicker = new SlotChooser(isReachable, () => random.unit());
  }

  encode(value: unknown): EncodedValue {
    return this.deps.dispatch.encode(value);
  }

  async commit(
    items: readonly TransactionItem[],
    options: CommitOptions,
    action: Exclude<TransactionAction, 'snapshot' | 'resolve'> = 'commit',
    hasFirstReads = false,
    steps?: Steps,
  ): Promise<CommitResult> {
    const request = { ...this.#buildRequest(action, items, options.opId), hasFirstReads };
    const hasWrites = items.some(({ write }) => write !== null);
    const refusal = hasWrites ? directWriteRefusal(this.deps.engine.gate.stacks, 'commit') : undefined;
    if (refusal !== undefined) throw refusal;
    const onEnd = this.deps.dispatch.cache?.watchCommit(
      items.filter(({ write }) => write !== null).map(({ key }) => key),
    );
    try {
      const reply = (await this.#send(request, options, steps)) as MutateReply;
      const counters = sumsByKey(request.transaction, reply);
      return { receipt: toReceipt(reply.receipt, undefined, reply.serverMicros), ...(counters && { counters }) };
    } catch (error) {
      throw error instanceof FulcrumError ? withDeletionHint(error, items) : error;
    } finally {
      onEnd?.();
    }
  }

  async snapshot(keys: readonly string[], options: SnapshotOptions): Promise<GetResult[]> {
    checkOptions('snapshot', options, RESOLVE_OPTION_NAMES);
    const given: unknown = keys;
    if (!Array.isArray(given)) refuse('snapshot takes an array of keys');
    const asked = [...keys];
    for (const key of asked) checkKey(key);
    if (asked.length === 0) return [];
    const items = [...new Set(asked)].map((key) => ({ key, expect: null, write: null }));
    const reply = await this.#send(this.#buildRequest('snapshot', items), options);
    const { values, receipt, serverMicros } = reply as SnapshotReply;
    const absent: ValueReply = { ...ABSENT_VALUE_REPLY, receipt, serverMicros };
    return asked.map((key) => {
      const result = toGetResult(key, values.get(key) ?? absent, this.deps.codec);
      if (result instanceof Error) throw result;
      return result;
    });
  }

  async resolve(operation: string, options: SnapshotOptions): Promise<TransactionResolution> {
    checkOptions('resolveTransaction', options, RESOLVE_OPTION_NAMES);
    try {
      const { receipt, serverMicros } = (await this.#send(
        this.#buildResolveRequest(operation),
        options,
      )) as MutateReply;
      return { outcome: 'applied', receipt: toReceipt(receipt, undefined, serverMicros), reason: undefined };
    } catch (error) {
      if (!(error instanceof FulcrumError)) throw error;
      const last = error.code === 'OUTCOME_UNKNOWN' && error.cause instanceof FulcrumError ? error.cause : error;
      if (last.code === 'CONDITION_FAILED') return { outcome: 'notApplied', receipt: last.receipt, reason: undefined };
      if (last.code !== 'TOO_OLD' && last.code !== 'OUTCOME_UNKNOWN') throw last;
      return { outcome: 'unknown', receipt: undefined, reason: quoteCause(last) };
    }
  }

  #buildResolveRequest(operation: unknown): TransactionRequest {
    const usage = "resolveTransaction takes a transaction's opId, or the unmodified `operation` of its error";
    if (typeof operation !== 'string') refuse(usage);
    if (!isHandle(operation)) return this.#buildRequest('resolve', [], operation);
    return { ...this.#buildRequest('resolve', []), ...(parseTransactionHandle(operation) ?? refuse(usage)) };
  }

  #buildRequest(action: TransactionAction, items: readonly TransactionItem[], opId?: string): TransactionRequest {
    const transaction = transactionOf(action, items);
    const problem = transactionProblem(transaction);
    if (problem !== undefined) refuse(problem);
    const idempotencyKey = opId === undefined ? null : checkIdempotencyKey(opId);
    return {
      transaction,
      idempotencyKey,
      slot: this.#slotPicker.next(this.deps.engine.nodes.ring, transaction, idempotencyKey),
    };
  }

  #send(request: TransactionRequest, options: SnapshotOptions, steps?: Steps): Promise<Reply> {
    const { engine, dispatch } = this.deps;
    const { policy } = engine.nodes;
    if (policy !== 'PC/EC') {
      const effect = 'plain writes can bypass consensus, and a key that receives one is not isolated';
      const remedy = 'Write the keys of transactions only with transactions or conditions, or use PC/EC';
      dispatch.warn('FULCRUM_TRANSACTION_POLICY', `Under ${policy}, ${effect}. ${remedy}.`);
    }
    return new Promise((resolve, reject) => {
      const [deadlineMs, signal, waiter] = [dispatch.deadline(options), signalOf(options), { resolve, reject }];
      const tapped = dispatch.tap?.transaction?.(request, waiter) ?? waiter;
      const call = new SlotCall(request, deadlineMs, tapped);
      call.steps = steps;
      engine.start(call, signal);
    });
  }
}

/**
 * Adds a hint to the error if the failed check expected a tombstone's version. Reads of a deleted key return that
 * version, but checks never match it.
 */
function withDeletionHint(error: FulcrumError, items: readonly TransactionItem[]): FulcrumError {
  const expect = items.find(({ key }) => key === error.key)?.expect ?? 'absent';
  if (error.incrementFailure !== undefined) return error;
  if (expect === 'absent' || formatVersion(expect) !== error.receipt?.version) return error;
  const hint = 'The checked version is that of a deletion: check for "absent", or pass the whole result of the read';
  return new FulcrumError({ ...error.toJSON(), message: `${error.message}. ${hint}` });
}
