/** The CRM example and its recipes on a healthy cluster. */
import { join } from 'node:path';
import test, { type ExecutionContext } from 'ava';
import { Keyv } from 'keyv';
import { createApp, type Settings } from '../../../examples/crm/app.js';
import { migrateContacts } from '../../../examples/crm/contacts.js';
import { keyvStore } from '../../../examples/crm/keyv-store.js';
import { oncePerPeriod } from '../../../examples/crm/periodic-job.js';
import { sessionStorage } from '../../../examples/crm/session-storage.js';
import { userTables } from '../../../examples/crm/user-tables.js';
import { CHECKOUT } from '../../docs/code-blocks.js';
import { until } from '../../until.js';
import { clientOf, sharedCluster } from '../shared-cluster.js';
import { GLUE_LINES_LIMIT, glueLines } from './glue.js';
import { contact, cookieOf, newCustomer, newPerson, SETTINGS, startInstance, type Reply } from './instance.js';

const times = <T>(length: number, call: (i: number) => Promise<T>): Promise<T[]> =>
  Promise.all(Array.from({ length }, (_, i) => call(i)));
const statusesOf = (replies: readonly Reply[]): number[] => replies.map(({ status }) => status);

async function setUp(t: ExecutionContext, settings?: Partial<Settings>) {
  const cluster = await sharedCluster();
  const [a, b] = await Promise.all([startInstance(t, cluster, settings), startInstance(t, cluster, settings)]);
  return { a, b, either: (i: number) => (i % 2 === 0 ? a : b), ...(await newCustomer(t, a)) };
}

test('the glue, apart from the user tables, is under 40 lines', (t) => {
  const lines = glueLines(join(CHECKOUT, 'examples', 'crm'));
  t.true(lines > 0 && lines < GLUE_LINES_LIMIT, `${lines} lines`);
});

test.serial('the application has no default secret', async (t) => {
  const db = await clientOf(t, await sharedCluster());
  for (const secret of [undefined as never, '', 'short'])
    await t.throwsAsync(createApp(db, { ...SETTINGS, secret }), { message: /at least 32 characters/ });
});

test.serial('a session works on every instance until its sign-out', async (t) => {
  const { a, b, cookie, person, send } = await setUp(t);
  t.is((await b.call('', 'POST', '/api/auth/sign-in/email', person)).status, 200);
  t.is((await send(b, 'GET', 'total')).status, 200);
  await a.call(cookie, 'POST', '/api/auth/sign-out', {});
  t.is((await send(b, 'GET', 'total')).status, 401);
});

test.serial('a new password replaces the old one, and revokes the other sessions', async (t) => {
  const { a, b, person, send } = await setUp(t);
  const signIn = (password: string) => b.call('', 'POST', '/api/auth/sign-in/email', { ...person, password });
  const change = { currentPassword: person.password, newPassword: 'another password', revokeOtherSessions: true };
  t.is(
    (await a.call(cookieOf(await signIn(person.password)), 'POST', '/api/auth/change-password', change)).status,
    200,
  );
  const replies = [signIn(person.password), signIn(change.newPassword), send(b, 'GET', 'total')];
  t.deepEqual(statusesOf(await Promise.all(replies)), [401, 200, 401]);
});

test.serial('the user tables keep an address unique, and apply a guarded change once', async (t) => {
  const tables = userTables(await clientOf(t, await sharedCluster()))({});
  const { name, email } = newPerson();
  const where = [{ field: 'email', value: email }];
  const created = await times(4, () => tables.create({ model: 'user', data: { name, email } }).catch(() => undefined));
  t.is(created.filter(Boolean).length, 1);
  const guarded = [...where, { field: 'name', value: name }];
  const counts = await times(4, (i) => tables.updateMany({ model: 'user', where: guarded, update: { name: `${i}` } }));
  t.deepEqual(counts.sort(), [0, 0, 0, 1]);
  t.is((await times(4, () => tables.consumeOne({ model: 'user', where }))).filter(Boolean).length, 1);
  t.is(await tables.count({ model: 'user', where }), 0);
  await t.throwsAsync(tables.deleteMany({ model: 'user', where: [{ field: 'email', value: email, operator: 'ne' }] }), {
    message: /only exact equality/,
  });
});

test.serial('the session storage hands out a token once, counts atomically, and takes TTLs in seconds', async (t) => {
  const db = await clientOf(t, await sharedCluster());
  const storage = sessionStorage(db);
  await storage.set('token', 'secret', 3600);
  t.deepEqual((await times(3, async () => storage.getAndDelete('token'))).sort(), [null, null, 'secret']);
  t.deepEqual((await times(3, async () => storage.increment('tries', 3600))).sort(), [1, 2, 3]);
  await storage.set('session', 'value', 3600);
  for (const key of ['auth/tries', 'auth/session'])
    t.is(Math.round(((await db.get(key)).expiresAtMs! - Date.now()) / 3_600_000), 1, key);
});

test.serial('the Keyv store keeps values and TTLs, reports deletions, and clears only its collection', async (t) => {
  const db = await clientOf(t, await sharedCluster());
  const cacheOf = (prefix: string) => new Keyv({ store: keyvStore(db.collection(prefix)) });
  const [cache, other] = [cacheOf('cache/'), cacheOf('other/')];
  t.true(await cache.set('a', { n: 1 }, 3_600_000.5));
  await Promise.all([cache.set('b', 2), other.set('b', 3)]);
  t.deepEqual(await cache.get('a'), { n: 1 });
  t.is(Math.round(((await db.get('cache/a')).expiresAtMs! - Date.now()) / 3_600_000), 1);
  t.deepEqual([await cache.delete('a'), await cache.delete('a')], [true, false]);
  await cache.clear();
  t.deepEqual([await cache.get('b'), await other.get('b')], [undefined, 3]);
});

test.serial('tenants see nothing of each other, not even with a cursor, a slash or an Idempotency-Key', async (t) => {
  const { a, tenant, send } = await setUp(t);
  const other = await newCustomer(t, a);
  const key = { 'Idempotency-Key': 'k' };
  await send(a, 'POST', 'contacts', contact(1), key);
  await send(a, 'POST', 'contacts', contact(2));
  const { next } = (await send(a, 'GET', 'contacts?limit=1')).body;
  t.truthy(next);
  const replies = [
    a.call(other.cookie, 'GET', `/t/${tenant}/contacts`),
    a.call(other.cookie, 'PUT', `/t/${tenant}`),
    a.call(other.cookie, 'PUT', `/t/${tenant}%2Fx`),
    other.send(a, 'GET', `contacts?cursor=${next}`),
    other.send(a, 'POST', 'contacts', contact(2), key),
  ];
  t.deepEqual(statusesOf(await Promise.all(replies)), [403, 409, 400, 400, 201]);
});

test.serial('two instances share one rate limit', async (t) => {
  const { either, send } = await setUp(t, { requestsPerMinute: 10 });
  const replies = await times(30, (i) => send(either(i), 'GET', 'flags/x'));
  t.deepEqual(statusesOf(replies).sort(), [...Array<number>(10).fill(200), ...Array<number>(20).fill(429)]);
  t.regex(replies.find(({ status }) => status === 429)!.headers.get('retry-after')!, /^[1-9]\d?$/);
});

test.serial('flags update live, and survive an invalid value', async (t) => {
  const { a, b, tenant, send } = await setUp(t);
  await a.db.put(`flag/${tenant}/typo`, 'yes');
  t.is((await send(a, 'PUT', 'flags/beta', 'yes')).status, 400);
  await send(a, 'PUT', 'flags/beta', true);
  await until(async () => (await send(b, 'GET', 'flags/beta')).body.on);
  t.false((await send(b, 'GET', 'flags/typo')).body.on);
  await a.db.delete(`flag/${tenant}/typo`);
});

test.serial('a POST with an Idempotency-Key creates one contact', async (t) => {
  const { a, either, send } = await setUp(t);
  const post = (i: number, n = 1) => send(either(i), 'POST', 'contacts', contact(n), { 'Idempotency-Key': 'k' });
  const replies = await times(8, post);
  t.deepEqual(statusesOf(replies), Array(8).fill(201));
  t.is(new Set(replies.map(({ body }) => body.id)).size, 1);
  t.is(replies.filter(({ headers }) => headers.get('Idempotent-Replayed') === 'true').length, 7);
  t.is((await post(0, 2)).status, 422);
  t.deepEqual((await send(a, 'GET', 'contacts')).body.data, [{ id: replies[0]!.body.id, ...contact(1) }]);
});

test.serial('contacts are paged, found by their unique e-mail address, and counted', async (t) => {
  const { a, b, either, send } = await setUp(t);
  t.deepEqual((await send(a, 'GET', 'contacts?email=c1@example.com')).body.data, []);
  await times(12, (n) => send(a, 'POST', 'contacts', contact(n)));
  const seen = [];
  for (let next: string | undefined = '', i = 0; next !== undefined; i++) {
    const { body }: Reply = await send(either(i), 'GET', `contacts?limit=5${next && `&cursor=${next}`}`);
    seen.push(...body.data!);
    next = body.next;
  }
  t.is(seen.length, 12);
  const { id, email } = seen[0]!;
  await send(a, 'PUT', `contacts/${id}`, contact('new'));
  t.deepEqual((await send(b, 'GET', `contacts?email=${email}`)).body.data, []);
  t.deepEqual((await send(b, 'GET', 'contacts?email=cnew@example.com')).body.data, [{ id, ...contact('new') }]);
  t.is((await send(b, 'POST', 'contacts', contact('new'))).status, 409);
  t.is((await send(b, 'PUT', `contacts/${seen[1]!.id}`, contact('new'))).status, 409);
  t.is((await send(b, 'PUT', 'contacts/missing', contact('other'))).status, 404);
  t.is((await send(b, 'GET', 'total')).body.total, 12);
  await send(a, 'POST', 'contacts', contact(13));
  await until(async () => (await send(b, 'GET', 'total')).body.total === 13);
});

test.serial('three instances run a job once per period', async (t) => {
  const cluster = await sharedCluster();
  const stop = new AbortController();
  const periods: number[] = [];
  const running = times(3, async () =>
    oncePerPeriod(await clientOf(t, cluster), 'test', 1000, stop.signal, async (period) => void periods.push(period)),
  );
  await until(() => periods.length >= 3);
  stop.abort();
  await running;
  t.deepEqual([...new Set(periods)], periods);
});

test.serial('the migration loses no concurrent edit', async (t) => {
  const { a, b, tenant, send } = await setUp(t);
  const stored = a.db.collection<{ email: string; name?: string; first?: string }>(`contact/${tenant}/`);
  const old = (n: number) => ({ key: `${n}`, value: { email: contact(n).email, name: `Old ${n}` } });
  await stored.putMany(Array.from({ length: 150 }, (_, n) => old(n)));
  const [replies] = await Promise.all([
    times(15, (i) => send(b, 'PUT', `contacts/${10 * i}`, contact(10 * i))),
    migrateContacts(a.db, tenant),
  ]);
  t.deepEqual(statusesOf(replies), Array(15).fill(200));
  t.deepEqual(
    await times(150, async (n) => (await stored.get(`${n}`)).value),
    Array.from({ length: 150 }, (_, n) => ({ ...contact(n), first: n % 10 === 0 ? 'C' : 'Old' })),
  );
  t.like((await send(b, 'GET', 'contacts?email=c7@example.com')).body.data, [{ id: '7' }]);
});
