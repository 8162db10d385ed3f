/** Errors for authentication, authorization and user management. */
import type { ErrorDetails } from '../../core/errors.js';
import { may, RIGHTS, type Grants, type Right } from '../../core/rights.js';

function definite(code: ErrorDetails['code'], message: string, retryable = false): ErrorDetails {
  return { code, message, definite: true, retryable };
}

/** An unknown name and a wrong token produce the same error, so it does not reveal which users exist. */
export function unknownUser(name: string, hasToken: boolean): ErrorDetails {
  const who =
    name === '' ? 'this cluster has users, and the caller does not say who it is' : `no user ${name} is known`;
  const what = hasToken ? `${who} by the token that was shown` : who;
  return definite(
    'UNAUTHENTICATED',
    `${what}. Nothing was done. Give the token that \`fulcrum user add\` has printed, or a certificate with the user's name.`,
  );
}

/**
 * Returns a PERMISSION_DENIED error, or undefined if access is allowed. `since` describes how long the user list has
 * gone without confirmation from a majority.
 */
export function missingRight(
  grants: Grants,
  name: string,
  right: Right,
  key: string,
  since: string | undefined,
): ErrorDetails | undefined {
  if (may(grants, right, key)) return undefined;
  const prefix = key.slice(0, key.lastIndexOf('/') + 1);
  const has = RIGHTS.flatMap((one) => grants[one].map((on) => `${one} on ${quoted(on)}`)).join(', ');
  const isOld = since === undefined ? '' : ` This node reaches no majority and goes by what it has known ${since}.`;
  return definite(
    'PERMISSION_DENIED',
    `user ${name} has no right to ${right} on ${quoted(prefix)} (it has ${has || 'none'}). Nothing was done.${isOld}`,
  );
}

export function notKnownYet(): ErrorDetails {
  const message =
    'This node has just been started and does not know yet whether the cluster has users. Nothing was done.';
  return definite('UNAVAILABLE', message, true);
}

function quoted(prefix: string): string {
  return prefix === '' ? 'every key' : JSON.stringify(prefix);
}

export function noChange(why: string): ErrorDetails {
  return definite('INVALID_ARGUMENT', `${why}. Nothing was changed.`);
}

export function undecided(): ErrorDetails {
  return definite('UNAVAILABLE', 'No majority can be reached that decides on users. Nothing was changed.', true);
}
