/** Validates a collection's values against its schema on reads and writes. */
import { messageOf } from '../../core/errors.js';
import type { ValueCodec } from '../../ports/value-codec.js';
import { deepCopy } from '../calls/copy-arguments.js';
import { refuse } from '../calls/settings.js';
import { andThen, type MaybePromise } from './maybe-promise.js';
import { throwInvalidStoredValue } from './schema-errors.js';
import { SchemaWriter, type CheckedValue, type EarlierRead } from './schema-writer.js';
import { isStandardSchema, type SchemaResult, type StandardSchema } from './standard-schema.js';
import type { SchemaRuns } from './stored-form.js';
import { isObject, ValueDiff } from './value-diff.js';

export class SchemaCheck<Output> {
  readonly #schema: StandardSchema<unknown, Output> | undefined;
  readonly #writer: SchemaWriter;
  /** The stored form of each object that a read returned, because the caller may write that object back. */
  readonly #storedForms = new WeakMap<object, unknown>();
  /** Whether the schema has returned a promise. Standard Schema has no way to ask in advance. */
  #isAsync = false;

  /** Without a schema, every value is valid. Throws INVALID_ARGUMENT if `schema` is not a Standard Schema. */
  constructor(schema: StandardSchema<unknown, Output> | undefined, codec: ValueCodec) {
    if (schema !== undefined && !isStandardSchema(schema)) {
      refuse('the schema of a collection must be a Standard Schema, such as one from zod 3.24, valibot 1 or arktype 2');
    }
    this.#schema = schema;
    this.#writer = new SchemaWriter(new ValueDiff(codec));
  }

  /** Validates a stored value. `key` includes the prefix. Fails with INVALID_ARGUMENT, which includes the version. */
  read(key: string, stored: unknown, version: string | undefined): MaybePromise<Output> {
    if (this.#schema === undefined) return stored as Output;
    return andThen(validateWithSchema(this.#schema, stored), (result) => {
      if (result.issues !== undefined) return throwInvalidStoredValue(key, result.issues, version);
      if (isObject(result.value)) this.#storedForms.set(result.value, stored);
      return result.value;
    });
  }

  /** Returns the value that readers get for a stored value, or undefined if it is invalid. */
  async outputOf(stored: unknown): Promise<unknown> {
    const result = this.#schema && (await validateWithSchema(this.#schema, stored));
    return result?.issues === undefined ? result?.value : undefined;
  }

  /**
   * Validates a value before a write, and returns the form to store. `previous` is the stored value that the caller read
   * and now changes. Without it, the write replaces the whole value.
   */
  written(key: string, given: unknown, previous?: unknown): MaybePromise<CheckedValue<Output>> {
    const schema = this.#schema;
    if (schema === undefined) return { stored: given, value: given as Output };
    const isUpdate = previous !== undefined;
    const stored = isUpdate || !isObject(given) ? previous : this.#storedForms.get(given);
    const read: EarlierRead | undefined = stored === undefined ? undefined : { stored, isUpdate };
    if (!this.#isAsync) {
      const runs = this.#writer.prepare<Output>(key, given, read);
      const result = runToEnd(schema, runs, runs.next(), true);
      if (result !== undefined) return result;
      this.#isAsync = true;
    }
    // Validate copies, which the caller cannot modify during the wait.
    const runs = this.#writer.prepare<Output>(key, deepCopy(given), deepCopy(read));
    return runToEnd(schema, runs, runs.next(), false) as MaybePromise<CheckedValue<Output>>;
  }
}

/** Answers each value that `runs` yields with its validation. With `isSyncOnly`, gives up at the first promise. */
function runToEnd<T>(
  schema: StandardSchema,
  runs: SchemaRuns<T>,
  first: IteratorResult<unknown, T>,
  isSyncOnly: boolean,
): MaybePromise<T> | undefined {
  let step = first;
  while (step.done !== true) {
    const result = validateWithSchema(schema, step.value);
    if (result instanceof Promise) {
      if (isSyncOnly) return void result.catch(() => undefined);
      return result.then((settled) => runToEnd(schema, runs, runs.next(settled), false) as MaybePromise<T>);
    }
    step = runs.next(result);
  }
  return step.value;
}

function validateWithSchema<Output>(
  schema: StandardSchema<unknown, Output>,
  value: unknown,
): MaybePromise<SchemaResult<Output>> {
  const failed = (cause: unknown): never =>
    refuse(`the schema itself failed while it checked a value: ${messageOf(cause)}`, cause);
  try {
    const result = schema['~standard'].validate(value);
    // Wrap the schema's promise, which may come from another VM context, so that `instanceof Promise` recognizes it.
    return 'then' in result ? Promise.resolve(result).catch(failed) : result;
  } catch (cause) {
    return failed(cause);
  }
}
