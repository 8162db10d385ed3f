/**
 * The history format that the checkers read: NDJSON with one {@link HistoryEvent} per line. Unknown fields are errors.
 *
 *     {"type":"invoke","process":"c1","time":12.5,"key":"k","kind":"put","value":"a","op":"17@c1"}
 *     {"type":"ok","process":"c1","time":13.1,"key":"k","kind":"put","receipt":{"guarantee":"linearizable"}}
 *
 * An operation is an `invoke` event and at most one completion with the same process, key and kind:
 * - `ok`: the operation succeeded. Its receipt states the guarantee; without a receipt, none is assumed.
 * - `fail`: the operation was definitely not applied. With `code` CONDITION_FAILED and a receipt, it also counts
 *   as a read, and the optional `version` is the version that it found.
 * - `unknown`, or no completion: the operation may apply at any time, or never.
 *
 * An increment is a `put` whose invocation has `by` instead of `value`, and whose `ok` event has the sum as its `value`:
 *
 *     {"type":"invoke","process":"c1","time":14,"key":"n","kind":"put","by":-2,"min":0}
 *     {"type":"ok","process":"c1","time":15,"key":"n","kind":"put","value":"(8)","receipt":{"guarantee":"linearizable"}}
 *
 * On a key with increments, the integer 8 is spelled `(8)`, `8` or `(bytes 8)`. A `put` with neither `value` nor `by` is
 * an increment by an unknown amount, as release 0.3.0 recorded it.
 *
 * The kinds `commit`, `snapshot` and `resolve` are transactions. Their `key` is empty, and `items` lists their keys.
 * An item with `by` is an increment. If the commit reported its sums, the `ok` event repeats `items` with them as `value`.
 *
 * A process has one operation in flight at a time, and may continue after `unknown`. `time` is in milliseconds on a
 * monotonic clock that all processes share. Events are ordered by time, then by line. When merging files, put
 * invocations first among events with equal times, so that possibly concurrent operations overlap.
 */
import { invalidArgument, messageOf } from '../src/core/errors.js';
import { GUARANTEES, type Guarantee, type Receipt } from '../src/core/receipt.js';

const EVENT_TYPES = ['invoke', 'ok', 'fail', 'unknown'] as const;
export type EventType = (typeof EVENT_TYPES)[number];

const HISTORY_KINDS = ['get', 'put', 'cas', 'create', 'delete', 'commit', 'snapshot', 'resolve'] as const;
export type HistoryKind = (typeof HISTORY_KINDS)[number];

/** The consistency metadata (receipt) returned with an operation. Only `guarantee` is required in a history. */
export type HistoryReceipt = { readonly guarantee: Guarantee } & Partial<Omit<Receipt, 'guarantee'>>;

/** One key of a commit or a snapshot. */
export interface HistoryItem extends Pick<HistoryEvent, 'by' | 'min' | 'max'> {
  readonly key: string;
  /** The value written or read; null for a delete or an absent key. A key that is only checked has none. */
  readonly value?: string | null;
  /** The version that a commit checks, or `absent`. */
  readonly expect?: string;
  /** The version that a snapshot read. */
  readonly version?: string;
  readonly ttlMs?: number;
  /** True if the write keeps the expiry of the value that it replaces. */
  readonly keepExpiry?: boolean;
}

export interface HistoryEvent {
  readonly type: EventType;
  readonly process: string;
  /** When the event occurred, in milliseconds on a monotonic clock. */
  readonly time: number;
  readonly key: string;
  readonly kind: HistoryKind;
  /**
   * The value written (on `invoke`), read (on `ok`; null if absent) or returned by an increment. Values other than
   * counters are only compared for equality, so a digest works if the whole history uses the same one.
   */
  readonly value?: string | null;
  /** On the invocation of an increment: its amount. */
  readonly by?: number;
  /** On the invocation of an increment: the inclusive bounds of the sum. */
  readonly min?: number;
  readonly max?: number;
  /** On the invocation of a cas or delete: the expected version, or `absent`. */
  readonly expect?: string;
  /** The expected value, or null for absent. Replaces `expect` in a history without versions. */
  readonly expectValue?: string | null;
  /** A mutation's operation id, which all of its attempts share. */
  readonly op?: string;
  /** True if `op` is a caller's idempotency key. Such mutations always use consensus (docs/protocol.md rule 20). */
  readonly named?: boolean;
  /** The version written or read, or the current version after CONDITION_FAILED. */
  readonly version?: string;
  /** On a successful get: the operation id that wrote the value, if known. */
  readonly writer?: string;
  /** On a successful mutation: whether the key already had a value. */
  readonly existed?: boolean;
  /** On the invocation of a put, cas or create: the value's time to live. An increment sets it only on creation. */
  readonly ttlMs?: number;
  /** Operations with the same session name are checked for read-your-writes and monotonic reads. */
  readonly session?: string;
  /** True for a get made after healing and repair, which must return the key's final value. */
  readonly final?: boolean;
  /** The error code of a `fail` or `unknown` event. */
  readonly code?: string;
  readonly receipt?: HistoryReceipt;
  /** The checks and writes of a commit (on `invoke`), or the results of a snapshot (on `ok`). */
  readonly items?: readonly HistoryItem[];
  /** After CONDITION_FAILED of a commit: the key whose check failed, which `version` then describes. */
  readonly failedKey?: string;
  /** True if the check of `failedKey` held, but its increment would have left the bounds. */
  readonly outOfBounds?: boolean;
  /**
   * True for a commit of `client.transaction`. Attempts with the same `op` may differ, a failed check is not final, and
   * a `replayed` receipt means that another attempt applied.
   */
  readonly retried?: boolean;
  /** On a successful resolve: whether the commit with the same `op` applied. Omitted if that is still unknown. */
  readonly applied?: boolean;
}

const isText = (value: unknown): boolean => typeof value === 'string';
const isTextOrNull = (value: unknown): boolean => value === null || typeof value === 'string';
const isFlag = (value: unknown): boolean => typeof value === 'boolean';
const isNonNegativeNumber = (value: unknown): boolean =>
  typeof value === 'number' && Number.isFinite(value) && value >= 0;
const isStringArray = (value: unknown): boolean => Array.isArray(value) && value.every(isText);

type FieldRule = readonly [is: (value: unknown) => boolean, what: string];
const STRING_RULE: FieldRule = [isText, 'a string'];
const STRING_OR_NULL_RULE: FieldRule = [isTextOrNull, 'a string or null'];
const BOOLEAN_RULE: FieldRule = [isFlag, 'true or false'];
const NON_NEGATIVE_RULE: FieldRule = [isNonNegativeNumber, 'a number, 0 or greater'];
const INTEGER_RULE: FieldRule = [Number.isSafeInteger, 'a whole number'];
const OBJECT_RULE: FieldRule = [
  (value) => typeof value === 'object' && value !== null && !Array.isArray(value),
  'an object',
];
const STRING_ARRAY_RULE: FieldRule = [isStringArray, 'a list of names'];

const REQUIRED_EVENT_FIELDS: readonly (keyof HistoryEvent)[] = ['type', 'process', 'time', 'key', 'kind'];
const EVENT_FIELDS: { readonly [F in keyof Required<HistoryEvent>]: FieldRule } = {
  type: [(value) => EVENT_TYPES.includes(value as EventType), `one of ${EVENT_TYPES.join(', ')}`],
  process: STRING_RULE,
  time: [(value) => typeof value === 'number' && Number.isFinite(value), 'a number of milliseconds'],
  key: STRING_RULE,
  kind: [(value) => HISTORY_KINDS.includes(value as HistoryKind), `one of ${HISTORY_KINDS.join(', ')}`],
  value: STRING_OR_NULL_RULE,
  expect: STRING_RULE,
  expectValue: STRING_OR_NULL_RULE,
  by: INTEGER_RULE,
  min: INTEGER_RULE,
  max: INTEGER_RULE,
  op: STRING_RULE,
  named: BOOLEAN_RULE,
  version: STRING_RULE,
  writer: STRING_RULE,
  existed: BOOLEAN_RULE,
  ttlMs: NON_NEGATIVE_RULE,
  session: STRING_RULE,
  final: BOOLEAN_RULE,
  code: STRING_RULE,
  receipt: OBJECT_RULE,
  items: [(value) => Array.isArray(value) && value.every(OBJECT_RULE[0]), 'a list of objects'],
  failedKey: STRING_RULE,
  outOfBounds: BOOLEAN_RULE,
  retried: BOOLEAN_RULE,
  applied: BOOLEAN_RULE,
};

const ITEM_FIELDS: { readonly [F in keyof Required<HistoryItem>]: FieldRule } = {
  key: STRING_RULE,
  value: STRING_OR_NULL_RULE,
  expect: STRING_RULE,
  version: STRING_RULE,
  ttlMs: NON_NEGATIVE_RULE,
  keepExpiry: BOOLEAN_RULE,
  by: INTEGER_RULE,
  min: INTEGER_RULE,
  max: INTEGER_RULE,
};

const RECEIPT_FIELDS: { readonly [F in keyof Required<HistoryReceipt>]: FieldRule } = {
  guarantee: [(value) => GUARANTEES.includes(value as Guarantee), `one of ${GUARANTEES.join(', ')}`],
  local: OBJECT_RULE,
  operation: STRING_RULE,
  level: STRING_RULE,
  policy: STRING_RULE,
  acks: NON_NEGATIVE_RULE,
  required: NON_NEGATIVE_RULE,
  replicas: STRING_ARRAY_RULE,
  missing: STRING_ARRAY_RULE,
  hinted: NON_NEGATIVE_RULE,
  degraded: BOOLEAN_RULE,
  durableCopies: NON_NEGATIVE_RULE,
  rounds: NON_NEGATIVE_RULE,
  coordinator: STRING_RULE,
  replayed: BOOLEAN_RULE,
  superseded: BOOLEAN_RULE,
  afterLatencyWrite: BOOLEAN_RULE,
  mayDiverge: BOOLEAN_RULE,
  version: STRING_RULE,
  serverMs: NON_NEGATIVE_RULE,
};

/**
 * Parses an NDJSON history from a string or an iterable of lines.
 *
 * @throws INVALID_ARGUMENT with the number of the first malformed line.
 */
export function parseHistory(text: string | Iterable<string>): HistoryEvent[] {
  const events: HistoryEvent[] = [];
  let number = 0;
  for (const line of linesIn(text)) {
    number += 1;
    const event = parseHistoryLine(line, number);
    if (event !== undefined) events.push(event);
  }
  return events;
}

/** Parses one line of a history. Returns undefined if it is blank, and throws INVALID_ARGUMENT if it is malformed. */
export function parseHistoryLine(line: string, number: number): HistoryEvent | undefined {
  const text = line.trim();
  if (text === '') return undefined;
  const event = parseLine(text);
  if (typeof event === 'string') throw invalidArgument(`line ${number} of the history: ${event}`);
  return event;
}

/** Returns the lines of the input. Iterables are accepted because a string is limited to 512 MiB. */
export function linesIn(text: string | Iterable<string>): Iterable<string> {
  return typeof text === 'string' ? text.split('\n') : text;
}

/** Serializes events as NDJSON, the format that {@link parseHistory} and `fulcrum check` read. */
export function serializeHistory(events: Iterable<HistoryEvent>): string {
  let text = '';
  for (const event of events) text += `${JSON.stringify(event)}\n`;
  return text;
}

const NESTING_MAX = 32;

/** Checks the depth before parsing, because deeply nested JSON takes far more memory than its text. */
function isNestedTooDeeply(json: string): boolean {
  let depth = 0;
  let isInString = false;
  for (let at = 0; at < json.length && depth <= NESTING_MAX; at += 1) {
    const character = json[at];
    if (character === '"') isInString = !isInString;
    else if (isInString) at += character === '\\' ? 1 : 0;
    else if (character === '{' || character === '[') depth += 1;
    else if (character === '}' || character === ']') depth -= 1;
  }
  return depth > NESTING_MAX;
}

function parseLine(line: string): HistoryEvent | string {
  if (isNestedTooDeeply(line)) return `the event is nested more than ${NESTING_MAX} levels deep`;
  let event: unknown;
  try {
    event = JSON.parse(line);
  } catch (error) {
    return `not JSON: ${messageOf(error)}`;
  }
  if (typeof event !== 'object' || event === null || Array.isArray(event)) return 'each event must be a JSON object';
  return eventProblem(event as { [field: string]: unknown }) ?? (event as HistoryEvent);
}

/** Validates an event. Returns the first problem, or undefined. */
function eventProblem(event: { readonly [field: string]: unknown }): string | undefined {
  const missing = REQUIRED_EVENT_FIELDS.find((field) => event[field] === undefined);
  if (missing !== undefined) return `"${missing}" is missing`;
  const problem = fieldsProblem(event, EVENT_FIELDS, '') ?? itemsProblem(event) ?? incrementProblem(event);
  if (problem !== undefined) return problem;
  const { receipt } = event as { receipt?: { [field: string]: unknown } };
  if (receipt === undefined) return undefined;
  if (receipt['guarantee'] === undefined) return '"receipt.guarantee" is missing';
  return fieldsProblem(receipt, RECEIPT_FIELDS, 'receipt.');
}

function incrementProblem({ type, kind, by, min, max, value }: Partial<HistoryEvent>): string | undefined {
  if (by === undefined) return (min ?? max) === undefined ? undefined : '"min" and "max" need "by"';
  if (kind !== 'put') return 'only a put can have "by"';
  return type === 'invoke' && value !== undefined ? 'an increment has its "value" on the "ok" event' : undefined;
}

function itemsProblem({ type, kind, items }: Partial<HistoryEvent>): string | undefined {
  const isResult = kind === 'snapshot' && type === 'ok';
  if (items === undefined)
    return isResult || (kind === 'commit' && type === 'invoke') ? '"items" is missing' : undefined;
  if (kind !== 'commit' && kind !== 'snapshot') return 'only a commit or a snapshot can have "items"';
  const required: readonly (keyof HistoryItem)[] = isResult ? ['key', 'value'] : ['key'];
  for (const [at, item] of items.entries()) {
    const missing = required.find((field) => item[field] === undefined);
    if (missing !== undefined) return `"items[${at}].${missing}" is missing`;
    const problem =
      fieldsProblem({ ...item }, ITEM_FIELDS, `items[${at}].`) ??
      incrementProblem({ ...item, type: type!, kind: kind === 'commit' ? 'put' : kind });
    if (problem !== undefined) return problem;
  }
  return new Set(items.map(({ key }) => key)).size < items.length ? '"items" lists a key twice' : undefined;
}

function fieldsProblem(
  holder: { readonly [field: string]: unknown },
  fields: { readonly [field: string]: FieldRule },
  prefix: string,
): string | undefined {
  for (const [name, value] of Object.entries(holder)) {
    if (value === undefined) continue;
    const field = Object.hasOwn(fields, name) ? fields[name] : undefined;
    if (field === undefined) return `unknown field "${prefix}${name}"`;
    if (!field[0](value)) return `"${prefix}${name}" must be ${field[1]}`;
  }
  return undefined;
}
