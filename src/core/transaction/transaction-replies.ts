/** The replies to transactions and to their steps. They reuse the reply kinds of single keys and scans. */
import type { ReceiptShape } from '../receipt.js';
import type { Found } from '../refusals.js';
import { NO_BALLOT } from '../register/ballot.js';
import type { CounterFailure } from '../register/counter.js';
import { NO_VERSION } from '../register/version.js';
import type { ErrorReply, MutateReply, PageReply, Reply, ValueReply } from '../request.js';
import type { Transaction } from '../register/transaction.js';

/** Answers a lock that does not wait for another attempt's intent, and a tentative put whose condition failed. */
export const BLOCKED: ErrorReply = {
  kind: 'error',
  error: {
    code: 'ABORTED',
    message: 'another transaction is using the key. Nothing was changed',
    definite: true,
    retryable: false,
  },
};

export function isBlocked(reply: Reply): boolean {
  return reply.kind === 'error' && reply.error.code === 'ABORTED';
}

export function isMismatch(reply: Reply): reply is ErrorReply & Found {
  return reply.kind === 'error' && reply.error.code === 'CONDITION_FAILED';
}

/** Adds the sums of a commit's increments. `locks` are the replies to its locks, in key order. */
export function withSums(reply: MutateReply, locks: readonly Pick<MutateReply, 'counter'>[]): MutateReply {
  const sums = locks.map(({ counter }) => counter).filter((counter) => typeof counter === 'number');
  return { ...reply, ...(sums.length > 0 && { sums }) };
}

/**
 * `item` is the index of the item whose check or increment failed, if it is known. `found` then describes that item's
 * key.
 */
export function checkFailed(
  { items }: Transaction,
  item: number | undefined,
  found: Found,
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
      ? 'a check failed in an earlier attempt, or the transaction was resolved as not applied'
      : `a check failed: the key ${JSON.stringify(failed.key)} ${state}`;
  const message = `${cause}. Nothing was changed`;
  const error = { code: 'CONDITION_FAILED', message, definite: true, retryable: false } as const;
  if (failed === undefined) return { ...found, version: undefined, existed: undefined, kind: 'error', error };
  return { ...found, kind: 'error', error: { ...error, incrementFailure }, counter: item };
}

/** Returns the key whose check failed, if the reply names one. */
export function failedKeyOf({ items }: Transaction, { counter }: ErrorReply): string | undefined {
  return typeof counter === 'number' ? items[counter]?.key : undefined;
}

interface SnapshotReply {
  /** The keys that have a value. */
  readonly values: ReadonlyMap<string, ValueReply>;
  readonly receipt: ReceiptShape;
  readonly serverMicros: number;
}

/** Encodes a snapshot as a page. An empty first item carries the receipt, because no key may have a value. */
export function snapshotPage({ values, receipt, serverMicros }: SnapshotReply): PageReply {
  const empty = { value: new Uint8Array(0), encoding: 'bytes', version: NO_VERSION, accepted: NO_BALLOT } as const;
  const items = [empty, ...values.values()].map((item): ValueReply => ({
    ...item,
    kind: 'value',
    receipt,
    serverMicros,
  }));
  return { kind: 'page', keys: ['', ...values.keys()], items, through: null, missing: [] };
}

export function snapshotIn({ keys, items }: PageReply): SnapshotReply {
  const { receipt, serverMicros } = items[0]!;
  return { values: new Map(keys.slice(1).map((key, at) => [key, items[at + 1]!])), receipt, serverMicros };
}
