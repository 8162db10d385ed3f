/**
 * Ties an operation that has an idempotency key to the user who sent it (docs/protocol.md rule 20e).
 *
 * The user replaces the client's name in the operation id. Deduplication ignores that name, and nodes of every release
 * forward it and store it in the idempotency record. **The form of the name is therefore a stored format.**
 */
import { hashText } from '../util/hash.js';
import { NODE_NAME_LENGTH_MAX, type Ballot } from '../register/ballot.js';
import type { Request } from '../requests/request.js';

const USER_PREFIX = '<user ';
/** How much of a long user name fits beside its hash. */
const SHORTENED_LENGTH = 32;

interface Sender {
  readonly name: string;
  readonly isUnverified?: boolean;
}

/** Returns the request unchanged unless it has an idempotency key and an authenticated sender. */
export function attributeToUser(request: Request, sender: Sender | undefined): Request {
  if (request.kind !== 'mutate' || request.idempotencyKey === null) return request;
  if (sender === undefined || sender.isUnverified === true) return request;
  const { operation } = request;
  return { ...request, operation: { ...operation, id: { ...operation.id, node: labelOf(sender.name) } } };
}

/** Whether both operation ids name a user, and the users differ. */
export function areOfDifferentUsers(a: Ballot, b: Ballot): boolean {
  return a.node !== b.node && a.node.startsWith(USER_PREFIX) && b.node.startsWith(USER_PREFIX);
}

/** Whether two ids are those of one operation. Its attempts may differ in whether they name the user. */
export function isSameOperation(a: Ballot, b: Ballot): boolean {
  return a.time === b.time && a.incarnation === b.incarnation;
}

function labelOf(user: string): string {
  const label = `${USER_PREFIX}${user}>`;
  if (label.length <= NODE_NAME_LENGTH_MAX) return label;
  return `${USER_PREFIX}${user.slice(0, SHORTENED_LENGTH)} ${hashText(user, 1) >>> 0} ${hashText(user, 2) >>> 0}>`;
}
