/** Decides whether one key's calls are linearizable, starting from an absent key or from an arbitrary value. */
import type { Call } from './call.js';
import { searchLinearization, type SearchResult } from './linearization-search.js';
import { matchedVersions, type VersionFacts } from './version-facts.js';
import { buildModel, type RegisterModel } from './register-model.js';
import { IMPOSSIBLE_STATE, INITIAL_ABSENT, OTHER_PRESENT } from './register-states.js';
import { precheckVersionOrder } from './linearizability-precheck.js';

/** The register's state before the first call. */
export type InitialKeyState = 'absent' | 'any value';

/** The most increments that {@link withUnitIncrements} creates. */
const UNIT_INCREMENTS_MAX = 5_000;

/**
 * Searches for a linearization of the calls, and returns `undecided` after `budget` search states. If `before` is `any
 * value`, the key's initial value may come from a write with an uncertain outcome that started before time `from`.
 */
export function tryLinearize(
  calls: readonly Call[],
  facts: VersionFacts,
  before: InitialKeyState,
  budget: number,
  from = -Infinity,
): SearchResult {
  const relaxed = withUnitIncrements(calls);
  const refutation = relaxed && search(relaxed, facts, before, budget, from);
  return refutation?.outcome === 'invalid' ? refutation : search(calls, facts, before, budget, from);
}

/**
 * Replaces each unanswered increment with unbounded increments by 1 or -1. These can produce every value that the
 * original can, so if the new calls are not linearizable, neither are the original ones. Proving that is much faster,
 * because the search need not try each combination of amounts. Returns undefined if splitting would gain nothing.
 */
function withUnitIncrements(calls: readonly Call[]): Call[] | undefined {
  const isSplit = ({ operation: { by, outcome } }: Call): boolean => by !== undefined && outcome === 'unknown';
  const amounts = calls.filter(isSplit).map(({ operation }) => Math.abs(operation.by!));
  if (new Set(amounts).size < 2 || amounts.reduce((sum, by) => sum + by) > UNIT_INCREMENTS_MAX) return undefined;
  return calls.flatMap((call) => {
    if (!isSplit(call)) return [call];
    const by = call.operation.by!;
    const unit = { ...call, operation: { ...call.operation, by: Math.sign(by), min: undefined, max: undefined } };
    return Array.from({ length: Math.max(1, Math.abs(by)) }, () => unit);
  });
}

function search(
  calls: readonly Call[],
  facts: VersionFacts,
  before: InitialKeyState,
  budget: number,
  from: number,
): SearchResult {
  let visited = 0;
  let outcome: SearchResult['outcome'] = 'invalid';
  for (const met of matchedVersions(calls, facts)) {
    const model = buildModel(calls, facts, met);
    const initials = before === 'absent' ? [INITIAL_ABSENT] : possibleInitialStates(model, from);
    for (const initial of initials) {
      const zones = precheckVersionOrder(model, initial);
      if (!zones.possible) continue;
      const result = searchLinearization(model, initial, zones.order, budget - visited);
      visited += result.visited;
      if (result.outcome === 'valid') return { outcome: 'valid', visited };
      if (result.outcome === 'undecided') outcome = 'undecided';
    }
  }
  return { outcome, visited };
}

/** Returns the candidate initial states: absent, an unobserved value, and values that may have been written earlier. */
function possibleInitialStates({ table, steps, pools }: RegisterModel, from: number): number[] {
  const created = new Set(table.versioned ? steps.map(({ target }) => target) : []);
  const optional = new Map<number, number>();
  for (const { targets, starts } of pools) {
    for (const target of targets) optional.set(target, Math.min(starts[0]!, optional.get(target) ?? Infinity));
  }
  const earlier: number[] = [];
  const orphans: number[] = [];
  for (let state = IMPOSSIBLE_STATE + 1; state < table.size; state += 1) {
    if (created.has(state) || table.isForged(state)) continue;
    const start = optional.get(state);
    if (start === undefined && table.versioned && table.demand[state]! > 0) orphans.push(state);
    else if (start === undefined || start < from || !table.versioned) earlier.push(state);
  }
  if (orphans.length > 0) return orphans.length === 1 ? orphans : [];
  return [INITIAL_ABSENT, OTHER_PRESENT, ...earlier];
}
