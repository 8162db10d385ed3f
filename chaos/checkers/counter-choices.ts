/**
 * Tells the linearizability search which optional calls (writes that may or may not have applied) to try on a key with
 * increments. Any of them may matter, because a sum depends on every earlier write. An optional increment is tried only
 * if the counter can afterwards still reach a value that some call needs.
 */
import { integerOf, rangeOfSums } from './increments.js';
import { registerAfter, satisfies, type RegisterModel } from './register-model.js';
import type { Precondition, Register } from './register-states.js';

interface CounterChoice {
  readonly pool: number;
  readonly next: Register;
  /** How far the resulting value is from the nearest one that a call needs. */
  readonly distance: number;
}

/** Stands in for the difference between two counter values when the history did not record one of them. */
const UNKNOWN_DISTANCE = Number.MAX_SAFE_INTEGER;

/**
 * @param needs - the preconditions of the calls that can be linearized next
 * @param unused - for each pool, the number of unused writes that started early enough to apply next
 */
export function counterChoices(
  model: RegisterModel,
  held: Register,
  needs: readonly Precondition[],
  unused: readonly number[],
): CounterChoice[] {
  const { table, pools } = model;
  const usable = pools.map((pool, at) => ({ ...pool, at })).filter(({ at }) => unused[at]! > 0);
  const enabling = usable.map(({ need }) => need).filter((need) => need.test === 'is' || need.increment?.sum != null);
  const goals = [...needs, ...enabling].map((need) => ({ need, integers: integersNeeded(need, model) }));
  const [least, greatest] = rangeOfSums(
    usable.flatMap(({ write, at }) =>
      write?.increment ? [write.increment.by && write.increment.by * unused[at]!] : [],
    ),
  );
  const distanceOf = (register: Register): number => {
    const integer = integerOf(register.value);
    const distances = goals.flatMap(({ need, integers }) => {
      if (satisfies(table, register, need)) return [0];
      if (integers === undefined || register.value === undefined) return [UNKNOWN_DISTANCE];
      const gaps = integers.map((wanted) => wanted - (integer ?? NaN));
      return gaps.filter((gap) => gap >= least && gap <= greatest).map((gap) => 1 + Math.abs(gap));
    });
    return Math.min(...distances);
  };
  return usable.flatMap(({ need, targets, write, at }) => {
    if (!satisfies(table, held, need)) return [];
    return targets.flatMap((target) => {
      const next = registerAfter(table, held, write, target);
      if (next === undefined) return [];
      const distance = distanceOf(next);
      const isUseless = distance === Infinity && write?.increment !== undefined && table.demand[target] === 0;
      return isUseless ? [] : [{ pool: at, next, distance: Math.min(distance, UNKNOWN_DISTANCE) }];
    });
  });
}

/** Returns the nearest integers that satisfy the precondition, or undefined if they are unknown. */
function integersNeeded({ test, state, increment }: Precondition, { table }: RegisterModel): number[] | undefined {
  if (test === 'is') {
    const value = table.valueOf(state);
    const integer = integerOf(value);
    return value === undefined ? undefined : integer === undefined ? [] : [integer];
  }
  if (increment === undefined) return [];
  const { by, min, max, sum, refused } = increment;
  if (by === undefined) return undefined;
  if (refused) return [min - by - 1, max - by + 1];
  const integer = integerOf(sum);
  return integer === undefined ? undefined : [integer - by];
}
