import type { RunWatcher } from '../../chaos/index.js';
import { until } from '../until.js';

/** The calls that must succeed before the first fault. */
export const SUCCESSES_MIN = 100;
/** The calls that must end, with any outcome, between two steps. */
const CALLS_PER_STEP = 4;

/**
 * Returns a watcher that makes a run independent of the machine's speed. The scenario advances only after its active
 * faults are confirmed and some calls have ended.
 */
export function pacedByProgress(): RunWatcher {
  let seen = 0;
  return {
    phase: () => undefined,
    span: () => undefined,
    async beforeAdvance(spans, history) {
      if (spans.length === 0) await until(() => history.filter(({ type }) => type === 'ok').length >= SUCCESSES_MIN);
      await until(() => spans.every(({ confirmedMs, toMs }) => (confirmedMs ?? toMs) !== undefined));
      await until(() => history.slice(seen).filter(({ type }) => type !== 'invoke').length >= CALLS_PER_STEP);
      seen = history.length;
    },
  };
}
