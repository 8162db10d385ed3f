/** Searches for an order of operations that respects real time and explains every result. Values must be unique. */
import { valueAfter, type Update } from './modelled-values.js';

/** Maps keys to values. Null means no value. */
export type Values = Readonly<Record<string, string | null>>;

export interface Step {
  readonly name: string;
  /** Positions in the order of the clients' events. */
  readonly start: number;
  end: number;
  /** An `unknown` step may take effect at any later time, or never. */
  outcome: 'applied' | 'notApplied' | 'unknown';
  /** The values that the step read or checked. */
  readonly reads: Values;
  /** The values that the step found not to be current. */
  readonly rejects: Values;
  readonly writes: Values;
  readonly updates?: Readonly<Record<string, Update>>;
  /** Set for a write at ONE, which cannot follow a write of its key that started at this position or later. */
  supersededFrom?: number | undefined;
}

const STATES_MAX = 300_000;

/** Returns undefined if the search is too large. */
export function hasSerialOrder(history: readonly Step[], keys: readonly string[]): boolean | undefined {
  const steps = history.filter(({ outcome }) => outcome !== 'notApplied').sort((a, b) => a.end - b.end || 0);
  const visited = new Set<string>();
  const search = (left: readonly Step[], state: Values): boolean => {
    if (left.every(({ outcome }) => outcome === 'unknown')) return true;
    const name = `${left.map((step) => steps.indexOf(step)).join()} ${Object.values(state).join()}`;
    if (visited.has(name) || visited.size >= STATES_MAX) return false;
    visited.add(name);
    const ready = left.filter((step) => step.start < left[0]!.end && fits(step, state));
    // A read that fits cannot make a later step impossible.
    const read = ready.find((step) => Object.keys(writesOf(step, state)).length === 0);
    return (read === undefined ? ready : [read]).some((step) => {
      const rest = left.filter((other) => other !== step && !supersedes(step, state, other));
      if (left.some((other) => other.outcome === 'applied' && supersedes(step, state, other))) return false;
      return !overwritesNeeded(step, state, rest) && search(rest, { ...state, ...writesOf(step, state) });
    });
  };
  return (
    search(steps, Object.fromEntries(keys.map((key) => [key, null]))) || (visited.size < STATES_MAX ? false : undefined)
  );
}

/** The step must fit the state. A refused increment writes nothing. */
function writesOf({ writes, updates = {} }: Step, state: Values): Values {
  const updated = Object.entries(updates).map(([key, update]) => [key, valueAfter(state[key]!, update)!] as const);
  return { ...writes, ...Object.fromEntries(updated.filter(([key, value]) => value !== state[key])) };
}

function supersedes(step: Step, state: Values, { supersededFrom = Infinity, writes }: Step): boolean {
  return step.start >= supersededFrom && Object.keys(writesOf(step, state)).some((key) => key in writes);
}

function fits({ reads, rejects, updates = {} }: Step, state: Values): boolean {
  if (Object.entries(updates).some(([key, update]) => valueAfter(state[key]!, update) === undefined)) return false;
  const isCurrent = ([key, value]: [string, string | null]): boolean => state[key] === value;
  return Object.entries(reads).every(isCurrent) && !Object.entries(rejects).some(isCurrent);
}

function overwritesNeeded(step: Step, state: Values, rest: readonly Step[]): boolean {
  return Object.keys(writesOf(step, state)).some(
    (key) =>
      state[key] !== null && rest.some(({ outcome, reads }) => outcome === 'applied' && reads[key] === state[key]),
  );
}
