/** Errors for authentication, authorization and user management. */
import { definiteError, explain, type ErrorDetails } from '../../core/errors.js';
import { hasPermission, RIGHTS, type Grants, type Right } from '../../core/access/permissions.js';
import { starting } from '../../core/requests/refusals.js';

/** An unknown name and a wrong token produce the same error, so it does not reveal which users exist. */
export function unknownUser(name: string, hasToken: boolean): ErrorDetails {
  const who =
    name === '' ? 'this cluster requires authentication, and no user was identified' : `no user ${name} is known`;
  const what = hasToken ? `${who} by the supplied token` : who;
  return definiteError(
    'UNAUTHENTICATED',
    explain(
      what,
      'Nothing was done',
      "Use the token that `fulcrum url` or `fulcrum user add` printed, or a certificate with the user's name.",
    ),
    false,
  );
}

/**
 * Returns a PERMISSION_DENIED error, or undefined if access is allowed. `since` describes how long the user list has
 * gone without confirmation from a majority.
 */
export function permissionError(
  grants: Grants,
  name: string,
  right: Right,
  key: string,
  since: string | undefined,
): ErrorDetails | undefined {
  if (hasPermission(grants, right, key)) return undefined;
  const prefix = key.slice(0, key.lastIndexOf('/') + 1);
  const has = RIGHTS.flatMap((one) => grants[one].map((on) => `${one} on ${describePrefix(on)}`)).join(', ');
  const isOld =
    since === undefined ? '' : ` This node cannot reach a majority, so its user list has been unconfirmed ${since}.`;
  return definiteError(
    'PERMISSION_DENIED',
    explain(
      `user ${name} has no ${right} permission on ${describePrefix(prefix)} (it has ${has || 'none'})`,
      `Nothing was done.${isOld}`,
    ),
    false,
  );
}

/** @param missing - the nodes for lack of which the user list could not be read */
export function usersNotLoaded(missing?: readonly string[]): ErrorDetails {
  return starting('it does not know yet whether the cluster has users', missing).error;
}

function describePrefix(prefix: string): string {
  return prefix === '' ? 'every key' : JSON.stringify(prefix);
}

export function invalidUserChange(why: string): ErrorDetails {
  return definiteError('INVALID_ARGUMENT', explain(why, 'Nothing was changed.'), false);
}

export function userListUnavailable(): ErrorDetails {
  return definiteError(
    'UNAVAILABLE',
    explain('The user list needs a majority of its replicas, which cannot be reached', 'Nothing was changed.'),
    true,
  );
}
