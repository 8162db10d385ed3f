/** Records each commit, snapshot and look-up that a client sends. */
import { MsgpackValueCodec } from '../../src/adapters/wire/value-codec.js';
import type { TransactionRequest, TransactionWaiter } from '../../src/client/calls/dispatch.js';
import { toGetResult, toReceipt } from '../../src/client/results.js';
import { FulcrumError } from '../../src/core/errors.js';
import { isAddition } from '../../src/core/register/counter.js';
import { KEEP_EXPIRY } from '../../src/core/register/operation.js';
import { formatVersion } from '../../src/core/register/version.js';
import type { MutateReply, Reply, SnapshotReply } from '../../src/core/requests/request.js';
import { formatTransactionHandle } from '../../src/core/transaction/transaction-handle.js';
import { sumsByKey } from '../../src/core/transaction/transaction-replies.js';
import type { TransactionItem } from '../../src/core/register/transaction.js';
import { toHistoryValue, withoutVersion, type HistoryWriter } from '../history-writer.js';
import type { HistoryItem, HistoryReceipt } from '../history.js';

const codec = new MsgpackValueCodec();

/** Records the invocation, and returns a waiter that records the completion. */
export function beginTransaction(writer: HistoryWriter, request: TransactionRequest): TransactionWaiter {
  const { action } = request.transaction;
  if (action === 'snapshot') return beginSnapshot(writer, request);
  return action === 'resolve' ? beginResolve(writer, request) : beginCommit(writer, request);
}

function beginCommit(writer: HistoryWriter, { transaction, idempotencyKey }: TransactionRequest): TransactionWaiter {
  const { action, items } = transaction;
  const named = idempotencyKey === null ? {} : { op: idempotencyKey, named: true };
  const recorded = items.map(itemOf);
  const begun = writer.begin('', 'commit', {
    items: recorded,
    ...(action === 'commit' ? {} : { retried: true }),
    // A validation does not use up its idempotency key. The key matters only if the reply is a replay.
    ...(action === 'validate' ? {} : named),
  });
  return {
    resolve(reply) {
      const receipt = receiptOf(reply as MutateReply);
      const sums = sumsByKey(transaction, reply as MutateReply);
      const summed = sums && {
        items: recorded.map((item) =>
          item.by === undefined ? item : { ...item, value: toHistoryValue(sums[item.key]) },
        ),
      };
      begun.succeededWith({ receipt, ...summed, ...(receipt.replayed === true ? named : {}) });
    },
    reject(error) {
      const { code, key, operation, incrementFailure } = error;
      if (code === 'CONDITION_FAILED' && key !== undefined)
        begun.failed(error, { failedKey: key, ...(incrementFailure && { outOfBounds: true }) });
      else begun.failed(error, idempotencyKey === null && operation !== undefined ? { op: operation } : {});
    },
  };
}

function beginSnapshot(writer: HistoryWriter, { transaction }: TransactionRequest): TransactionWaiter {
  const begun = writer.begin('', 'snapshot', { items: transaction.items.map(itemOf) });
  const resolve = (reply: Reply): void => {
    const snapshot = reply as SnapshotReply;
    const items: HistoryItem[] = [];
    for (const { key } of transaction.items) {
      const found = snapshot.values.get(key);
      const read = found && toGetResult(key, found, codec);
      if (read instanceof FulcrumError) return begun.failed(read);
      items.push(
        read === undefined ? { key, value: null } : { key, value: toHistoryValue(read.value), version: read.version },
      );
    }
    begun.succeededWith({ items, receipt: receiptOf(snapshot) });
  };
  return { resolve, reject: begun.failed };
}

function beginResolve(writer: HistoryWriter, { idempotencyKey, slot, id }: TransactionRequest): TransactionWaiter {
  const begun = writer.begin('', 'resolve', { op: idempotencyKey ?? formatTransactionHandle({ slot, id: id! }) });
  return {
    resolve: (reply) => begun.succeededWith({ applied: true, receipt: receiptOf(reply as MutateReply) }),
    reject(error) {
      const last = error.code === 'OUTCOME_UNKNOWN' && error.cause instanceof FulcrumError ? error.cause : error;
      if (last.code === 'CONDITION_FAILED') begun.succeededWith({ applied: false });
      else begun.failed(last);
    },
  };
}

function itemOf({ key, expect, write }: TransactionItem): HistoryItem {
  const check = expect === null ? { key } : { key, expect: expect === 'absent' ? expect : formatVersion(expect) };
  if (write === null) return check;
  const { ttlMs } = write;
  const expiry = ttlMs === KEEP_EXPIRY ? { keepExpiry: true } : ttlMs > 0 ? { ttlMs } : {};
  if (!isAddition(write))
    return { ...check, value: write.value && toHistoryValue(codec.decode(write.value, write.encoding)), ...expiry };
  const { by, min, max } = write;
  const bounds = { ...(min > Number.MIN_SAFE_INTEGER && { min }), ...(max < Number.MAX_SAFE_INTEGER && { max }) };
  return { ...check, by, ...bounds, ...expiry };
}

function receiptOf({ receipt, serverMicros }: Pick<MutateReply, 'receipt' | 'serverMicros'>): HistoryReceipt {
  return withoutVersion(toReceipt(receipt, undefined, serverMicros));
}
