import test from 'ava';
import type { Grants } from '../../../src/core/access/permissions.js';
import { isAddition, makeIncrement } from '../../../src/core/register/counter.js';
import { KEEP_EXPIRY, OUTCOME_LOOKUP, makeOperation, type Mutation } from '../../../src/core/register/operation.js';
import { TRANSACTION_ACTIONS, transactionOf } from '../../../src/core/register/transaction.js';
import { versionOf } from '../../../src/core/register/version.js';
import type { Reply, Request } from '../../../src/core/requests/request.js';
import { AuthorizedKv } from '../../../src/node/users/authorized-kv.js';
import { FakeKv, get } from '../../adapters/transport-harness.js';
import { RECEIPT } from '../../core/receipts.js';
import { createRegistry } from './user-registry-fixture.js';

const ID = { time: 1, node: 'c', incarnation: '0123456789abcdef', sub: 0 };
const VERSION = versionOf(ID, 0);
const KEY = 'a/1';
const VALUE = { value: new Uint8Array(1), encoding: 'bytes', ttlMs: 0 } as const;
const PUT: Mutation = { kind: 'put', ...VALUE, expect: null };
const EXPECTATIONS = [null, 'absent', VERSION] as const;
const IDEMPOTENCY_KEYS = [null, 'order 7'];
const RESERVATIONS = (['acquire', 'release', 'observe'] as const).map((action) => ({ client: 'c', action }));

const USERS = {
  reader: { read: ['a/'], write: [], admin: [] },
  writer: { read: ['b/'], write: ['a/'], admin: [] },
  both: { read: ['a/'], write: ['a/'], admin: [] },
  admin: { read: [], write: [], admin: ['a/'] },
  stranger: { read: ['b/'], write: ['b/'], admin: ['b/'] },
  removed: undefined,
} satisfies Record<string, Grants | undefined>;
type Name = keyof typeof USERS;

const READERS = ['reader', 'both', 'admin'];
const WRITERS = ['writer', 'both', 'admin'];
const BOTH = ['both', 'admin'];

const users = createRegistry();

function replyTo(name: Name, request: Request, inner = new FakeKv()): Reply {
  let reply: Reply | undefined;
  const caller = { client: '', connection: '', who: { name, grants: USERS[name] } };
  new AuthorizedKv(inner, users).execute(request, (given) => (reply = given), caller);
  return reply!;
}

/** Returns the users whose request reaches the store. */
function allowed(request: Request): string[] {
  return (Object.keys(USERS) as Name[]).filter((name) => {
    const inner = new FakeKv();
    const reply = replyTo(name, request, inner);
    return inner.asked.length > 0 || reply.kind !== 'error';
  });
}

function write(mutation: Mutation, idempotencyKey: string | null = null): Request {
  const operation = makeOperation(ID, 'consensus', mutation);
  return { kind: 'mutate', key: KEY, level: null, operation, idempotencyKey, timeoutMs: 5 };
}

test('a read needs read permission with any flags, and write permission too if it has a reservation', (t) => {
  const options = {
    reservation: [undefined, ...RESERVATIONS],
    level: [null, 'ONE', 'QUORUM', 'ALL'],
    allowStale: [false, true],
    known: [undefined, VERSION],
    after: [undefined, { accepted: ID, version: VERSION }],
    isRetry: [undefined, true],
  };
  const requests = Object.entries<unknown[]>(options).reduce(
    (some, [field, values]) => some.flatMap((request) => values.map((value) => ({ ...request, [field]: value }))),
    [get(KEY)],
  );
  for (const request of requests)
    t.deepEqual(allowed(request), request.reservation === undefined ? READERS : BOTH, JSON.stringify(request));
});

test('a write needs write permission with any flags, and an increment needs read permission too', (t) => {
  const conditional = EXPECTATIONS.flatMap((expect): Mutation[] => [
    { ...PUT, expect },
    { kind: 'delete', expect },
  ]);
  for (const mutation of [...conditional, OUTCOME_LOOKUP, makeIncrement(1)])
    for (const idempotencyKey of IDEMPOTENCY_KEYS)
      for (const reservation of [undefined, ...RESERVATIONS]) {
        const request = { ...write(mutation, idempotencyKey), reservation };
        t.deepEqual(allowed(request), mutation.kind === 'increment' ? BOTH : WRITERS, JSON.stringify(request));
      }
});

test('an item of a transaction needs write permission if it writes, and read permission if it is read or incremented', (t) => {
  for (const action of TRANSACTION_ACTIONS.filter((one) => one !== 'resolve'))
    for (const expect of EXPECTATIONS)
      for (const change of [null, VALUE, { ...VALUE, value: null }, { ...VALUE, ttlMs: KEEP_EXPIRY }, makeIncrement(1)])
        for (const idempotencyKey of IDEMPOTENCY_KEYS) {
          const request = write(transactionOf(action, [{ key: KEY, expect, write: change }]), idempotencyKey);
          const forCheck = idempotencyKey === null ? READERS : BOTH;
          const forWrite = action === 'snapshot' || isAddition(change) ? BOTH : WRITERS;
          t.deepEqual(allowed(request), change === null ? forCheck : forWrite, JSON.stringify(request));
        }
});

test('resolving a transaction needs write permission on some prefix', (t) => {
  for (const idempotencyKey of IDEMPOTENCY_KEYS)
    t.deepEqual(allowed(write(transactionOf('resolve', []), idempotencyKey)), [...WRITERS, 'stranger']);
});

test("a replayed increment's result reaches only users who may read the key", (t) => {
  const outcome = { version: VERSION, accepted: ID, existed: true, receipt: RECEIPT, serverMicros: 1 };
  const error = { code: 'CONDITION_FAILED', message: '', definite: true, retryable: false } as const;
  const replays = [
    { kind: 'mutated', ...outcome, counter: 42 },
    { kind: 'error', error, ...outcome, counter: 'below-min' },
  ] as const;
  for (const replay of replays)
    for (const mutation of [OUTCOME_LOOKUP, PUT])
      for (const idempotencyKey of IDEMPOTENCY_KEYS) {
        const inner = Object.assign(new FakeKv(), { override: replay });
        t.deepEqual(replyTo('both', write(mutation, idempotencyKey), inner), replay);
        t.deepEqual(replyTo('writer', write(mutation, idempotencyKey), inner), { ...replay, counter: undefined });
      }
});

test('a writer without read permission still learns which check of its transaction failed', (t) => {
  const error = { code: 'CONDITION_FAILED', message: '', definite: true, retryable: false } as const;
  const inner = Object.assign(new FakeKv(), { override: { kind: 'error', error, failedItem: 0 } });
  const commit = transactionOf('commit', [{ key: KEY, expect: 'absent', write: VALUE }]);
  t.like(replyTo('writer', write(commit), inner), { failedItem: 0 });
});
