/** Prepares a history with transactions for the checkers, most of which look at one key at a time. */
import type { HistoryItem, HistoryReceipt } from '../../history.js';
import { firstIndexWhere } from '../binary-search.js';
import {
  byKey,
  isConditional,
  isLinearizable,
  isTransactional,
  keysOf,
  mayHaveApplied,
  type Operation,
} from '../operation.js';
import { isAsyncWrite, type AsyncWriteLimits } from '../async-writes.js';
import { outcomesOf, type Outcomes } from './outcomes.js';

export interface SplitHistory extends Outcomes {
  readonly singles: readonly Operation[];
  /** The single-key calls, and one operation for each key that a transaction wrote or a snapshot read. */
  readonly perKey: readonly Operation[];
  /** The keys of transactions and asynchronous writes, except those with LWW writes. */
  readonly isolated: ReadonlySet<string>;
  /** The isolated keys that a commit may have written. Only the serializability checker can order their calls. */
  readonly committed: ReadonlySet<string>;
  /** Maps the index of each asynchronous write to the start of the first call that it must not undo, if any. */
  readonly supersededFrom: ReadonlyMap<number, number | undefined>;
}

export function splitHistory(operations: readonly Operation[], limits?: AsyncWriteLimits): SplitHistory {
  const outcomes = outcomesOf(withKeptTtls(operations));
  const singles = operations.filter((one) => !isTransactional(one));
  const asynchronous = limits === undefined ? [] : singles.filter(isAsyncWrite);
  const isolated = new Set([...outcomes.transactions, ...asynchronous].flatMap(keysOf));
  if (limits === undefined && isolated.size > 0) for (const { key } of lwwWrites(operations)) isolated.delete(key);
  const parts = outcomes.transactions.flatMap((one) =>
    (one.items ?? []).flatMap((item) => toPerKeyOperation(one, item, isolated.has(item.key)) ?? []),
  );
  const committed = new Set(parts.filter((one) => mayHaveApplied(one) && isolated.has(one.key)).map(({ key }) => key));
  const perKey = [...singles, ...parts].sort((a, b) => a.start - b.start);
  const firstStartAfter = (timeMs: number): number | undefined =>
    operations[firstIndexWhere(operations.length, (at) => operations[at]!.startMs > timeMs)]?.start;
  const supersededFrom = new Map(
    asynchronous.map(({ index, endMs }) => [index, firstStartAfter(endMs + limits!.clockSkewMs)]),
  );
  return { ...outcomes, singles, perKey, isolated, committed, supersededFrom };
}

/**
 * Gives each `keepExpiry` write in a transaction the shortest TTL written to its key. Such a write need not read the
 * key first, so it may have inherited the TTL of any other write.
 */
function withKeptTtls(operations: readonly Operation[]): Operation[] {
  const shortest = new Map<string, number>();
  for (const one of operations)
    for (const { key, ttlMs = 0 } of one.items ?? [one])
      if (ttlMs > 0) shortest.set(key, Math.min(ttlMs, shortest.get(key) ?? Infinity));
  const withTtl = (item: HistoryItem): HistoryItem =>
    item.keepExpiry === true ? { ...item, ttlMs: shortest.get(item.key) } : item;
  return operations.map((one) => (one.items === undefined ? one : { ...one, items: one.items.map(withTtl) }));
}

/**
 * Returns the start of each unanswered write that ends the isolation of a transaction's key, as a position among all
 * events. Such a write cannot have affected the calls that ended before it began.
 */
export function isolationEnds(operations: readonly Operation[]): number[] {
  const keys = new Set(operations.filter(isTransactional).flatMap(keysOf));
  const firsts = [...byKey(lwwWrites(operations)).values()].map(([first]) => first!);
  return firsts.filter(({ key, outcome }) => keys.has(key) && outcome === 'unknown').map(({ start }) => start);
}

/**
 * Returns the writes that may have been last-writer-wins (LWW). An unanswered write has no receipt, so it is included
 * if other receipts for its key show that LWW writes were possible.
 */
function lwwWrites(operations: readonly Operation[]): Operation[] {
  const allowsLww = ({ receipt }: Operation): boolean =>
    receipt?.afterLatencyWrite === true || (receipt?.policy ?? 'PC/EC') !== 'PC/EC';
  const suspected = new Set(operations.filter(allowsLww).flatMap(keysOf));
  return operations
    .filter((one) => !isTransactional(one) && mayHaveApplied(one) && !isConditional(one) && !one.named)
    .filter((one) => (one.outcome === 'ok' ? !isLinearizable(one) : suspected.has(one.key)));
}

function toPerKeyOperation(transaction: Operation, item: HistoryItem, isIsolated: boolean): Operation | undefined {
  const { key, value, version, expect, by, min, max, ttlMs = 0 } = item;
  if (value === undefined && by === undefined) return undefined;
  const { kind, index, start, end, startMs, endMs, outcome, session, final } = transaction;
  const receipt = perKeyReceipt(transaction.receipt);
  const process = `${transaction.process} (${kind} ${index + 1})`;
  const part = {
    process,
    key,
    index,
    start,
    end,
    startMs,
    endMs,
    outcome,
    receipt,
    session,
    final,
    ttlMs,
    named: false,
  };
  if (kind === 'snapshot') return { ...part, kind: 'get', value, version };
  const write: Operation = value === null ? { ...part, kind: 'delete' } : { ...part, kind: 'put', value, by, min, max };
  if (isIsolated || outcome === 'fail') return { ...write, expect };
  // An LWW write can erase the lock, and with it the transaction's write to this key.
  return { ...write, outcome: 'unknown', end: Infinity, receipt: undefined };
}

/** Outside PC/EC a transaction says at most `quorum`, but on each key it is as linearizable as a conditional write. */
function perKeyReceipt(receipt: HistoryReceipt | undefined): HistoryReceipt | undefined {
  if (receipt?.guarantee !== 'quorum' || receipt.afterLatencyWrite === true) return receipt;
  return (receipt.policy ?? 'PC/EC') === 'PC/EC' ? receipt : { ...receipt, guarantee: 'linearizable' };
}
