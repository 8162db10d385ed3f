/**
 * The idempotency key under which the gateway writes for a user whose `Idempotency-Key` already belongs to another user
 * (docs/protocol.md rule 20e). Its prefix is a stored format.
 */

export const USER_SCOPED_PREFIX = 'gateway-user/';

/** Ends the marker key of an update or a probe, which is never written. */
const MARKER_SUFFIX = '\0';

/**
 * Whether a look-up only asks if a user-scoped idempotency key is in use. Unlike every other look-up, such a probe
 * leaves an unused key unused.
 */
export function isProbe(key: string, idempotencyKey: string): boolean {
  return idempotencyKey.startsWith(USER_SCOPED_PREFIX) && key.endsWith(MARKER_SUFFIX);
}
