/** Turns the value of a write into the form to store, or refuses a write that would lose or alter data. */
import { nameOf, refuseForSchema, throwInvalidNewValue } from './schema-errors.js';
import {
  findStoredForm,
  harmlessEdits,
  refuseUnstoredTime,
  restoreInput,
  type SchemaRuns,
  type StoredForm,
} from './stored-form.js';
import { UnchangedParts, type Base } from './unchanged-parts.js';
import {
  ABSENT,
  isSamePlainData,
  isWithinAny,
  tagOf,
  type Difference,
  type Edit,
  type ValueDiff,
} from './value-diff.js';

export interface CheckedValue<Output> {
  /** The value to store. */
  readonly stored: unknown;
  /** The schema's output, which is the value that readers will receive. */
  readonly value: Output;
}

/** The read from which the caller made the new value. */
export interface EarlierRead {
  readonly stored: unknown;
  /** Whether the write changes the value that was read, and so keeps the fields that the schema does not know. */
  readonly isUpdate: boolean;
}

/** Limits the waits for the clock, since the fields of a record can have any name. */
const CLOCK_CHECKED_FIELDS_MAX = 100;
/** Ends the wait if a test has stopped the clock. */
const CLOCK_READS_MAX = 100_000;

export class SchemaWriter {
  /** The added or converted fields that have had the same value at two different times. */
  readonly #clockCheckedFields = new Set<unknown>();

  constructor(private readonly diff: ValueDiff) {}

  *prepare<Output>(key: string, given: unknown, read: EarlierRead | undefined): SchemaRuns<CheckedValue<Output>> {
    const earlier = read && (yield read.stored);
    if (read !== undefined && earlier !== undefined && earlier.issues === undefined) {
      const base = { stored: read.stored, output: earlier.value };
      return (yield* this.#change(key, given, base, read.isUpdate)) as CheckedValue<Output>;
    }
    const result = yield given;
    if (result.issues !== undefined) throwInvalidNewValue(key, result.issues);
    const { stored } = yield* this.#storedForm(key, given, result.value);
    return { stored, value: result.value as Output };
  }

  *#change(key: string, given: unknown, base: Base, isUpdate: boolean): SchemaRuns<CheckedValue<unknown>> {
    const { diff } = this;
    const parts = new UnchangedParts(diff, base, given);
    const isChanged = isWithinAny(parts.changed);
    const { input, output, usesHidden } = yield* restoreInput(diff, key, given, parts, isChanged);
    const form = yield* this.#storedForm(key, input, output);
    const isAmbiguous = ({ path, value, changedTo }: Difference): boolean =>
      isChanged(path) && tagOf(value) === tagOf(changedTo);
    const ambiguous = form.reverted.find(isAmbiguous);
    if (ambiguous !== undefined) refuseAmbiguousChange(key, ambiguous);
    if (!isUpdate) return { stored: form.stored, value: output };

    // The schema may have sorted an array, so its output is compared again.
    const { converted, hidden, unmatched } = isSamePlainData(given, output)
      ? parts
      : new UnchangedParts(diff, base, output);
    if (unmatched.length > 0) refuseUnmatchedItems(key, unmatched[0]!);
    const edits = [...hidden, ...converted.filter(({ value }) => value !== ABSENT && value !== undefined)];
    const build = (chosen: readonly Edit[]): unknown => diff.edited(form.stored, chosen);
    const withAll = build(edits);
    const kept = isSamePlainData(withAll, form.stored) ? edits : yield* harmlessEdits(diff, edits, build, output);
    if (usesHidden || new Set(hidden).difference(new Set(kept)).size > 0)
      yield* this.#refuseIgnoredChange(key, input, output, diff.differences(input, output).filter(isAmbiguous));
    return { stored: kept === edits ? withAll : build(kept), value: output };
  }

  /** A schema that renames a field ignores a value given under the new name. */
  *#refuseIgnoredChange(key: string, input: unknown, output: unknown, altered: Difference[]): SchemaRuns<void> {
    if (altered.length === 0) return;
    const removals = altered.map(({ path }) => ({ path, value: ABSENT }));
    const without = yield this.diff.edited(input, removals);
    if (without.issues !== undefined || this.diff.differences(without.value, output).length > 0) return;
    refuseForSchema(key, `the schema computes ${nameOf(altered[0]!.path)}. Change the fields of its input instead`);
  }

  *#storedForm(key: string, input: unknown, output: unknown): SchemaRuns<StoredForm> {
    if (isSamePlainData(input, output)) return { stored: output, reverted: [] };
    const differences = this.diff.differences(input, output);
    const checked = this.#clockCheckedFields;
    const fields = differences.flatMap(({ path, changedTo }) =>
      changedTo === ABSENT ? [] : [path.findLast((part) => typeof part === 'string')],
    );
    const isNew = checked.size < CLOCK_CHECKED_FIELDS_MAX && fields.some((field) => !checked.has(field));
    if (isNew) waitForNextMillisecond();
    const form = yield* findStoredForm(this.diff, key, output, differences);
    refuseUnstoredTime(key, form.reverted);
    if (isNew) for (const field of fields.slice(0, CLOCK_CHECKED_FIELDS_MAX)) checked.add(field);
    return form;
  }
}

/** A schema that reads the clock gives the same output twice within one millisecond. */
function waitForNextMillisecond(): void {
  // oxlint-disable-next-line no-restricted-globals -- a schema reads the process's clock, not the client's
  const { now } = Date;
  const start = now();
  for (let reads = 0; reads < CLOCK_READS_MAX && now() === start;) reads += 1;
}

function refuseAmbiguousChange(key: string, { path }: Difference): never {
  refuseForSchema(
    key,
    `the schema converts ${nameOf(path)} to another value of the same type, so the new value could be meant as its ` +
      'input or as its output. Move that conversion out of the schema, or pass a whole new input to compareAndSet',
  );
}

function refuseUnmatchedItems(key: string, path: readonly unknown[]): never {
  refuseForSchema(
    key,
    `the items of ${nameOf(path)} have stored content that the schema omits, and the changed items cannot be matched ` +
      'with them. Let the schema keep unknown fields (as z.looseObject does), or give the items a unique `id`',
  );
}
