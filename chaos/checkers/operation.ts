/** Pairs history events into operations, the input of the checkers. */
import { type FulcrumError, invalidArgument } from '../../src/core/errors.js';
import type { HistoryEvent, HistoryItem } from '../history.js';
import { normalizeInteger, isIncrement } from './increments.js';

/** An invocation merged with its completion. */
export interface Operation extends Omit<HistoryEvent, 'type' | 'time'> {
  /** The operation's position in invocation order. */
  readonly index: number;
  /** Positions of the invocation and completion among all events. `end` is Infinity if the outcome is unknown. */
  readonly start: number;
  readonly end: number;
  readonly startMs: number;
  readonly endMs: number;
  readonly outcome: 'ok' | 'fail' | 'unknown';
  readonly named: boolean;
  readonly ttlMs: number;
  readonly final: boolean;
}

/**
 * Pairs each invocation event with its completion. Throws INVALID_ARGUMENT if a completion has no invocation, or a
 * process has two operations in flight.
 */
export function pairOperations(events: readonly HistoryEvent[]): Operation[] {
  const ordered = events
    .map((event, line) => ({ event, line }))
    .sort((a, b) => a.event.time - b.event.time || a.line - b.line);
  const open = new Map<string, number>();
  const starts: { readonly invoke: HistoryEvent; readonly rank: number }[] = [];
  const operations: Operation[] = [];
  ordered.forEach(({ event, line }, rank) => {
    const index = open.get(event.process);
    const started = index === undefined ? undefined : starts[index];
    if (event.type === 'invoke') {
      if (started !== undefined)
        throw badEvent(line, event, 'this process invoked an operation before its previous one completed');
      open.set(event.process, starts.length);
      operations.push(buildOperation(starts.length, event, rank, undefined, Infinity));
      starts.push({ invoke: event, rank });
      return;
    }
    if (started === undefined || index === undefined)
      throw badEvent(line, event, 'this process completed an operation that it never invoked');
    if (started.invoke.key !== event.key || started.invoke.kind !== event.kind) {
      throw badEvent(
        line,
        event,
        `this completion does not match the invoked operation, which is a ${started.invoke.kind} of ${JSON.stringify(started.invoke.key)}`,
      );
    }
    open.delete(event.process);
    operations[index] = buildOperation(
      index,
      started.invoke,
      started.rank,
      event,
      event.type === 'unknown' ? Infinity : rank,
    );
  });
  return withCanonicalIntegers(operations);
}

/**
 * Rewrites all integers on keys with increments to one format, so that they compare equal. An increment returns a
 * number even if the counter is stored as a string or as bytes.
 */
function withCanonicalIntegers(operations: Operation[]): Operation[] {
  const parts = operations.flatMap((one): readonly HistoryItem[] => one.items ?? [one]);
  const counters = new Set(parts.filter(({ by }) => by !== undefined).map(({ key }) => key));
  if (counters.size === 0) return operations;
  const respelled = <T extends HistoryItem>(one: T): T =>
    counters.has(one.key) && typeof one.value === 'string' ? { ...one, value: normalizeInteger(one.value) } : one;
  return operations.map((one) => {
    if (one.items !== undefined) return { ...one, items: one.items.map(respelled) };
    return counters.has(one.key) ? { ...respelled(one), expectValue: normalizeInteger(one.expectValue) } : one;
  });
}

function badEvent(line: number, event: HistoryEvent, problem: string): FulcrumError {
  return invalidArgument(`event ${line + 1} (${event.type} ${event.kind} by ${event.process}): ${problem}`);
}

function buildOperation(
  index: number,
  invoke: HistoryEvent,
  start: number,
  end: HistoryEvent | undefined,
  endRank: number,
): Operation {
  const { type: _, time, ...told } = { ...invoke, ...end };
  return {
    named: false,
    ttlMs: 0,
    final: false,
    ...told,
    version: end?.version ?? told.receipt?.version,
    index,
    start,
    end: endRank,
    startMs: invoke.time,
    endMs: end === undefined ? Infinity : time,
    outcome: end === undefined || end.type === 'invoke' ? 'unknown' : end.type,
  };
}

export function isTransactional({ kind }: Pick<Operation, 'kind'>): boolean {
  return kind === 'commit' || kind === 'snapshot' || kind === 'resolve';
}

export function keysOf(operation: Operation): string[] {
  return isTransactional(operation) ? (operation.items ?? []).map(({ key }) => key) : [operation.key];
}

export function isMutation({ kind }: Pick<Operation, 'kind'>): boolean {
  return kind !== 'get' && kind !== 'snapshot' && kind !== 'resolve';
}

/** Whether a mutation depends on the key's state. An increment does: it needs an integer, and a sum within bounds. */
export function isConditional(operation: Operation): boolean {
  const { kind, expect, expectValue } = operation;
  return (
    kind === 'cas' || kind === 'create' || expect !== undefined || expectValue !== undefined || isIncrement(operation)
  );
}

/** Whether a mutation applies only to a key without a value. */
export function expectsAbsence({ kind, expect, expectValue }: Operation): boolean {
  return expect === 'absent' || expectValue === null || (kind === 'create' && expect === undefined);
}

/**
 * Removes the version from a non-linearizable write, because the version may not be unique. Under an availability-first
 * (PA) policy, a retried write can get one version from a node without a majority and another through consensus.
 */
export function withoutWeakVersion(operation: Operation): Operation {
  const { outcome, version, receipt } = operation;
  if (!isMutation(operation) || outcome !== 'ok' || version === undefined || receipt === undefined) return operation;
  return isLinearizable(operation) ? operation : { ...operation, version: undefined };
}

/** Returns whether the operation has a linearizable receipt. */
export function isLinearizable(operation: Operation): boolean {
  return operation.receipt?.guarantee === 'linearizable';
}

/**
 * Returns whether this is a conditional write whose condition failed under a linearizable guarantee. It observed the
 * key's state, so the checkers treat it like a read.
 */
export function isFailedCondition(operation: Operation): boolean {
  return (
    operation.outcome === 'fail' &&
    operation.code === 'CONDITION_FAILED' &&
    isConditional(operation) &&
    isLinearizable(operation)
  );
}

/** Returns whether this is a successful mutation, with any guarantee. */
export function isAcknowledged(operation: Operation): boolean {
  return operation.outcome === 'ok' && isMutation(operation);
}

/** Returns whether this is a mutation that did not definitely fail. */
export function mayHaveApplied(operation: Operation): boolean {
  return operation.outcome !== 'fail' && isMutation(operation);
}

/** Returns the value that an operation wrote: null for a delete, undefined if it was not recorded. */
export function writtenValue(operation: Operation): string | null | undefined {
  return operation.kind === 'delete' ? null : operation.value;
}

export function byKey(operations: readonly Operation[]): Map<string, Operation[]> {
  return groupBy(operations, ({ key }) => key);
}

/** Groups items by `nameOf`, preserving order. Skips items for which it returns undefined. */
export function groupBy<T, N>(items: readonly T[], nameOf: (item: T) => N | undefined): Map<N, T[]> {
  const groups = Map.groupBy(items, (item) => nameOf(item));
  groups.delete(undefined);
  return groups as Map<N, T[]>;
}

/** Formats an operation, for example `c3 get → "a" (v7)`. */
export function describe(operation: Operation): string {
  const { process, outcome, version, op, code } = operation;
  const what = isTransactional(operation) ? describeTransaction(operation) : describeKeyCall(operation);
  const at = version === undefined ? '' : ` (${outcome === 'fail' ? 'found ' : ''}${version})`;
  const end = outcome === 'ok' ? weakGuaranteeSuffix(operation) : ` ${outcome}${code === undefined ? '' : ` ${code}`}`;
  return `${process} ${what}${at}${op === undefined ? '' : ` [${op}]`}${end}`;
}

export function describeValue(value: string | null | undefined): string {
  return value === undefined ? '?' : value === null ? 'absent' : JSON.stringify(value);
}

function describeIncrement({ by, min, max, value }: HistoryItem): string {
  const bounds = `${min === undefined ? '' : ` min ${min}`}${max === undefined ? '' : ` max ${max}`}`;
  return `increment by ${by ?? '?'}${bounds}${value === undefined ? '' : ` → ${describeValue(value)}`}`;
}

function describeKeyCall(operation: Operation): string {
  const { kind, outcome, value, expect, expectValue } = operation;
  if (isIncrement(operation)) return describeIncrement(operation);
  if (kind === 'get') return `get${outcome === 'ok' ? ` → ${describeValue(value)}` : ''}`;
  const condition =
    expect !== undefined ? ` if ${expect}` : expectValue !== undefined ? ` if ${describeValue(expectValue)}` : '';
  return `${kind}${kind === 'delete' ? '' : ` ${describeValue(value)}`}${condition}`;
}

function describeTransaction({ kind, items = [], applied }: Operation): string {
  if (kind !== 'resolve') return `${kind} {${items.map(describeItem).join(', ')}}`;
  return applied === undefined ? kind : `${kind} → ${applied ? 'applied' : 'not applied'}`;
}

function describeItem(item: HistoryItem): string {
  const { key, value, version, expect, by } = item;
  const state = `${value === undefined ? '' : ` = ${describeValue(value)}`}${version === undefined ? '' : ` (${version})`}`;
  return `${JSON.stringify(key)}${by === undefined ? state : ` ${describeIncrement(item)}`}${expect === undefined ? '' : ` if ${expect}`}`;
}

function weakGuaranteeSuffix(operation: Operation): string {
  const guarantee = operation.receipt?.guarantee;
  return guarantee === 'linearizable' ? '' : ` ${guarantee ?? 'no receipt'}`;
}
