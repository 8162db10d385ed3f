import test from 'ava';
import { CodecError } from '../../../src/adapters/wire/codec-error.js';
import { decodeClientFrame, encodeRequests } from '../../../src/adapters/wire/pipe-frames.js';
import { hasPermission, readableSubranges, type Grants } from '../../../src/core/access/permissions.js';
import { compareKeys } from '../../../src/core/scan/key-range.js';
import type { Reply, Request } from '../../../src/core/requests/request.js';
import { AuthorizedKv } from '../../../src/node/users/authorized-kv.js';
import { requestBatches } from '../../adapters/wire/arbitrary-frames.js';
import { FakeKv } from '../../adapters/transport-harness.js';
import { fc } from '../../property-testing.js';
import { hash, createRegistry, known } from './user-registry-fixture.js';
import { makeIncrement } from '../../../src/core/register/counter.js';
import { makeOperation } from '../../../src/core/register/operation.js';

const FRAMES = 30_000;
const ADA = { name: 'ada', read: ['a'], write: ['ab'], admin: [], token: hash('ada:secret') };

function isAllowed(request: Request): boolean {
  if (request.kind === 'get' || request.kind === 'mutate')
    return hasPermission(ADA, request.kind === 'get' ? 'read' : 'write', request.key);
  return compareKeys(request.from, 'a') >= 0 && request.to !== '' && compareKeys(request.to, 'b') <= 0;
}

/** Returns the frame with a few bytes mutated. */
const mutated = fc
  .tuple(requestBatches, fc.array(fc.tuple(fc.nat(), fc.nat(255)), { maxLength: 3 }))
  .map(([batch, changes]) => {
    const frame = Buffer.from(encodeRequests(batch));
    for (const [at, value] of changes) frame[at % frame.length] = value;
    return frame;
  });

test('no valid or mutated frame gives a user access to keys outside its permissions', async (t) => {
  t.timeout(300_000);
  const inner = new FakeKv();
  const users = createRegistry({ known: known(ADA) });
  const guarded = new AuthorizedKv(inner, users);
  const who = users.identify({ token: 'ada:secret', certificate: undefined });
  if ('code' in who) return t.fail();
  let asked = 0;
  const count = (reply: Reply): void => {
    asked += 1;
    if (reply.kind === 'error') t.true(reply.error.definite);
  };
  const frames = await fc.sample(mutated, { numRuns: FRAMES / 100 });
  for (let i = 0; i < FRAMES; i += 1) {
    const frame = Buffer.from(frames[i % frames.length]!);
    if (i >= frames.length) frame[(i * 7919) % frame.length] = i % 256;
    try {
      const decoded = decodeClientFrame(frame);
      if (decoded.kind !== 'requests') continue;
      for (const { request } of decoded.requests) guarded.execute(request, count, { client: '', connection: '', who });
    } catch (error) {
      if (!(error instanceof CodecError)) throw error;
    }
  }
  t.true(asked > 1_000, `${asked} requests were understood`);
  const beyond = inner.asked.filter((request) => !isAllowed(request));
  t.deepEqual(beyond, []);
});

const prefixes = fc.array(fc.string({ unit: fc.constantFrom('a', 'b', '/'), maxLength: 3 }), { maxLength: 3 });
const grants: fc.Arbitrary<Grants> = fc.record({ read: prefixes, write: prefixes, admin: prefixes });
const question = fc.record({
  user: fc.nat(1),
  isRead: fc.boolean(),
  key: fc.string({ unit: fc.constantFrom('a', 'b', '/'), minLength: 1, maxLength: 4 }),
});

test('a cached permission check does not authorize other keys, actions or users', async (t) => {
  await fc.assert(
    fc.property(fc.tuple(grants, grants), fc.array(question, { maxLength: 30 }), (users, questions) => {
      const inner = new FakeKv();
      const error = { code: 'PERMISSION_DENIED', message: '', definite: true, retryable: false } as const;
      const guarded = new AuthorizedKv(inner, { refusal: () => error });
      for (const { user, isRead, key } of questions) {
        const before = inner.asked.length;
        const who = { name: String(user), grants: users[user] };
        const get = { kind: 'get', key, level: null, allowStale: false, timeoutMs: 1 } as const;
        const mutation = { kind: 'delete', expect: null } as const;
        const id = { time: 1, node: 'c', incarnation: '0'.repeat(16), sub: 0 };
        const operation = { id, form: 'consensus', mutation, fingerprint: 0 } as const;
        const request: Request = isRead
          ? get
          : { kind: 'mutate', key, level: null, operation, idempotencyKey: null, timeoutMs: 1 };
        guarded.execute(request, () => undefined, { client: '', connection: '', who });
        t.is(inner.asked.length > before, hasPermission(users[user]!, isRead ? 'read' : 'write', key));
      }
    }),
  );
});

const bound = fc.string({ unit: fc.constantFrom('\0', 'a', 'b', '/'), maxLength: 2 });
const range = fc.record({ from: bound, to: bound, reverse: fc.boolean() });

test('a listing reads the first readable part of its range, also if the user may read every key', async (t) => {
  await fc.assert(
    fc.property(grants, range, (given, asked) => {
      const inner = new FakeKv();
      const request = { kind: 'list', ...asked, limit: 10, timeoutMs: 1 } as Request;
      const caller = { client: '', connection: '', who: { name: 'ada', grants: given } };
      new AuthorizedKv(inner, { refusal: () => undefined }).execute(request, () => undefined, caller);
      const [part] = readableSubranges(given, asked);
      t.deepEqual(inner.asked, part === undefined ? [] : [{ ...request, ...part }]);
    }),
  );
});

test('an increment needs both read and write permission', (t) => {
  const inner = new FakeKv();
  const users = createRegistry({ known: known({ ...ADA, read: ['both', 'read'], write: ['both', 'write'] }) });
  const who = users.identify({ token: 'ada:secret', certificate: undefined });
  if ('code' in who) return t.fail();
  const operation = makeOperation(
    { time: 1, node: 'c', incarnation: '0123456789abcdef', sub: 0 },
    'consensus',
    makeIncrement(1),
  );
  for (const key of ['read', 'write', 'both']) {
    const request = { kind: 'mutate', key, level: null, idempotencyKey: null, timeoutMs: 5, operation } as const;
    new AuthorizedKv(inner, users).execute(request, () => undefined, { client: '', connection: '', who });
  }
  t.deepEqual(
    inner.asked.map((request) => 'key' in request && request.key),
    ['both'],
  );
});
