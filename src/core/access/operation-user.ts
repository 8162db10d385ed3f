/**
 * Ties an operation that has an idempotency key to the user who sent it (docs/protocol.md rule 20e).
 *
 * The user replaces the client's name in the operation id. Deduplication ignores that name, and nodes of every release
 * forward it and store it in the idempotency record. **The form of the name is therefore a stored format.**
 */
import { definiteError, explain, type ErrorDetails } from '../errors.js';
import { hashText } from '../util/hash.js';
import { NODE_NAME_LENGTH_MAX, type Ballot } from '../register/ballot.js';
import { isOutcomeLookup, type Mutation } from '../register/operation.js';
import type { ErrorReply, Request } from '../requests/request.js';
import { ROOT } from './permissions.js';

const USER_PREFIX = '<user ';
/** How much of a long user name fits beside its hash. */
const SHORTENED_LENGTH = 32;

/**
 * Refuses a write or a look-up whose idempotency key belongs to another user. **Leave the message unchanged**: the code
 * has other causes too, so gateways recognize this one by its text.
 */
export const OTHER_USER_REPLY: ErrorReply = {
  kind: 'error',
  error: definiteError(
    'OP_MISMATCH',
    explain('this operation id belongs to another user', 'Nothing was changed', 'use another id'),
    false,
  ),
};

export function isOtherUserError({ code, message }: Pick<ErrorDetails, 'code' | 'message'>): boolean {
  return code === 'OP_MISMATCH' && message.includes(OTHER_USER_REPLY.error.message);
}

interface Sender {
  readonly name: string;
  readonly isUnverified?: boolean;
}

/**
 * Returns the request unchanged unless it has an idempotency key and an authenticated sender. A look-up by `root` names
 * no user, so it matches every user's record, and a record that it creates belongs to no user.
 */
export function attributeToUser(request: Request, sender: Sender | undefined): Request {
  if (request.kind !== 'mutate' || request.idempotencyKey === null) return request;
  if (sender === undefined || sender.isUnverified === true) return request;
  const { operation } = request;
  const node = sender.name === ROOT && isLookup(operation.mutation) ? ROOT : labelOf(sender.name);
  return { ...request, operation: { ...operation, id: { ...operation.id, node } } };
}

/** Whether both operation ids name a user, and the users differ. */
export function areOfDifferentUsers(a: Ballot, b: Ballot): boolean {
  return a.node !== b.node && a.node.startsWith(USER_PREFIX) && b.node.startsWith(USER_PREFIX);
}

/** Whether two ids are those of one operation. Its attempts may differ in whether they name the user. */
export function isSameOperation(a: Ballot, b: Ballot): boolean {
  return a.time === b.time && a.incarnation === b.incarnation;
}

function isLookup(mutation: Mutation): boolean {
  return mutation.kind === 'transaction' ? mutation.action === 'resolve' : isOutcomeLookup(mutation);
}

function labelOf(user: string): string {
  const label = `${USER_PREFIX}${user}>`;
  if (label.length <= NODE_NAME_LENGTH_MAX) return label;
  return `${USER_PREFIX}${user.slice(0, SHORTENED_LENGTH)} ${hashText(user, 1) >>> 0} ${hashText(user, 2) >>> 0}>`;
}
