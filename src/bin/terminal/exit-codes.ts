import { FulcrumError } from '../../core/errors.js';

/** Exit codes of the `fulcrum` command. */
export const EXIT = {
  done: 0,
  notFound: 1,
  usage: 2,
  failed: 3,
  outcomeUnknown: 4,
} as const;

export type ExitCode = (typeof EXIT)[keyof typeof EXIT];

export const EXIT_CODES_HELP = `
Exit codes:
  0  success
  1  not found, or the condition was not met
  2  usage error or invalid input
  3  definite failure: the failed request was not applied
  4  outcome unknown: the change may have been applied, or may still be`;

export function exitCodeOf(error: unknown): ExitCode {
  if (!(error instanceof FulcrumError)) return EXIT.failed;
  switch (error.code) {
    case 'INVALID_ARGUMENT':
      return EXIT.usage;
    case 'NOT_FOUND':
    case 'CONDITION_FAILED':
      return EXIT.notFound;
    default:
      return error.definite ? EXIT.failed : EXIT.outcomeUnknown;
  }
}
