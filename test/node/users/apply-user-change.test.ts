import test from 'ava';
import type { Users } from '../../../src/core/access/permissions.js';
import { applyUserChange } from '../../../src/node/users/apply-user-change.js';

test('adding a user again advises a rotation', (t) => {
  const add = { action: 'add', name: 'ada', grants: { read: [''], write: [], admin: [] } } as const;
  const users = applyUserChange(undefined, add, 'first') as Users;
  t.regex(applyUserChange(users, add, 'second') as string, /already exists: "fulcrum user rotate ada"/);
});
