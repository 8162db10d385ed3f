import test from 'ava';
import { areOfDifferentUsers, attributeToUser } from '../../src/core/access/operation-user.js';
import { isWellFormedBallot, type Ballot } from '../../src/core/register/ballot.js';
import type { MutateRequest } from '../../src/core/requests/request.js';
import { putOperation } from './register/operations.js';

const operation = putOperation(1, 'v');
const REQUEST: MutateRequest = {
  kind: 'mutate',
  key: 'k',
  level: null,
  operation,
  idempotencyKey: 'order',
  timeoutMs: 1,
};

function idOf(user: string | undefined, request = REQUEST): Ballot {
  return (attributeToUser(request, user === undefined ? undefined : { name: user }) as MutateRequest).operation.id;
}

test('user names of every length give valid operation ids that tell the users apart', (t) => {
  for (let length = 1; length <= 64; length += 1) {
    const [a, b] = ['a', 'b'].map((last) => last.padStart(length, 'x'));
    t.true(isWellFormedBallot(idOf(a)));
    t.true(areOfDifferentUsers(idOf(a), idOf(b)));
    t.false(areOfDifferentUsers(idOf(a), idOf(a)));
    t.false(areOfDifferentUsers(idOf(a), idOf(undefined)));
  }
});

test('the stored form of a user name does not change', (t) => {
  t.is(idOf('ada').node, '<user ada>');
  t.is(idOf('x'.repeat(64)).node, '<user xxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxx 3343857428 170317113>');
});

test('a client cannot choose the user of its operation', (t) => {
  const named = { ...REQUEST, operation: { ...operation, id: idOf('ada') } };
  t.deepEqual(idOf('bob', named), idOf('bob'));
});

test('a write without an idempotency key keeps its id, which may become its ballot', (t) => {
  t.is(idOf('ada', { ...REQUEST, idempotencyKey: null }), operation.id);
});
