/** The replies to transactions and to their steps. */
import { definiteError, explain, quoteCause } from '../errors.js';
import { counterError, type ObservedKeyState } from '../requests/refusals.js';
import { isAddition, type CounterFailure } from '../register/counter.js';
import type { ErrorReply, MutateReply, Reply, SnapshotReply, ValueReply } from '../requests/request.js';
import type { Transaction } from '../register/transaction.js';

/** Answers a lock that does not wait for another attempt's intent, and a tentative put whose condition failed. */
export const BLOCKED_REPLY: ErrorReply = {
  kind: 'error',
  error: definiteError('ABORTED', explain('another transaction is using the key', 'Nothing was changed'), false),
};

export function isBlocked(reply: Reply): boolean {
  return reply.kind === 'error' && reply.error.code === 'ABORTED';
}

export function isMismatch(reply: Reply): reply is ErrorReply & ObservedKeyState {
  return reply.kind === 'error' && reply.error.code === 'CONDITION_FAILED';
}

/** Adds the sums of a commit's increments. `locks` are the replies to its locks, in key order. */
export function withSums(reply: MutateReply, locks: readonly Pick<MutateReply, 'counter'>[]): MutateReply {
  const sums = locks.map(({ counter }) => counter).filter((counter) => typeof counter === 'number');
  return sums.length === 0 ? reply : { ...reply, sums };
}

/** Returns the new value of each incremented key, if the reply has them. */
export function sumsByKey({ items }: Transaction, { sums }: MutateReply): Record<string, number> | undefined {
  if (sums === undefined) return undefined;
  return Object.fromEntries(items.filter(({ write }) => isAddition(write)).map(({ key }, at) => [key, sums[at]!]));
}

/**
 * Builds the CONDITION_FAILED reply to a transaction. `item` is the index of the item whose check or increment failed,
 * if known. `found` then describes that item's key.
 */
export function failedCheckReply(
  { items }: Transaction,
  item: number | undefined,
  found: ObservedKeyState,
  incrementFailure?: CounterFailure,
): ErrorReply {
  const failed = item === undefined ? undefined : items[item];
  const state = !found.existed
    ? 'has no value'
    : failed?.expect === 'absent'
      ? 'already exists'
      : 'has another version';
  const cause =
    failed === undefined
      ? 'a check or an increment failed in an earlier attempt, or the transaction was resolved as not applied'
      : `a check failed: the key ${JSON.stringify(failed.key)} ${state}`;
  const error = definiteError('CONDITION_FAILED', explain(cause, 'Nothing was changed'), false);
  if (failed === undefined) return { ...found, version: undefined, existed: undefined, kind: 'error', error };
  const reply = { ...found, kind: 'error', error, failedItem: item } as const;
  if (incrementFailure === undefined || !isAddition(failed.write)) return reply;
  const refusal = counterError(incrementFailure);
  const where = `the transaction failed at the key ${JSON.stringify(failed.key)}`;
  const text = { message: `${where}: ${refusal.message}`, causeText: `${where}: ${quoteCause(refusal)}` };
  return { ...reply, error: { ...error, ...text }, counter: incrementFailure };
}

/** Returns the key whose check or increment failed, if the reply names one. */
export function failedKeyOf({ items }: Transaction, { failedItem }: ErrorReply): string | undefined {
  return failedItem === undefined ? undefined : items[failedItem]?.key;
}

/** Builds the reply to a snapshot. The snapshot's receipt and duration replace those of the single reads. */
export function snapshotReply({ values: reads, receipt, serverMicros }: Omit<SnapshotReply, 'kind'>): SnapshotReply {
  const values = new Map<string, ValueReply>();
  for (const [key, read] of reads) values.set(key, { ...read, receipt, serverMicros });
  return { kind: 'snapshot', values, receipt, serverMicros };
}
