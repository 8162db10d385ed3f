/** Thrown when a run violates an invariant. */
export class Violation extends Error {
  /** @param invariant - a short name that is the same in every run, so that the shrinker can compare failures */
  constructor(
    readonly invariant: string,
    message: string,
  ) {
    super(message);
  }
}

/** Formats an unexpected exception for the failure report. */
export function describeError(error: unknown): string {
  return error instanceof Error ? (error.stack ?? error.message) : String(error);
}
