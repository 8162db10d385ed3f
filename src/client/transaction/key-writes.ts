/** Combines a transaction's writes to one key into the single write of its item, as if they ran in order. */
import { FulcrumError } from '../../core/errors.js';
import { counterError } from '../../core/requests/refusals.js';
import {
  addToStoredValue,
  incrementProblem,
  isAddition,
  type CounterFailure,
  type Increment,
} from '../../core/register/counter.js';
import { KEEP_EXPIRY } from '../../core/register/operation.js';
import type { ItemWrite, ValueWrite } from '../../core/register/transaction.js';
import { andThen, type MaybePromise } from '../collections/maybe-promise.js';

const { MIN_SAFE_INTEGER: NO_MIN, MAX_SAFE_INTEGER: NO_MAX } = Number;

/**
 * A transaction's writes to one key, in order. They are merged into one entry, unless an increment fails or their
 * combined effect depends on the stored value.
 */
export type KeyWrites = readonly [ItemWrite, ...ItemWrite[]];

/**
 * Appends a write to a key's earlier writes, merging them if possible. Either argument may be a promise during
 * asynchronous schema validation; the result rejects if that validation fails.
 */
export function appendWrite(
  earlier: MaybePromise<KeyWrites> | undefined,
  next: MaybePromise<ItemWrite>,
): MaybePromise<KeyWrites> {
  const result = andThen(earlier, (writes) =>
    andThen(next, (write): KeyWrites => {
      if (writes === undefined) return [write];
      const last = writes.at(-1)!;
      const combined = writes.length === 1 || !isAddition(last) ? combine(last, write) : undefined;
      return typeof combined === 'object' ? (writes.with(-1, combined) as [ItemWrite]) : [...writes, write];
    }),
  );
  for (const pending of [next, result]) if (pending instanceof Promise) pending.catch(() => undefined);
  return result;
}

/**
 * Merges a key's writes into one, or returns undefined if that requires the stored value. Throws if an increment of a
 * value written in this transaction fails.
 */
export function singleWrite(key: string, [first, ...rest]: KeyWrites): ItemWrite | undefined {
  if (!isAddition(first)) return applyWrites(key, first, rest);
  return rest.length === 0 ? first : undefined;
}

/** Applies the writes to `start` in order and returns the resulting value. Throws at the first increment that fails. */
export function applyWrites(key: string, start: ValueWrite, writes: readonly ItemWrite[]): ValueWrite {
  return writes.reduce<ValueWrite>((state, write) => {
    const next = applyWrite(state, write);
    if (typeof next === 'string') throw new FulcrumError({ ...counterError(next), key, incrementFailure: next });
    return next;
  }, start);
}

function applyWrite(state: ValueWrite, write: ItemWrite): ValueWrite | CounterFailure {
  if (!isAddition(write)) return write.ttlMs === KEEP_EXPIRY ? { ...write, ttlMs: state.ttlMs } : write;
  const result = addToStoredValue(state, write);
  if (typeof result === 'string') return result;
  return { ...result.stored, ttlMs: state.value === null ? write.ttlMs : state.ttlMs };
}

function combine(first: ItemWrite, second: ItemWrite): ItemWrite | CounterFailure | undefined {
  if (!isAddition(first)) return applyWrite(first, second);
  if (isAddition(second)) return addIncrements(first, second);
  const hasBounds = first.min !== NO_MIN || first.max !== NO_MAX;
  const maySetExpiry = first.ttlMs !== 0 && second.ttlMs === KEEP_EXPIRY;
  return hasBounds || maySetExpiry ? undefined : second;
}

/**
 * Merges two increments into one. The first one's `min` and `max` limit the intermediate sum, so they are shifted by
 * the second one's amount.
 */
function addIncrements(first: Increment, { by, min, max }: Increment): Increment | undefined {
  const sum = {
    ...first,
    by: first.by + by,
    min: first.min === NO_MIN ? min : Math.max(min, first.min + by),
    max: first.max === NO_MAX ? max : Math.min(max, first.max + by),
  };
  return incrementProblem(sum) === undefined ? sum : undefined;
}
