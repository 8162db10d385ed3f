/** Infers the value and the writer of each version of a key from the history. */
import { type Operation, expectsAbsence } from './operation.js';
import type { Call } from './call.js';

/** Facts about versions, collected from all reads of a key, including non-linearizable ones. */
export interface VersionFacts {
  readonly values: ReadonlyMap<string, string | null>;
  /** Maps each version to the operation id that wrote it. */
  readonly writers: ReadonlyMap<string, string>;
}

export function versionFacts(operations: readonly Operation[]): VersionFacts {
  const values = new Map<string, string | null>();
  const writers = new Map<string, string>();
  for (const { kind, outcome, version, value, writer } of operations) {
    if (kind !== 'get' || outcome !== 'ok' || version === undefined) continue;
    if (value !== undefined) values.set(version, value);
    if (writer !== undefined) writers.set(version, writer);
  }
  return { values, writers };
}

/** A version that appears in the history only as the expected version of a successful conditional write. */
export interface MatchedVersion {
  readonly version: string;
  /** True if a delete with an unknown outcome is assumed to have written the version. */
  readonly isTombstone: boolean;
}

/**
 * A version that no operation returned could be a value or a tombstone, and trying both doubles the search. Only this
 * many such versions are tried both ways; the rest are ignored. Without an optional delete, all of them are values.
 */
const AMBIGUOUS_VERSIONS_MAX = 3;

/**
 * Finds the versions that appear only as a conditional write's expected version. Each could be a value or a tombstone,
 * so this returns every combination.
 */
export function matchedVersions(calls: readonly Call[], facts: VersionFacts): readonly (readonly MatchedVersion[])[] {
  const shown = new Set(calls.flatMap(({ isReadOnly, operation: { version } }) => (isReadOnly ? [] : (version ?? []))));
  const met = new Set<string>();
  for (const { binding, isReadOnly, operation } of calls) {
    const { expect } = operation;
    if (!binding || isReadOnly || expect === undefined || expectsAbsence(operation)) continue;
    if (!shown.has(expect) && !facts.values.has(expect)) met.add(expect);
  }
  const mayBeTombstones = calls.some(({ binding, operation }) => !binding && operation.kind === 'delete');
  if (!mayBeTombstones) return [[...met].map((version) => ({ version, isTombstone: false }))];
  let possibilities: MatchedVersion[][] = [[]];
  for (const version of [...met].slice(0, AMBIGUOUS_VERSIONS_MAX)) {
    possibilities = possibilities.flatMap((before) =>
      [false, true].map((isTombstone) => [...before, { version, isTombstone }]),
    );
  }
  return possibilities;
}
