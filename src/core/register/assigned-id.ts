/**
 * Lets the coordinator choose a write's operation id (docs/protocol.md rule 25d). On a hot key, an id that is created
 * anywhere else can fall below the window's floor before it arrives.
 */
import type { Operation } from './operation.js';

/** A key that has refused a write as TOO_OLD also refuses this time, so older nodes do not apply a placeholder. */
const PLACEHOLDER_TIME = 1;
const UNASSIGNED = 'ffffffffffffffff';
const UNTRACEABLE = 'fffffffffffffffe';

interface Attempts {
  /** The operation to send first, and only once. */
  readonly first: Operation;
  /** The operation for retries, hedges and look-ups. */
  readonly later: Operation;
}

/**
 * Returns what to send for a write without an idempotency key that TOO_OLD has restarted `restarts` times. Every second
 * restart asks for an assigned id. The others keep their own, because older nodes assign none.
 */
export function attemptsAfter(restarts: number, operation: Operation): Attempts {
  if (restarts === 0 || restarts % 2 === 1 || operation.form === 'lww') return { first: operation, later: operation };
  return { first: withPlaceholder(operation, UNASSIGNED), later: withPlaceholder(operation, UNTRACEABLE) };
}

/** Whether the operation asks its coordinator for an id. Each delivery of such an operation applies it. */
export function hasUnassignedId({ id }: Operation): boolean {
  return id.time === PLACEHOLDER_TIME && id.incarnation === UNASSIGNED;
}

/** Whether the operation must be refused unless it is given another id. */
export function hasPlaceholderId({ id }: Operation): boolean {
  return id.time === PLACEHOLDER_TIME && (id.incarnation === UNASSIGNED || id.incarnation === UNTRACEABLE);
}

function withPlaceholder(operation: Operation, incarnation: string): Operation {
  return { ...operation, form: 'consensus', id: { ...operation.id, time: PLACEHOLDER_TIME, incarnation } };
}
