/** Converts the messages of the unary Commit, Snapshot and ResolveTransaction calls. */
import { DecodeBudget } from '../../../core/values/decode-budget.js';
import { invalidArgument, messageOf } from '../../../core/errors.js';
import { utf8Length } from '../../../core/limits/key-value-limits.js';
import { isAddition, makeIncrement } from '../../../core/register/counter.js';
import { makeOperation, type Operation } from '../../../core/register/operation.js';
import { formatVersion, NO_VERSION } from '../../../core/register/version.js';
import type { ErrorReply, MutateReply, MutateRequest, Reply, SnapshotReply } from '../../../core/requests/request.js';
import { transactionItemUse, type KeyUse } from '../../../core/access/required-rights.js';
import { slotKey, slotNumber } from '../../../core/transaction/slot.js';
import { formatTransactionHandle, parseTransactionHandle } from '../../../core/transaction/transaction-handle.js';
import { transactionProblem } from '../../../core/requests/transaction-limits.js';
import { failedKeyOf } from '../../../core/transaction/transaction-replies.js';
import {
  TRANSACTION_KEYS_MAX,
  transactionOf,
  type Transaction,
  type TransactionItem,
} from '../../../core/register/transaction.js';
import { CodecError } from '../../wire/codec-error.js';
import { statusOf, type CallStatus } from '../grpc-errors.js';
import { JSON_BYTES_MAX, jsonFromStored } from './unary-json.js';
import {
  expectationOf,
  getReplyMessage,
  receiptMessage,
  storedValueOf,
  timeoutOf,
  ttlOf,
  type OperationDefaults,
  type UnaryPut,
} from './unary-messages.js';
import { executeNewWrite, type NewWriteDeps } from '../../../core/requests/new-write.js';
import { callerError, timeout } from '../../../core/requests/refusals.js';

interface UnaryItem extends Pick<UnaryPut, 'key' | 'ifAbsent' | 'ifVersion' | 'encoding' | 'ttlMs' | 'keepExpiry'> {
  readonly value?: Uint8Array;
  readonly delete?: boolean;
  readonly increment?: { readonly by?: number; readonly min?: number; readonly max?: number };
}

/** The combined fields of the three requests. */
export interface UnaryTransaction {
  readonly items: readonly UnaryItem[];
  readonly keys: readonly string[];
  readonly operationId?: string;
  readonly operationName?: string;
  readonly timeoutMs: number;
}

/** Counts the items, and returns what the commit does with each key. */
export function keyUsesOfCommit({ items }: UnaryTransaction): [KeyUse, string][] {
  checkCount('items', items);
  return items.map((item) => [
    item.increment !== undefined
      ? 'increment'
      : transactionItemUse('commit', item.value !== undefined || item.delete === true),
    item.key,
  ]);
}

/** Converts the values. Check the result of {@link keyUsesOfCommit} first. */
export function toCommitRequest(message: UnaryTransaction, minter: OperationDefaults): MutateRequest {
  const budget = new DecodeBudget(process);
  const items = message.items.map((item) => itemOf(item, budget));
  return requestOf(message, transactionOf('commit', items), minter);
}

export function toSnapshotRequest(message: UnaryTransaction, minter: OperationDefaults): MutateRequest {
  checkCount('keys', message.keys);
  const items = message.keys.map((key) => ({ key, expect: null, write: null }));
  return requestOf(message, transactionOf('snapshot', items), minter);
}

export function toResolveRequest(message: UnaryTransaction, minter: OperationDefaults): MutateRequest {
  if ((message.operationId === '') === (message.operationName === ''))
    throw new CodecError('set exactly one of operation_id and operation_name');
  return requestOf(message, transactionOf('resolve', []), minter);
}

/**
 * Executes a commit. `isNew` means that this node created the operation ID, so no other attempt uses it and the commit
 * can be retried under a new ID after TOO_OLD.
 */
export function executeCommit(
  deps: NewWriteDeps,
  { request, isNew }: { readonly request: MutateRequest; readonly isNew: boolean },
  answer: (error: CallStatus | null, message?: object) => void,
): void {
  const transaction = request.operation.mutation as Transaction;
  const done = (reply: Reply, { id }: Operation = request.operation): void => {
    // The slot does not record a commit with an idempotency key under this id, so a look-up by id would miss it.
    const operationId =
      request.idempotencyKey === null ? formatTransactionHandle({ slot: slotNumber(request.key)!, id }) : '';
    if (reply.kind !== 'error')
      return answer(null, { ...commitReplyMessage(transaction, reply as MutateReply), operationId });
    const key = failedKeyOf(transaction, reply);
    answer(statusOf({ ...reply, error: { ...callerError(reply), key } }, operationId));
  };
  if (isNew) executeNewWrite(deps, request, done);
  else deps.execute(request, done);
}

function commitReplyMessage({ items }: Transaction, reply: MutateReply): object {
  const incremented = items.filter(({ write }) => isAddition(write));
  const counters = reply.sums?.map((value, at) => ({ key: incremented[at]?.key, value }));
  return { receipt: receiptMessage(reply), counters };
}

/** A snapshot travels as a write, but changes nothing, so it has no unknown outcome. */
export function asReadError(reply: ErrorReply): ErrorReply {
  return reply.error.definite ? reply : timeout('the snapshot did not complete');
}

/** Lists the keys in request order. Throws INVALID_ARGUMENT if the values cannot be sent as JSON. */
export function snapshotReplyMessage(
  snapshot: SnapshotReply,
  keys: readonly string[],
  asJson: boolean,
): { message: object; bytes: number } {
  const budget = new DecodeBudget(process);
  let bytes = 0;
  const items = keys.map((key) => {
    const read = snapshot.values.get(key);
    if (read === undefined) return { key };
    const converts = asJson && read.encoding === 'msgpack';
    const value = converts ? jsonOf(key, read.value!, budget) : read.value!;
    bytes += utf8Length(key) + value.length;
    if (bytes > JSON_BYTES_MAX)
      throw invalidArgument(`The snapshot exceeds ${JSON_BYTES_MAX} bytes as JSON. Read it without accept_encoding.`);
    const { encoding, expiresAtMs } = getReplyMessage(read);
    return {
      key,
      found: true,
      value,
      encoding: converts ? 'JSON' : encoding,
      version: formatVersion(read.version),
      expiresAtMs,
    };
  });
  return { message: { items, receipt: receiptMessage({ ...snapshot, version: NO_VERSION }) }, bytes };
}

function jsonOf(key: string, stored: Uint8Array, budget: DecodeBudget): Uint8Array {
  try {
    return jsonFromStored(stored, budget);
  } catch (cause) {
    throw invalidArgument(`The snapshot failed at ${JSON.stringify(key)}. ${messageOf(cause)}`, cause);
  }
}

/**
 * Builds the request for a transaction. The operation ID includes the slot number, so every retry and look-up reaches
 * the same slot through any node.
 */
function requestOf(message: UnaryTransaction, transaction: Transaction, minter: OperationDefaults): MutateRequest {
  const problem = transactionProblem(transaction);
  if (problem !== undefined) throw new CodecError(problem);
  const { operationId = '', operationName = '' } = message;
  const known = parseTransactionHandle(operationId);
  if (operationId !== '' && known === undefined)
    throw new CodecError('operation_id was not issued for a transaction; leave it empty for a new one');
  const key = slotKey(known?.slot ?? minter.chooseSlot(transaction, operationName || null));
  const operation = makeOperation(known?.id ?? minter.mint(key), 'consensus', transaction);
  return {
    kind: 'mutate',
    key,
    level: 'QUORUM',
    operation,
    idempotencyKey: operationName || null,
    timeoutMs: timeoutOf(message),
  };
}

function checkCount(field: string, { length }: readonly unknown[]): void {
  if (length === 0 || length > TRANSACTION_KEYS_MAX)
    throw new CodecError(`the request must have 1 to ${TRANSACTION_KEYS_MAX} ${field}, not ${length}`);
}

function itemOf(item: UnaryItem, budget: DecodeBudget): TransactionItem {
  const { key, value, encoding, ttlMs, increment } = item;
  try {
    const expect = expectationOf(item);
    if (value !== undefined && item.delete === true) throw new CodecError('value and delete contradict each other');
    if (increment !== undefined && (value !== undefined || item.delete === true))
      throw new CodecError('increment contradicts value and delete');
    if (value !== undefined) return { key, expect, write: storedValueOf({ value, encoding }, ttlOf(item), budget) };
    if (item.keepExpiry) throw new CodecError('keep_expiry needs a value');
    if (increment !== undefined) return { key, expect, write: makeIncrement(increment.by ?? 1, increment, ttlMs) };
    if (ttlMs !== 0) throw new CodecError('ttl_ms needs a value or an increment');
    if (item.delete === true) return { key, expect, write: { value: null, encoding: 'bytes', ttlMs } };
    if (expect === null) throw new CodecError('set a condition, a value, an increment or delete');
    return { key, expect, write: null };
  } catch (cause) {
    throw new CodecError(`the item ${JSON.stringify(key.slice(0, 200))} is invalid: ${messageOf(cause)}`, { cause });
  }
}
