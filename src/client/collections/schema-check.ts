/** A schema between a collection and its store. */
import { FulcrumError, messageOf, type ValueIssue } from '../../core/errors.js';
import { snapshot } from '../calls/capture.js';
import { refuse } from '../calls/settings.js';
import { isSameValue } from './same-value.js';
import { andThen, type MaybePromise } from './maybe-promise.js';
import { isStandardSchema, type SchemaIssue, type SchemaResult, type StandardSchema } from './standard-schema.js';

export interface CheckedValue<Output> {
  /** What goes into the store. */
  readonly stored: unknown;
  /** What a reader will get of it. */
  readonly value: Output;
}

/** Issues that a message repeats; `issues` has them all. */
const ISSUES_TOLD = 3;

export class SchemaCheck<Output> {
  readonly #schema: StandardSchema<unknown, Output> | undefined;
  /** Whether the schema has returned a promise. Standard Schema has no way to ask in advance. */
  #isAsync = false;

  /** Everything fits where there is no schema. Throws INVALID_ARGUMENT for what is none. */
  constructor(schema: StandardSchema<unknown, Output> | undefined) {
    if (schema !== undefined && !isStandardSchema(schema)) {
      refuse('the schema of a collection must be a Standard Schema, as zod 3.24, valibot 1 and arktype 2 make them');
    }
    this.#schema = schema;
  }

  /** `key` as the store knows it. Throws, or rejects with, INVALID_ARGUMENT, which names the version. */
  read(key: string, stored: unknown, version: string | undefined): MaybePromise<Output> {
    if (this.#schema === undefined) return stored as Output;
    return andThen(checked(this.#schema, stored), (result) =>
      result.issues === undefined ? result.value : unfitForReading(key, result.issues, version),
    );
  }

  /**
   * Stored is what the schema makes of a value, with defaults filled in and unknown fields gone, if the schema leaves that
   * as it is. Where it does not, because it turns text into a Date or the like, the value is stored as it was given, and
   * made into the other anew by each read. Either way a reader gets what the schema made of it now.
   */
  written(key: string, given: unknown): MaybePromise<CheckedValue<Output>> {
    if (!this.#isAsync) {
      const result = this.#written(key, given);
      if (!(result instanceof Promise)) return result;
      // The caller may change the value before this check ends, so a copy is checked instead.
      result.catch(() => undefined);
      this.#isAsync = true;
    }
    return this.#written(key, snapshot(given));
  }

  #written(key: string, given: unknown): MaybePromise<CheckedValue<Output>> {
    const schema = this.#schema;
    if (schema === undefined) return { stored: given, value: given as Output };
    return andThen(checked(schema, given), (result) => {
      if (result.issues !== undefined) return unfitForWriting(key, result.issues);
      const { value } = result;
      if (isSameValue(value, given)) return { stored: value, value };
      return andThen(checked(schema, value), (again) => {
        const isSettled = again.issues === undefined && isSameValue(again.value, value);
        return { stored: isSettled ? value : given, value };
      });
    });
  }
}

function checked<Output>(schema: StandardSchema<unknown, Output>, value: unknown): MaybePromise<SchemaResult<Output>> {
  const failed = (cause: unknown): never =>
    refuse(`the schema itself failed while it checked a value: ${messageOf(cause)}`, cause);
  try {
    const result = schema['~standard'].validate(value);
    // The promise may belong to another realm. Callers rely on getting a local one.
    return 'then' in result ? Promise.resolve(result).catch(failed) : result;
  } catch (cause) {
    return failed(cause);
  }
}

function unfitForWriting(key: string, found: readonly SchemaIssue[]): never {
  const issues = found.map(issueOf);
  const message = `the value for ${JSON.stringify(key)} does not fit the schema: ${inWords(issues)}. Nothing was sent`;
  throw new FulcrumError({ code: 'INVALID_ARGUMENT', message, definite: true, retryable: false, issues });
}

function unfitForReading(key: string, found: readonly SchemaIssue[], version: string | undefined): never {
  const issues = found.map(issueOf);
  const message =
    `what is stored under ${JSON.stringify(key)} does not fit the schema: ${inWords(issues)}. It is unchanged; to mend it, ` +
    `compareAndSet a value that fits, with expect: ${JSON.stringify(version)} (currentVersion of this error)`;
  const details = { code: 'INVALID_ARGUMENT', message, definite: true, retryable: false } as const;
  throw new FulcrumError({ ...details, issues, currentVersion: version });
}

function issueOf({ message, path = [] }: SchemaIssue): ValueIssue {
  return { message, path: path.map((part) => (typeof part === 'object' ? part.key : part)) };
}

function inWords(issues: readonly ValueIssue[]): string {
  const told = issues.slice(0, ISSUES_TOLD).map(({ message, path }) => {
    const place = path.map(String).join('.');
    return place === '' ? message : `${place}: ${message}`;
  });
  const others = issues.length - told.length;
  return told.join('; ') + (others > 0 ? `; and ${others} more` : '');
}
