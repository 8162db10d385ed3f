/**
 * Lets the coordinator choose a write's operation id (docs/protocol.md rule 25d). On a hot key, an id that is created
 * anywhere else can fall below the window's floor before it arrives.
 */
import { isTentative, isTransactional, type Operation } from './operation.js';

/** The timestamp of a placeholder operation id, which no real id has. */
const PLACEHOLDER_TIME = 1;
const UNASSIGNED_ID_MARKER = 'ffffffffffffffff';
const UNTRACEABLE_ID_MARKER = 'fffffffffffffffe';

interface AttemptOperations {
  /** The operation to send first, and only once. */
  readonly first: Operation;
  /** The operation for retries, hedges and look-ups. */
  readonly later: Operation;
}

/**
 * Returns the operations to send for a write without an idempotency key that has been restarted `restarts` times after
 * TOO_OLD errors. Every second restart asks the coordinator to assign the operation id. The other restarts keep the
 * sender's id, because only then can a retry find the outcome.
 */
export function operationsAfterRestarts(restarts: number, operation: Operation): AttemptOperations {
  const { form, mutation } = operation;
  const isAssignable = form !== 'lww' && !isTransactional(mutation) && !isTentative(mutation);
  if (restarts === 0 || restarts % 2 === 1 || !isAssignable) return { first: operation, later: operation };
  return {
    first: withPlaceholder(operation, UNASSIGNED_ID_MARKER),
    later: withPlaceholder(operation, UNTRACEABLE_ID_MARKER),
  };
}

/** Whether the operation asks its coordinator for an id. Each delivery of such an operation applies it. */
export function hasUnassignedId({ id }: Operation): boolean {
  return id.time === PLACEHOLDER_TIME && id.incarnation === UNASSIGNED_ID_MARKER;
}

/** Whether the operation must be refused unless it is given another id. */
export function hasPlaceholderId({ id }: Operation): boolean {
  return (
    id.time === PLACEHOLDER_TIME &&
    (id.incarnation === UNASSIGNED_ID_MARKER || id.incarnation === UNTRACEABLE_ID_MARKER)
  );
}

function withPlaceholder(operation: Operation, incarnation: string): Operation {
  return { ...operation, form: 'consensus', id: { ...operation.id, time: PLACEHOLDER_TIME, incarnation } };
}
