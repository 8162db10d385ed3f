/** The errors of a collection's schema checks. */
import { FulcrumError, type ValueIssue } from '../../core/errors.js';
import type { SchemaIssue } from './standard-schema.js';
import type { Path } from './value-diff.js';

/** The maximum number of issues quoted in an error message. `error.issues` has all of them. */
const ISSUES_IN_MESSAGE = 3;

export function throwInvalidNewValue(key: string, found: readonly SchemaIssue[]): never {
  const issues = issuesOf(found);
  const message = `the value for ${JSON.stringify(key)} does not fit the schema: ${formatIssues(issues)}. Nothing was sent`;
  throw new FulcrumError({ code: 'INVALID_ARGUMENT', message, definite: true, retryable: false, key, issues });
}

export function throwInvalidStoredValue(
  key: string,
  found: readonly SchemaIssue[],
  version: string | undefined,
): never {
  const issues = issuesOf(found);
  const message =
    `the value stored under ${JSON.stringify(key)} does not fit the schema: ${formatIssues(issues)}. It is unchanged; to fix it, ` +
    `compareAndSet a valid value with expect: ${JSON.stringify(version)} (currentVersion of this error)`;
  const details = { code: 'INVALID_ARGUMENT', message, definite: true, retryable: false } as const;
  throw new FulcrumError({ ...details, key, issues, currentVersion: version });
}

export function issuesOf(issues: readonly SchemaIssue[]): ValueIssue[] {
  return Array.from(issues, ({ message, path = [] }) => ({
    message,
    path: [...path].map((part) => (typeof part === 'object' ? part.key : part)),
  }));
}

export function formatIssues(issues: readonly ValueIssue[]): string {
  const descriptions = issues.slice(0, ISSUES_IN_MESSAGE).map(({ message, path }) => {
    const place = path.map(String).join('.');
    return place === '' ? message : `${place}: ${message}`;
  });
  const others = issues.length - descriptions.length;
  return descriptions.join('; ') + (others > 0 ? `; and ${others} more` : '');
}

export function nameOf(path: Path): string {
  return path.length === 0 ? 'the value' : `the field ${JSON.stringify(path.map(String).join('.'))}`;
}

export function refuseForSchema(key: string, problem: string): never {
  const message = `the value for ${JSON.stringify(key)} cannot be stored with this schema: ${problem}. Nothing was sent`;
  throw new FulcrumError({ code: 'INVALID_ARGUMENT', message, definite: true, retryable: false, key });
}
