/**
 * Gives each user their own `Idempotency-Key`s, although the cluster has one set of `opId`s for all users
 * (docs/protocol.md rule 20e).
 *
 * The header is the write's `opId`, as in every earlier gateway, so that those gateways and the SDK can repeat the
 * write. Only if another user has that `opId` does the write get one that is derived from the user's name. The
 * derivation is a stored format.
 */
import { markerKey } from '../../client/update/idempotent-update.js';
import { hasCode } from '../../client/update/update-errors.js';
import { isOtherUserError } from '../../core/access/operation-user.js';
import { FulcrumError, retryableRefusal } from '../../core/errors.js';
import { USER_SCOPED_PREFIX } from '../../core/idempotency/user-scoped-id.js';
import { keyProblem } from '../../core/limits/key-value-limits.js';
import { digestOf, type WriteDeps } from './conditional-write.js';

/** Runs `write` with the `opId` that stands for this user's `Idempotency-Key`. The user must be able to write `key`. */
export async function writeAsUser<T>(
  { client, user }: WriteDeps,
  key: string,
  idempotencyKey: string | undefined,
  write: (opId: string | undefined) => Promise<T>,
): Promise<T> {
  if (user === undefined || idempotencyKey === undefined || keyProblem(markerKey(key)) !== undefined)
    return write(idempotencyKey);
  const scoped = USER_SCOPED_PREFIX + digestOf([user, idempotencyKey]);
  // The other user's record may have expired since the first request. A repeat must then not use the free `opId`.
  if (await isInUse(client, key, scoped)) return write(scoped);
  try {
    return await write(idempotencyKey);
  } catch (error) {
    if (error instanceof FulcrumError && isOtherUserError(error)) return write(scoped);
    throw error;
  }
}

/** No write targets the marker key, so a look-up on it conflicts with every write that has used the `opId`. */
async function isInUse(client: WriteDeps['client'], key: string, opId: string): Promise<boolean> {
  const marker = markerKey(key);
  let reason: string | undefined;
  try {
    const resolution = await client.resolve(marker, opId);
    if (resolution.outcome !== 'unknown') return resolution.outcome === 'applied';
    reason = resolution.reason;
  } catch (error) {
    if (hasCode(error, 'OP_MISMATCH')) return true;
    if (!(error instanceof FulcrumError)) throw error;
    const message = error.message.replaceAll(JSON.stringify(marker), JSON.stringify(key));
    if (error.definite) throw new FulcrumError({ ...error.toJSON(), message, key }, { cause: error });
    reason = message;
  }
  const cause = `The Idempotency-Key could not be looked up (${reason}).`;
  throw retryableRefusal('UNAVAILABLE', `${cause} This request changed nothing. Repeat it with the same key.`);
}
