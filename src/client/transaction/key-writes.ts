/** Combines a transaction's writes to one key into the single write of its item, as if they ran in order. */
import { FulcrumError } from '../../core/errors.js';
import { counterError } from '../../core/requests/refusals.js';
import {
  addTo,
  incrementProblem,
  isAddition,
  type CounterFailure,
  type Increment,
} from '../../core/register/counter.js';
import { KEEP_EXPIRY } from '../../core/register/operation.js';
import type { ItemWrite, ValueWrite } from '../../core/register/transaction.js';
import { andThen, type MaybePromise } from '../collections/maybe-promise.js';

const { MIN_SAFE_INTEGER: NO_MIN, MAX_SAFE_INTEGER: NO_MAX } = Number;

export const DELETION: ValueWrite = { value: null, encoding: 'bytes', ttlMs: 0 };

/** Has several entries only if an increment is refused, or if their effect depends on the stored value. */
export type KeyWrites = readonly [ItemWrite, ...ItemWrite[]];

/** The arguments are promises while an asynchronous schema validates a value. The result then rejects with its error. */
export function appendWrite(
  earlier: MaybePromise<KeyWrites> | undefined,
  next: MaybePromise<ItemWrite>,
): MaybePromise<KeyWrites> {
  const result = andThen(earlier, (writes) =>
    andThen(next, (write): KeyWrites => {
      if (writes === undefined) return [write];
      const combined = writes.length === 1 ? combine(writes[0], write) : undefined;
      return typeof combined === 'object' ? [combined] : [...writes, write];
    }),
  );
  for (const pending of [next, result]) if (pending instanceof Promise) pending.catch(() => undefined);
  return result;
}

/** Returns undefined if the stored value is needed. Throws if an increment of a written value is refused. */
export function singleWrite(key: string, [first, ...rest]: KeyWrites): ItemWrite | undefined {
  if (!isAddition(first)) return applyWrites(key, first, rest);
  return rest.length === 0 ? first : undefined;
}

/** Throws the error of the first refused increment. */
export function applyWrites(key: string, start: ValueWrite, writes: readonly ItemWrite[]): ValueWrite {
  return writes.reduce<ValueWrite>((state, write) => {
    const next = applyWrite(state, write);
    if (typeof next === 'string') throw new FulcrumError({ ...counterError(next), key, incrementFailure: next });
    return next;
  }, start);
}

function applyWrite(state: ValueWrite, write: ItemWrite): ValueWrite | CounterFailure {
  if (!isAddition(write)) return write.ttlMs === KEEP_EXPIRY ? { ...write, ttlMs: state.ttlMs } : write;
  const result = addTo(state, write);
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

/** The bounds of the first increment apply to the intermediate sum, so they move with the second amount. */
function addIncrements(first: Increment, { by, min, max }: Increment): Increment | undefined {
  const sum = {
    ...first,
    by: first.by + by,
    min: first.min === NO_MIN ? min : Math.max(min, first.min + by),
    max: first.max === NO_MAX ? max : Math.min(max, first.max + by),
  };
  return incrementProblem(sum) === undefined ? sum : undefined;
}
