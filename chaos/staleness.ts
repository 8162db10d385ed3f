/**
 * Measures read staleness from a history. A read is stale if a newer write was acknowledged before the read began. A
 * write is newer only if it began after the returned value's write ended, so the result is a lower bound.
 */
import { firstIndexWhere } from './checkers/binary-search.js';
import {
  byKey,
  groupBy,
  isAcknowledged,
  isMutation,
  mayHaveApplied,
  writtenValue,
  type Operation,
} from './checkers/operation.js';
import { splitHistory } from './checkers/transactions/split-history.js';

interface ReadAge {
  readonly read: Operation;
  /** Milliseconds from the first newer write's acknowledgement to the start of the read; 0 if the read was fresh. */
  readonly staleMs: number;
}

/** Returns the staleness of each successful read whose value can be traced to a write or to the initial state. */
export function readAges(operations: readonly Operation[]): ReadAge[] {
  return [...byKey(splitHistory(operations).perKey).values()].flatMap(agesOfKey);
}

function agesOfKey(ofKey: readonly Operation[]): ReadAge[] {
  const writes = ofKey.filter(mayHaveApplied);
  const endAfter = earliestEnds(writes.filter((one) => isAcknowledged(one) && one.receipt?.superseded !== true));
  const writers = groupBy(writes, writtenValue);
  return ofKey.flatMap((read): ReadAge[] => {
    if (isMutation(read) || read.outcome !== 'ok' || read.value === undefined) return [];
    const shown = latestWriteEndMs(writers.get(read.value) ?? [], read);
    if (shown === undefined) return [];
    return [{ read, staleMs: Math.max(0, read.startMs - endAfter(shown)) }];
  });
}

/** Returns the latest time at which the read's value may have been written, or undefined if no write matches. */
function latestWriteEndMs(writers: readonly Operation[], read: Operation): number | undefined {
  const before = writers.filter(({ startMs }) => startMs <= read.endMs);
  if (before.length > 0) return Math.max(...before.map(({ outcome, endMs }) => (outcome === 'ok' ? endMs : Infinity)));
  return read.value === null ? -Infinity : undefined;
}

/** Returns a function that finds the earliest end among the writes that started after a given time. */
function earliestEnds(writes: readonly Operation[]): (moment: number) => number {
  const byStart = [...writes].sort((a, b) => a.startMs - b.startMs);
  const ends = byStart.map(({ endMs }) => endMs);
  for (let at = ends.length - 2; at >= 0; at -= 1) ends[at] = Math.min(ends[at]!, ends[at + 1]!);
  return (moment) => {
    const first = firstIndexWhere(ends.length, (at) => byStart[at]!.startMs > moment);
    return ends[first] ?? Infinity;
  };
}
