/** Shortens the serializability search by settling what follows from the observed values and versions alone. */
import { groupBy } from '../operation.js';
import { isRequired, versionId, type Condition, type KeyState, type Step } from './step.js';

/**
 * Returns simpler steps that are serializable if and only if `steps` are. `steps` must be sorted by start, and its
 * elements are modified.
 */
export function simplifySteps(steps: readonly Step[]): Step[] {
  inferWriters(steps);
  const conditions = steps.flatMap((step) => step.conditions);
  const named = new Set(
    conditions.flatMap(({ key, value, notValue }) => [value, notValue].map((one) => valueId({ key, value: one }))),
  );
  const counters = new Set(conditions.filter(({ increment }) => increment !== undefined).map(({ key }) => key));
  const isUnread = (state: KeyState): boolean =>
    typeof state.value === 'string' && !named.has(valueId(state)) && !counters.has(state.key);
  const loose = new Set(conditions.filter(acceptsAnyValue).map(({ key }) => key));
  return steps
    .filter((step) => isRequired(step) || step.writes.some((state) => !isUnread(state) || loose.has(state.key)))
    .map((step) => ({
      ...step,
      writes: step.writes.map((state) => (isUnread(state) ? { ...state, isUnread: true } : state)),
    }));
}

/** Whether writing a value that no call names can make the condition true. */
function acceptsAnyValue({ present, value, notVersion, notValue, expires }: Condition): boolean {
  if (value !== undefined || present === false) return false;
  return [present, notVersion, notValue, expires].some((field) => field !== undefined);
}

/**
 * Finds each observed version that only one write can have created. That write gets the version, and must take effect
 * before the observing call ends.
 */
function inferWriters(steps: readonly Step[]): void {
  const writes = steps.flatMap((step) => step.writes.map((state, at) => ({ step, state, at })));
  const settled = new Set(writes.map(({ state }) => versionId(state)));
  const unversioned = groupBy(writes, ({ state }) => (state.version === undefined ? valueId(state) : undefined));
  const firstTwo = (wanted: Condition): typeof writes => unversioned.get(valueId(wanted))?.slice(0, 2) ?? [];
  for (const { conditions, end } of steps.filter(isRequired).sort((a, b) => a.end - b.end)) {
    for (const condition of conditions) {
      const { key, value, version } = condition;
      if (version === undefined || value === undefined || settled.has(versionId(condition))) continue;
      settled.add(versionId(condition));
      const [only, other] = [...firstTwo(condition), ...firstTwo({ key })].filter(({ step }) => step.start < end);
      if (only === undefined || other !== undefined || only.step.writes[only.at]!.version !== undefined) continue;
      only.step.writes[only.at] = { ...only.state, version };
      only.step.end = Math.min(only.step.end, end);
    }
  }
}

function valueId({ key, value }: KeyState | Condition): string {
  return JSON.stringify({ key, value });
}
