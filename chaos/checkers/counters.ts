/**
 * Checks that a counter's final value is at least the number of acknowledged increments, and at most that number plus
 * the increments with an unknown outcome.
 */
import { describe, isAcknowledged, mayHaveApplied, type Operation } from './operation.js';
import { verdictByKey, type Verdict } from './verdict.js';

/** `isCounter` selects the keys that start at 0 and are only ever incremented by 1 with compare-and-set. */
export function checkCounters(operations: readonly Operation[], isCounter: (key: string) => boolean): Verdict {
  return verdictByKey('counters', operations, (ofKey, key) => {
    const read = ofKey.findLast(({ kind, outcome, final }) => kind === 'get' && outcome === 'ok' && final);
    if (!isCounter(key) || read === undefined) return { checked: 0, violations: [] };
    const acknowledged = ofKey.filter(isAcknowledged).length;
    const max = ofKey.filter(mayHaveApplied).length;
    const shown = parseCounterValue(read.value);
    if (shown !== undefined && shown >= acknowledged && shown <= max) return { checked: max, violations: [] };
    const explanation =
      `the counter's final value is wrong: ${describe(read)} after ${acknowledged} acknowledged increments` +
      (max > acknowledged ? ` and ${max - acknowledged} with an unknown outcome` : '');
    return { checked: max, violations: [{ explanation, operations: [read] }] };
  });
}

/** Parses a number as `recordHistory` records it, such as `(7)`. An absent key counts as 0. */
export function parseCounterValue(value: string | null | undefined): number | undefined {
  if (value === null) return 0;
  const match = /^\((\d+)\)$/.exec(value ?? '');
  return match === null ? undefined : Number(match[1]);
}
