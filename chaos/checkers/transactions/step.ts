/** The model of the serializability search: each call is one atomic step that tests and replaces the states of keys. */
import { fitsIncrementResult, mayProduce, type Increment } from '../increments.js';
import type { Operation } from '../operation.js';

export interface KeyState {
  readonly key: string;
  /** Null if the key is absent, and undefined if its value was not recorded. */
  readonly value: string | null | undefined;
  /** The key's version. If the write reported no version, this is undefined until another call observes one. */
  readonly version?: string | undefined;
  readonly expires?: boolean;
  /** True if no condition names the value, so that the search need not tell it from other such values. */
  readonly isUnread?: boolean;
  /** The increment that writes the state. Its value and expiry then depend on the state before it. */
  readonly increment?: Increment | undefined;
}

/** What a call's result says about one key. Every field that is set must hold. */
export interface Condition {
  readonly key: string;
  readonly present?: boolean | undefined;
  readonly value?: string | null | undefined;
  readonly version?: string | undefined;
  /** The key is absent or has another version. */
  readonly notVersion?: string | undefined;
  readonly notValue?: string | null | undefined;
  readonly expires?: true;
  /** Applying this increment to the key's value must give the increment's recorded result. */
  readonly increment?: Increment | undefined;
}

export interface Step {
  readonly operation: Operation;
  readonly start: number;
  /** Infinity for an optional step, which may apply at any time after its start, or never. */
  end: number;
  /** At most one condition and one write for each key. */
  readonly conditions: readonly Condition[];
  readonly writes: KeyState[];
  /** Set for an asynchronous write, which cannot follow a write of its key that started at this position or later. */
  readonly supersededFrom?: number | undefined;
  /** True for expiry, which can happen to a key many times. */
  readonly repeats?: true;
}

export function isRequired({ end }: Step): boolean {
  return end !== Infinity;
}

export function keysOfStep({ conditions, writes }: Step): string[] {
  return [...new Set([...conditions, ...writes].map(({ key }) => key))];
}

/** Whether the state meets the condition, assuming that an unknown version or value is a suitable one. */
export function mayMeet(state: KeyState, condition: Condition): boolean {
  const { value, version } = state;
  if (condition.present === (value === null) || (condition.expires === true && state.expires !== true)) return false;
  if (!mayMeetValue(state, condition)) return false;
  if (version === undefined) return true;
  return !differs(condition.version, version) && (value === null || condition.notVersion !== version);
}

function mayMeetValue({ value, increment }: KeyState, condition: Condition): boolean {
  if (condition.increment !== undefined && !fitsIncrementResult(value, condition.increment)) return false;
  if (value === undefined) return increment === undefined || mayProduce(increment, condition.value);
  return !differs(condition.value, value) && condition.notValue !== value;
}

function differs(wanted: string | null | undefined, actual: string | null): boolean {
  return wanted !== undefined && wanted !== actual;
}

/** Identifies a version among those of all keys. */
export function versionId({ key, version }: KeyState | Condition): string | undefined {
  return version === undefined ? undefined : `${key.length} ${key}${version}`;
}
