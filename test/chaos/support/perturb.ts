/** Makes small random changes to a history, which may or may not invalidate it. */
import type { HistoryEvent } from '../../../chaos/history.js';
import type { Seeded } from './seeded.js';

/**
 * Returns a copy with one result changed or two adjacent events swapped, or the same history if neither is possible.
 */
export function perturb(events: readonly HistoryEvent[], random: Seeded): HistoryEvent[] {
  const copy = [...events];
  const ends = copy.flatMap(({ type }, at) => (type === 'invoke' ? [] : [at]));
  const at = ends.length === 0 || random.chance(0.3) ? random.below(copy.length) : random.pick(ends);
  const event = copy[at]!;
  const reads = copy.filter(({ type, kind }) => type === 'ok' && kind === 'get');
  const answers = copy.filter(({ type, version }) => type === 'ok' && version !== undefined);
  switch (random.below(4)) {
    case 0:
      if (event.type === 'ok' && event.kind === 'get' && reads.length > 0) {
        const { value, version } = random.pick(reads);
        copy[at] = withVersion({ ...event, value: value! }, version);
      }
      break;
    case 1:
      // Use a new version, because duplicate versions are detected by a different checker.
      if (event.type === 'ok' && event.version !== undefined) {
        copy[at] = withVersion(event, event.kind === 'get' ? random.pick(answers).version : `${event.version}'`);
      }
      break;
    case 2:
      if (event.existed !== undefined) copy[at] = { ...event, existed: !event.existed };
      break;
    default:
      return swapped(copy, at);
  }
  return copy;
}

/** Returns a copy in which one read or increment returns a small integer or "x", and a read has a new version. */
export function withInventedValue(events: readonly HistoryEvent[], random: Seeded): HistoryEvent[] {
  const results = events.filter(({ type, value }) => type === 'ok' && value !== undefined);
  if (results.length === 0) return [...events];
  const event = random.pick(results);
  const at = events.indexOf(event);
  const value = random.chance(0.15) ? 'x' : `(${random.below(4)})`;
  const isVersioned = events.some(({ op }) => op !== undefined);
  return events.with(at, { ...event, value, ...(event.kind === 'get' && isVersioned ? { version: `w${at}` } : {}) });
}

function withVersion(event: HistoryEvent, version: string | undefined): HistoryEvent {
  const { version: _old, ...rest } = event;
  return version === undefined ? rest : { ...rest, version };
}

/** Swaps an event with the next one, unless both belong to the same process. */
function swapped(events: HistoryEvent[], at: number): HistoryEvent[] {
  const [first, second] = [events[at]!, events[at + 1]];
  if (second === undefined || first.process === second.process) return events;
  events[at] = { ...second, time: first.time };
  events[at + 1] = { ...first, time: second.time };
  return events;
}

/** Returns whether a version was read with two values, which a different checker detects. */
export function hasTornVersion(events: readonly HistoryEvent[]): boolean {
  const values = new Map<string, string | null>();
  return events.some(({ type, kind, version, value }) => {
    if (type !== 'ok' || kind !== 'get' || version === undefined || value === undefined) return false;
    const torn = values.has(version) && values.get(version) !== value;
    values.set(version, value);
    return torn;
  });
}
