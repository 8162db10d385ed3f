import { NO_USERS, userProblem, USERS_MAX, type User, type Users } from '../../core/access/permissions.js';
import type { UserChange } from '../../ports/access.js';

/**
 * Applies a change to the user list. Returns the new list, undefined if the change disables authentication, or an error
 * message. `token` is the hash of the new token for `add` and `rotate`.
 */
export function applyUserChange(
  before: Users | undefined,
  change: UserChange,
  token: string,
): Users | undefined | string {
  const users = before ?? NO_USERS;
  if (change.action === 'open')
    return users.size === 0 ? undefined : `the cluster still has users (${users.size}): remove them first`;
  const { action, name } = change;
  const known = users.get(name);
  if (action !== 'add') {
    if (known === undefined) return `there is no user ${JSON.stringify(name)}`;
    const others = new Map([...users].filter(([other]) => other !== name));
    return action === 'remove' ? others : others.set(name, { ...known, token });
  }
  const { read, write, admin } = change.grants;
  const problem = userProblem(name, change.grants);
  if (problem !== undefined) return problem;
  if (known !== undefined)
    return `user ${name} already exists: "fulcrum user rotate ${name}" issues a new token, and other permissions need "user remove" first`;
  if (users.size >= USERS_MAX) return `the cluster already has the maximum of ${USERS_MAX} users`;
  const user: User = { name, read, write, admin, token };
  return new Map([...users, [name, user]]);
}
