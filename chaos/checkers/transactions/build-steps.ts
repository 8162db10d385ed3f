/** Converts transactions, and the single-key calls on their keys, into steps. */
import type { HistoryItem } from '../../history.js';
import { callsOf, type Call } from '../call.js';
import { incrementIn, incrementOf } from '../increments.js';
import {
  byKey,
  expectsAbsence,
  isAcknowledged,
  withoutWeakVersion,
  writtenValue,
  type Operation,
} from '../operation.js';
import { versionFacts } from '../version-facts.js';
import { claimsIsolation, type ExclusiveAttempts } from './outcomes.js';
import type { SplitHistory } from './split-history.js';
import { isRequired, type Condition, type Step } from './step.js';

export function buildSteps(history: SplitHistory): Step[] {
  const { transactions, alternatives, singles, perKey, isolated, supersededFrom } = history;
  const onIsolated = (operations: readonly Operation[]): [string, Operation[]][] => [
    ...byKey(operations.filter(({ key }) => isolated.has(key)).map(withoutWeakVersion)),
  ];
  const keys = new Map(onIsolated(perKey).map(([key, ofKey]) => [key, new KeyConditions(key, ofKey)]));
  for (const key of isolated) if (!keys.has(key)) keys.set(key, new KeyConditions(key, []));
  const exclusive = new Set(alternatives.flatMap(({ commits }) => commits));
  return [
    ...transactions.filter((one) => !exclusive.has(one)).map((one) => transactionStep(one, keys)),
    ...alternatives.flatMap((one) => alternativeSteps(one, keys)),
    ...onIsolated(singles).flatMap(([key, ofKey]) =>
      callsOf(ofKey).map((call) => singleKeyStep(call, keys.get(key)!, supersededFrom.get(call.operation.index))),
    ),
    ...[...keys.values()].flatMap(({ firstWithTtl }) => (firstWithTtl ? [expiryStep(firstWithTtl)] : [])),
  ].filter((step) => step.writes.length > 0 || (isRequired(step) && step.conditions.length > 0));
}

/** Builds the conditions on one key, using the value that the history shows for each version. */
class KeyConditions {
  readonly firstWithTtl: Operation | undefined;
  readonly #values: Map<string, string | null | undefined>;

  constructor(
    private readonly key: string,
    ofKey: readonly Operation[],
  ) {
    this.firstWithTtl = ofKey.find(({ ttlMs }) => ttlMs > 0);
    this.#values = new Map(versionFacts(ofKey).values);
    for (const one of ofKey.filter(isAcknowledged)) {
      if (one.version !== undefined && !this.#values.has(one.version)) this.#values.set(one.version, writtenValue(one));
    }
  }

  read(value: string | null | undefined, version: string | undefined): Condition {
    const { key } = this;
    // As in the linearizability checker, the tombstones of a key that expires are not told apart.
    if (value === null && this.firstWithTtl !== undefined) return { key, present: false };
    return { key, present: value !== null, value, version };
  }

  passed(expect: string): Condition {
    if (expect === 'absent') return { key: this.key, present: false };
    return this.read(this.#values.get(expect) ?? undefined, expect);
  }

  /**
   * Returns the conditions under which a commit item passes its check and its increment is applied or, if `refused` is
   * true, is out of bounds.
   */
  ofItem(item: HistoryItem, refused: boolean): Condition[] {
    const check = item.expect === undefined ? [] : [this.passed(item.expect)];
    return item.by === undefined ? check : [{ key: this.key, ...check[0], increment: incrementIn(item, refused) }];
  }

  failed(expect: string | undefined, found: string | undefined): Condition {
    const isKnown = found !== undefined && this.#values.has(found);
    const seen = isKnown ? this.read(this.#values.get(found), found) : { key: this.key };
    return expect === 'absent' ? { ...seen, notValue: null } : { ...seen, notVersion: expect };
  }
}

type ConditionsByKey = ReadonlyMap<string, KeyConditions>;

function transactionStep(operation: Operation, keys: ConditionsByKey): Step {
  const { kind, outcome, start, failedKey } = operation;
  const items = (operation.items ?? []).filter(({ key }) => keys.has(key));
  const step = { operation, start, end: claimsIsolation(operation) ? operation.end : Infinity, writes: [] };
  if (kind === 'snapshot') {
    return { ...step, conditions: items.map(({ key, value, version }) => keys.get(key)!.read(value, version)) };
  }
  if (outcome === 'fail') {
    const failed = items.filter(({ key }) => key === failedKey);
    // Rule T18: all checks held when the increment was refused. Other increments may have been refused too.
    const atRefusal = (item: HistoryItem): Condition[] =>
      keys.get(item.key)!.ofItem(item.key === failedKey ? item : { ...item, by: undefined }, true);
    if (operation.outOfBounds === true) return { ...step, conditions: items.flatMap(atRefusal) };
    return { ...step, conditions: failed.map(({ key, expect }) => keys.get(key)!.failed(expect, operation.version)) };
  }
  return {
    ...step,
    conditions: items.flatMap((item) => keys.get(item.key)!.ofItem(item, false)),
    writes: items.flatMap((item) => {
      const { key, value, by, ttlMs = 0 } = item;
      const increment = by === undefined ? undefined : incrementIn(item, false);
      return value === undefined && by === undefined ? [] : [{ key, value, expires: ttlMs > 0, increment }];
    }),
  };
}

/** Models the idempotency record as one more key, which each attempt creates (docs/protocol.md rule T10). */
function alternativeSteps({ commits, confirmation }: ExclusiveAttempts, keys: ConditionsByKey): Step[] {
  const key = `\0opId ${commits[0]!.op}`;
  const steps = commits.map((commit): Step => {
    const step = transactionStep(commit, keys);
    const conditions = [...step.conditions, { key, present: false }];
    return { ...step, conditions, writes: [...step.writes, { key, value: 'applied' }] };
  });
  if (confirmation === undefined) return steps;
  const { start, end } = confirmation;
  return [...steps, { operation: confirmation, start, end, conditions: [{ key, present: true }], writes: [] }];
}

function singleKeyStep(call: Call, conditions: KeyConditions, supersededFrom: number | undefined): Step {
  const { operation, start, end, isReadOnly } = call;
  const { key, version, ttlMs } = operation;
  const increment = incrementOf(operation);
  const writes = isReadOnly ? [] : [{ key, value: writtenValue(operation), version, expires: ttlMs > 0, increment }];
  return {
    operation,
    start,
    end,
    conditions: [{ ...singleKeyCondition(call, conditions), increment }],
    writes,
    supersededFrom,
  };
}

function singleKeyCondition({ operation, binding }: Call, conditions: KeyConditions): Condition {
  const { key, kind, outcome, value, version, expectValue, existed } = operation;
  const expect = expectsAbsence(operation) ? 'absent' : operation.expect;
  if (kind === 'get') return conditions.read(value, version);
  if (outcome === 'fail') return { notValue: expectValue, ...conditions.failed(expect, version) };
  if (expect !== undefined) return conditions.passed(expect);
  if (expectValue !== undefined) return conditions.read(expectValue, undefined);
  return { key, present: binding ? existed : undefined };
}

function expiryStep(operation: Operation): Step {
  const { key, start } = operation;
  return {
    operation,
    start,
    end: Infinity,
    conditions: [{ key, expires: true }],
    writes: [{ key, value: null }],
    repeats: true,
  };
}
