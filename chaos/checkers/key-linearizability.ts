/** Decides whether one key's calls are linearizable, starting from an absent key or from an arbitrary value. */
import type { Call } from './call.js';
import { searchLinearization, type SearchResult } from './linearization-search.js';
import { matchedVersions, type VersionFacts } from './version-facts.js';
import { buildModel, type RegisterModel } from './register-model.js';
import { IMPOSSIBLE, INITIAL_ABSENT, OTHER_PRESENT } from './register-states.js';
import { zonesOf } from './version-zones.js';

/** The register's state before the first call. */
export type Before = 'absent' | 'any value';

/** The most increments that {@link withUnitIncrements} creates. */
const UNITS_MAX = 5_000;

/**
 * Searches for a linearization of the calls, and returns `undecided` after `budget` search states. If `before` is `any
 * value`, the key's initial value may come from a write with an uncertain outcome that started before time `from`.
 */
export function explain(
  calls: readonly Call[],
  facts: VersionFacts,
  before: Before,
  budget: number,
  from = -Infinity,
): SearchResult {
  const relaxed = withUnitIncrements(calls);
  const refutation = relaxed && search(relaxed, facts, before, budget, from);
  return refutation?.outcome === 'invalid' ? refutation : search(calls, facts, before, budget, from);
}

/**
 * Splits each unanswered increment into increments by 1 or -1 without bounds, which explain everything that it does.
 * Refuting the result is much faster, because the search need not try each combination of amounts for each gap.
 * Returns undefined if that would gain nothing.
 */
function withUnitIncrements(calls: readonly Call[]): Call[] | undefined {
  const isSplit = ({ operation: { by, outcome } }: Call): boolean => by !== undefined && outcome === 'unknown';
  const amounts = calls.filter(isSplit).map(({ operation }) => Math.abs(operation.by!));
  if (new Set(amounts).size < 2 || amounts.reduce((sum, by) => sum + by) > UNITS_MAX) return undefined;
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
  before: Before,
  budget: number,
  from: number,
): SearchResult {
  let visited = 0;
  let outcome: SearchResult['outcome'] = 'invalid';
  for (const met of matchedVersions(calls, facts)) {
    const model = buildModel(calls, facts, met);
    const initials = before === 'absent' ? [INITIAL_ABSENT] : possibleInitials(model, from);
    for (const initial of initials) {
      const zones = zonesOf(model, initial);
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
function possibleInitials({ table, steps, pools }: RegisterModel, from: number): number[] {
  const created = new Set(table.versioned ? steps.map(({ target }) => target) : []);
  const optional = new Map<number, number>();
  for (const { targets, starts } of pools) {
    for (const target of targets) optional.set(target, Math.min(starts[0]!, optional.get(target) ?? Infinity));
  }
  const earlier: number[] = [];
  const orphans: number[] = [];
  for (let state = IMPOSSIBLE + 1; state < table.size; state += 1) {
    if (created.has(state) || table.isForged(state)) continue;
    const start = optional.get(state);
    if (start === undefined && table.versioned && table.demand[state]! > 0) orphans.push(state);
    else if (start === undefined || start < from || !table.versioned) earlier.push(state);
  }
  if (orphans.length > 0) return orphans.length === 1 ? orphans : [];
  return [INITIAL_ABSENT, OTHER_PRESENT, ...earlier];
}
