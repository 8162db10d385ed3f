/** The arithmetic of `increment` (docs/protocol.md rule 26). */
import { decodeInteger, encodeInteger, type StoredValue } from './stored-integer.js';

/** The amount and bounds of an increment. Used by both single-key increments and increments in transactions. */
export interface Addition {
  readonly kind: 'increment';
  readonly by: number;
  /** Inclusive bounds of the new value. */
  readonly min: number;
  readonly max: number;
}

export interface Increment extends Addition {
  /** The time to live if the increment creates the value; 0 for none. An existing value keeps its expiry. */
  readonly ttlMs: number;
  readonly expect: null;
}

/** The reasons why an increment can be refused. The names and their order are part of the stored and wire formats. */
export const COUNTER_FAILURES = ['below-min', 'above-max', 'not-integer', 'overflow'] as const;
export type CounterFailure = (typeof COUNTER_FAILURES)[number];

/** The new value, or the reason why the increment was refused. */
export type CounterResult = number | CounterFailure;

interface Bounds {
  readonly min?: number | undefined;
  readonly max?: number | undefined;
}

export function makeIncrement(by: number, { min = -Infinity, max = Infinity }: Bounds = {}, ttlMs = 0): Increment {
  return {
    kind: 'increment',
    by,
    min: min === -Infinity ? Number.MIN_SAFE_INTEGER : min,
    max: max === Infinity ? Number.MAX_SAFE_INTEGER : max,
    ttlMs,
    expect: null,
  };
}

/** Whether the write of a transaction's item or lock is an increment. */
export function isAddition<Write extends object>(write: Write | null): write is Extract<Write, Addition> {
  return write !== null && 'by' in write;
}

/** Returns an error message if the amount or the bounds are invalid. */
export function incrementProblem(increment: Addition): string | undefined {
  const name = (['by', 'min', 'max'] as const).find((field) => !Number.isSafeInteger(increment[field]));
  if (name !== undefined) return `${name} must be a whole number within ±${Number.MAX_SAFE_INTEGER}`;
  const { min, max } = increment;
  return min > max ? `min (${min}) must not exceed max (${max})` : undefined;
}

/** Adds to a stored value and keeps its format. A key without a value counts as the number 0. */
export function addToStoredValue(
  { value, encoding }: { readonly value: Uint8Array | null; readonly encoding: StoredValue['encoding'] },
  { by, min, max }: Addition,
): { readonly sum: number; readonly stored: StoredValue } | CounterFailure {
  const current = value === null ? ({ integer: 0, format: 'number' } as const) : decodeInteger({ value, encoding });
  if (current === undefined) return 'not-integer';
  const sum = current.integer + by + 0;
  if (!Number.isSafeInteger(current.integer) || !Number.isSafeInteger(sum)) return 'overflow';
  if (sum < min) return 'below-min';
  return sum > max ? 'above-max' : { sum, stored: encodeInteger(sum, current.format) };
}
