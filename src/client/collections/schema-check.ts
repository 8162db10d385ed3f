/** Validates a collection's values against its schema on reads and writes. */
import { FulcrumError, messageOf, type ValueIssue } from '../../core/errors.js';
import { deepCopy } from '../calls/copy-arguments.js';
import { refuse } from '../calls/settings.js';
import { isSameValue } from './same-value.js';
import { andThen, type MaybePromise } from './maybe-promise.js';
import { isStandardSchema, type SchemaIssue, type SchemaResult, type StandardSchema } from './standard-schema.js';

export interface CheckedValue<Output> {
  /** The value to store. */
  readonly stored: unknown;
  /** The schema's output, which is the value that readers will receive. */
  readonly value: Output;
}

/** The maximum number of issues quoted in an error message. `error.issues` has all of them. */
const ISSUES_IN_MESSAGE = 3;

export class SchemaCheck<Output> {
  readonly #schema: StandardSchema<unknown, Output> | undefined;
  /** Whether the schema has returned a promise. Standard Schema has no way to ask in advance. */
  #isAsync = false;

  /** Without a schema, every value is valid. Throws INVALID_ARGUMENT if `schema` is not a Standard Schema. */
  constructor(schema: StandardSchema<unknown, Output> | undefined) {
    if (schema !== undefined && !isStandardSchema(schema)) {
      refuse('the schema of a collection must be a Standard Schema, such as one from zod 3.24, valibot 1 or arktype 2');
    }
    this.#schema = schema;
  }

  /** Validates a stored value. `key` includes the prefix. Fails with INVALID_ARGUMENT, which includes the version. */
  read(key: string, stored: unknown, version: string | undefined): MaybePromise<Output> {
    if (this.#schema === undefined) return stored as Output;
    return andThen(validateWithSchema(this.#schema, stored), (result) =>
      result.issues === undefined ? result.value : throwInvalidStoredValue(key, result.issues, version),
    );
  }

  /**
   * Validates a value before a write. The schema's output (defaults added, unknown fields removed) is stored if
   * validating it again leaves it unchanged. Otherwise, for example if the schema turns a string into a Date, the input
   * is stored and every read transforms it. Readers receive the schema's output in both cases.
   */
  written(key: string, given: unknown): MaybePromise<CheckedValue<Output>> {
    if (!this.#isAsync) {
      const result = this.#validateForWrite(key, given);
      if (!(result instanceof Promise)) return result;
      // The schema turned out to be asynchronous. Discard this result and validate a copy, which the caller cannot
      // modify.
      result.catch(() => undefined);
      this.#isAsync = true;
    }
    return this.#validateForWrite(key, deepCopy(given));
  }

  #validateForWrite(key: string, given: unknown): MaybePromise<CheckedValue<Output>> {
    const schema = this.#schema;
    if (schema === undefined) return { stored: given, value: given as Output };
    return andThen(validateWithSchema(schema, given), (result) => {
      if (result.issues !== undefined) return throwInvalidNewValue(key, result.issues);
      const { value } = result;
      if (isSameValue(value, given)) return { stored: value, value };
      return andThen(validateWithSchema(schema, value), (again) => {
        const isSettled = again.issues === undefined && isSameValue(again.value, value);
        return { stored: isSettled ? value : given, value };
      });
    });
  }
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

function throwInvalidNewValue(key: string, found: readonly SchemaIssue[]): never {
  const issues = found.map(issueOf);
  const message = `the value for ${JSON.stringify(key)} does not fit the schema: ${formatIssues(issues)}. Nothing was sent`;
  throw new FulcrumError({ code: 'INVALID_ARGUMENT', message, definite: true, retryable: false, issues });
}

function throwInvalidStoredValue(key: string, found: readonly SchemaIssue[], version: string | undefined): never {
  const issues = found.map(issueOf);
  const message =
    `the value stored under ${JSON.stringify(key)} does not fit the schema: ${formatIssues(issues)}. It is unchanged; to fix it, ` +
    `compareAndSet a valid value with expect: ${JSON.stringify(version)} (currentVersion of this error)`;
  const details = { code: 'INVALID_ARGUMENT', message, definite: true, retryable: false } as const;
  throw new FulcrumError({ ...details, issues, currentVersion: version });
}

function issueOf({ message, path = [] }: SchemaIssue): ValueIssue {
  return { message, path: path.map((part) => (typeof part === 'object' ? part.key : part)) };
}

function formatIssues(issues: readonly ValueIssue[]): string {
  const descriptions = issues.slice(0, ISSUES_IN_MESSAGE).map(({ message, path }) => {
    const place = path.map(String).join('.');
    return place === '' ? message : `${place}: ${message}`;
  });
  const others = issues.length - descriptions.length;
  return descriptions.join('; ') + (others > 0 ? `; and ${others} more` : '');
}
