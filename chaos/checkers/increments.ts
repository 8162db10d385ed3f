/** The arithmetic of increments on recorded values (docs/protocol.md rule 26). It shares no code with the store. */
import type { HistoryEvent, HistoryItem } from '../history.js';

type Operation = Omit<HistoryEvent, 'type' | 'time'> & { readonly outcome: string };

/** A recorded value. Null means absent, and undefined means that the history does not show the value. */
export type Value = string | null | undefined;

/** An increment and its result. */
export interface Increment {
  /** Undefined if the amount was not recorded. */
  readonly by: number | undefined;
  readonly min: number;
  readonly max: number;
  /** Undefined if the increment was not acknowledged, or its sum was not recorded. */
  readonly sum: Value;
  /** True if the sum was outside the bounds. */
  readonly refused: boolean;
}

const INTEGER_PATTERN = /^(?:\((?:bytes )?(0|-?[1-9]\d*)\)|(0|-?[1-9]\d*))$/;
/**
 * Matches a hashed value. Histories from release 0.3.0 have such a hash in place of a counter that is stored as bytes.
 */
const DIGEST_PATTERN = /^#[0-9a-f]{16}$/;

export function isIncrement({ kind, by, value, expect, expectValue }: Operation): boolean {
  return kind === 'put' && (by !== undefined || (value ?? expect ?? expectValue) === undefined);
}

export function incrementOf(operation: Operation): Increment | undefined {
  return isIncrement(operation) ? incrementIn(operation, operation.outcome === 'fail') : undefined;
}

/** Returns the increment that a call or the item of a commit describes. */
export function incrementIn(item: HistoryItem, refused: boolean): Increment {
  const { by, min = Number.MIN_SAFE_INTEGER, max = Number.MAX_SAFE_INTEGER, value } = item;
  return { by, min, max, sum: value, refused };
}

/** Returns the number that an increment adds to, or undefined if the value is unknown or not a safe integer. */
export function integerOf(value: Value): number | undefined {
  if (value === null) return 0;
  const match = INTEGER_PATTERN.exec(value ?? '');
  const integer = Number(match?.[1] ?? match?.[2]);
  return Number.isSafeInteger(integer) ? integer : undefined;
}

/** Spells an integer as a number, whether it is stored as a number, a string or bytes. Other values stay unchanged. */
export function normalizeInteger<V extends Value>(value: V): V | string {
  const integer = value === null ? undefined : integerOf(value);
  return integer === undefined ? value : `(${integer})`;
}

/** Whether applying the increment to the value `before` can give the result that the history recorded. */
export function fitsIncrementResult(before: Value, increment: Increment): boolean {
  const { by, sum, refused } = increment;
  if (before === undefined) return sum === undefined || mayProduce(increment, sum);
  if (by === undefined) return before === null || mayProduce(increment, before);
  const result = (integerOf(before) ?? NaN) + by;
  if (!Number.isSafeInteger(result) || isWithin(result, increment) === refused) return false;
  return sum === undefined || integerOf(sum) === result;
}

/** Whether the increment can write `value`, given a suitable value before it. */
export function mayProduce(increment: Increment, value: Value): boolean {
  if (value === undefined || value === null) return value === undefined;
  const integer = integerOf(value);
  return integer === undefined
    ? increment.by === undefined && DIGEST_PATTERN.test(value)
    : isWithin(integer, increment);
}

/** Returns the value that the increment writes over `before`. */
export function valueAfter(before: Value, { by, sum }: Increment): Value {
  const integer = integerOf(before);
  return sum ?? (by === undefined || integer === undefined ? undefined : `(${integer + by})`);
}

/** Returns the least and the greatest total of any subset of the amounts. An unknown amount may be anything. */
export function rangeOfSums(amounts: readonly (number | undefined)[]): readonly [least: number, greatest: number] {
  let [least, greatest] = [0, 0];
  for (const by of amounts) {
    least += Math.min(by ?? -Infinity, 0);
    greatest += Math.max(by ?? Infinity, 0);
  }
  return [least, greatest];
}

function isWithin(integer: number, { min, max }: Increment): boolean {
  return integer >= min && integer <= max;
}
