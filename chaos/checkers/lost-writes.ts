/**
 * Detects lost writes, using `final` or linearizable reads that start after a key's last acknowledged mutation.
 *
 * Such a read must return the value of a mutation that could have been the last one. A linearizable write is lost if
 * that mutation ended before the write began. A weaker write may be superseded by any other write, because
 * last-writer-wins order is not visible in a history, and non-final reads need not see it (docs/protocol.md rule 12).
 * It must not disappear without being superseded. Asynchronous writes are ordered by real time too, beyond the clock
 * skew.
 */
import { ComputedValues } from './increment-read-matching.js';
import type { Value } from './increments.js';
import {
  describe,
  isAcknowledged,
  isLinearizable,
  isMutation,
  mayHaveApplied,
  writtenValue,
  type Operation,
} from './operation.js';
import { isAsyncWrite, mayBeDropped, type AsyncWriteLimits } from './async-writes.js';
import { verdictByKey, type Finding, type Verdict } from './verdict.js';

/** A write that conflict resolution discarded and recorded in the conflict ledger. */
export interface DiscardedWrite {
  readonly key: string;
  readonly version: string;
}

interface LostWriteOptions {
  readonly discarded?: readonly DiscardedWrite[] | undefined;
  readonly asyncWrites?: AsyncWriteLimits | undefined;
}

export function checkLostWrites(operations: readonly Operation[], options: LostWriteOptions = {}): Verdict {
  const { discarded = [], asyncWrites } = options;
  const skewMs = asyncWrites?.clockSkewMs ?? Infinity;
  return verdictByKey('lost-writes', operations, (ofKey, key) => {
    const listed = discardedWritesOf(key, ofKey, discarded);
    // A write is not lost if the cluster reported discarding it, or discarding a write that may have overwritten it.
    const isAccounted = (one: Operation): boolean => listed.some((other) => other === one || other.end > one.start);
    const isDroppable = (write: Operation): boolean => {
      if (asyncWrites === undefined || !isAsyncWrite(write)) return false;
      const endsMs = ofKey.filter((one) => one !== write && isMutation(one)).map(({ endMs }) => endMs);
      return mayBeDropped(write, endsMs, asyncWrites);
    };
    const acknowledged = ofKey.filter((one) => isAcknowledged(one) && !isAccounted(one) && !isDroppable(one));
    const lastEnd = Math.max(-1, ...acknowledged.map(({ end }) => end));
    const finals = ofKey.filter(
      (one) => one.kind === 'get' && one.outcome === 'ok' && one.start > lastEnd && (one.final || isLinearizable(one)),
    );
    const computed = new ComputedValues(ofKey);
    const violations = finals.flatMap((read) => findWritesLostBefore(read, ofKey, acknowledged, computed, skewMs));
    return { checked: finals.length === 0 ? 0 : acknowledged.length, violations: violations.slice(0, 1) };
  });
}

/**
 * Returns the key's writes that the cluster reported as discarded. If a reported version is not in the history, any
 * write whose version was not recorded could be the one, so all of those are returned.
 */
function discardedWritesOf(
  key: string,
  ofKey: readonly Operation[],
  discarded: readonly DiscardedWrite[],
): Operation[] {
  const versions = new Set(discarded.filter((one) => one.key === key).map(({ version }) => version));
  const known = new Set(ofKey.filter(({ kind }) => kind !== 'get').map(({ version }) => version));
  const isUnknownListed = [...versions].some((version) => !known.has(version));
  return ofKey.filter(({ kind, outcome, version }) =>
    version === undefined
      ? isUnknownListed && kind !== 'get' && outcome !== 'fail'
      : kind !== 'get' && versions.has(version),
  );
}

function findWritesLostBefore(
  read: Operation,
  ofKey: readonly Operation[],
  lasting: readonly Operation[],
  computed: ComputedValues,
  skewMs: number,
): Finding['violations'] {
  const acknowledged = lasting.filter((one) => one.receipt?.superseded !== true && (read.final || isLinearizable(one)));
  const writes = ofKey.filter((one) => mayHaveApplied(one) && one.start < read.end);
  const left = writes.filter((one) => mayHaveBeenRead(one, read));
  const writers = left.filter((one) => !isMadeObsolete(one, acknowledged, skewMs));
  if (writers.length > 0 || acknowledged.length === 0) return [];
  const isVersionTaken = read.version !== undefined && left.some(({ version }) => version === read.version);
  if (!isVersionTaken && computed.claim(read, lastValues(writes, acknowledged, skewMs))) return [];
  const lost = acknowledged.filter((one) => left.every((writer) => isMadeObsolete(writer, [one], skewMs)));
  const blamed = lost.length > 0 ? lost : acknowledged;
  const explanation = `the final read, ${describe(read)}, shows that ${blamed.length} acknowledged ${blamed.length === 1 ? 'write is' : 'writes are'} lost; the latest is ${describe(blamed.at(-1)!)}`;
  return [{ explanation, operations: [...blamed.slice(-5), read] }];
}

/** Returns the values that the key may have had after its last acknowledged write, before unanswered increments. */
function lastValues(writes: readonly Operation[], acknowledged: readonly Operation[], skewMs: number): Value[] {
  // Skip increments that were acknowledged without a sum, as by a replayed commit. The serializability checker verifies
  // that those were applied.
  const known = acknowledged.filter((one) => one.by === undefined || !hasUnknownResult(one));
  const last = writes.filter((one) => !hasUnknownResult(one) && !isMadeObsolete(one, known, skewMs));
  const mayBeAbsent = !known.some(isLinearizable) || last.some(({ ttlMs }) => ttlMs > 0);
  return [...last.map(writtenValue), ...(mayBeAbsent ? [null] : [])];
}

/** Whether the history shows neither the value nor the version of a write. {@link ComputedValues} judges these. */
function hasUnknownResult(write: Operation): boolean {
  return writtenValue(write) === undefined && write.version === undefined;
}

/** Returns whether the read may have observed this mutation. */
function mayHaveBeenRead(mutation: Operation, read: Operation): boolean {
  if (read.value === null) return mutation.kind === 'delete' || mutation.ttlMs > 0;
  if (mutation.version !== undefined && read.version !== undefined) return mutation.version === read.version;
  if (hasUnknownResult(mutation)) return false;
  const written = writtenValue(mutation);
  // A read with `knownVersion` may report that there is a value without returning it.
  if (read.value === undefined) return written !== null;
  return written === undefined || written === read.value;
}

/**
 * Returns whether a later write certainly overwrote the mutation. Linearizable writes are ordered by real time, and
 * so are asynchronous writes that are more than `skewMs` apart from the other write.
 */
function isMadeObsolete(mutation: Operation, acknowledged: readonly Operation[], skewMs: number): boolean {
  const isOrdered = (one: Operation): boolean => isLinearizable(one) || isAsyncWrite(one);
  if (mutation.outcome !== 'ok' || !isOrdered(mutation) || mutation.ttlMs > 0) return false;
  return acknowledged.some((one) =>
    isLinearizable(mutation) && isLinearizable(one)
      ? mutation.end < one.start
      : mutation.endMs + skewMs < one.startMs && isOrdered(one),
  );
}
