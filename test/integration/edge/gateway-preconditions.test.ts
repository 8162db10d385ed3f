/** Conditional writes and read consistency through `fulcrum gateway` against a real cluster. */
import assert from 'node:assert/strict';
import test from 'ava';
import type { LocalCluster } from '../../../cluster/index.js';
import { fc } from '../../property-testing.js';
import { until } from '../../until.js';
import { startGatewayProcess } from './gateway-process.js';
import { clientOf, sharedCluster } from '../shared-cluster.js';
import { AFTER_FILE } from './file-teardown.js';

type Headers = Record<string, string>;

const PAST = 'Sun, 06 Nov 1994 08:49:37 GMT';
const FUTURE = 'Fri, 01 Jan 2100 00:00:00 GMT';
const APP = 'https://app.example';
let cluster: LocalCluster;
let url: string;

test.before(async () => {
  cluster = await sharedCluster();
  ({ url } = await startGatewayProcess(AFTER_FILE, cluster, '--allow-origin', APP));
});

function send(method: string, key: string, headers: Headers = {}, body = 'v'): Promise<Response> {
  return fetch(`${url}/kv/${key}`, { method, headers, ...(method === 'PUT' || method === 'POST' ? { body } : {}) });
}

const status = async (...request: Parameters<typeof send>): Promise<number> => (await send(...request)).status;
const read = (key: string): Promise<Response> => send('GET', key);

test.serial('PUT and DELETE honour every precondition, and a refused write changes nothing', async (t) => {
  /** Headers, in which TAG stands for the ETag, and whether they hold with and without a value. */
  const cases: [Headers, boolean, boolean][] = [
    [{ 'if-match': '*' }, true, false],
    [{ 'if-match': 'TAG' }, true, false],
    [{ 'if-match': '"other", TAG' }, true, false],
    [{ 'if-match': 'W/TAG' }, false, false],
    [{ 'if-match': '"absent"' }, false, false],
    [{ 'if-none-match': '*' }, false, true],
    [{ 'if-none-match': 'W/TAG' }, false, true],
    [{ 'if-none-match': '"other"' }, true, true],
    [{ 'if-match': 'TAG', 'if-none-match': '*' }, false, false],
    [{ 'if-unmodified-since': PAST }, false, true],
    [{ 'if-unmodified-since': FUTURE }, true, true],
    [{ 'if-unmodified-since': PAST, 'if-match': '*' }, true, false],
    [{ 'if-modified-since': FUTURE }, true, true],
  ];
  for (const method of ['PUT', 'DELETE']) {
    for (const [index, [given, ...holds]] of cases.entries()) {
      for (const exists of [true, false]) {
        const key = `${method}-${index}-${exists}`;
        const tag = (await send('PUT', key, {}, 'old')).headers.get('etag')!;
        if (!exists) await send('DELETE', key);
        const headers = Object.fromEntries(
          Object.entries(given).map(([name, text]) => [name, text.replace('TAG', tag)]),
        );
        const answer = await status(method, key, headers, 'new');
        const after = await read(key);
        const [before, written] = [exists ? 'old' : 404, method === 'PUT' ? 'new' : 404];
        const expected = holds[exists ? 0 : 1] ? [method === 'PUT' && !exists ? 201 : 200, written] : [412, before];
        t.deepEqual([answer, after.ok ? await after.json() : after.status], expected, key);
      }
    }
  }
});

test.serial(
  'a precondition date from before an overwrite neither permits a write nor validates a cached copy',
  async (t) => {
    await send('PUT', 'dated', {}, 'old');
    await until(async () => (await read('dated')).headers.has('last-modified'));
    const date = (await read('dated')).headers.get('last-modified')!;
    t.is(await status('GET', 'dated', { 'if-modified-since': date }), 304);
    const writes = Array.from({ length: 8 }, () => status('PUT', 'dated', { 'if-unmodified-since': date }));
    t.deepEqual((await Promise.all(writes)).sort(), [200, 412, 412, 412, 412, 412, 412, 412]);
    t.is(await status('GET', 'dated', { 'if-modified-since': date }), 200);
  },
);

test.serial('concurrent writes with If-Match: * all apply, but only one such delete does', async (t) => {
  await send('PUT', 'raced');
  const race = async (method: string): Promise<number[]> =>
    (await Promise.all(Array.from({ length: 4 }, () => status(method, 'raced', { 'if-match': '*' })))).sort();
  t.deepEqual(await race('PUT'), [200, 200, 200, 200]);
  t.deepEqual(await race('DELETE'), [200, 412, 412, 412]);
});

test.serial('a conditional write with an Idempotency-Key applies once and repeats its result', async (t) => {
  const refusal = async (method: string, id: string, conditions: Record<string, string>): Promise<unknown[]> => {
    const response = await send(method, 'once', { ...conditions, 'idempotency-key': id });
    return [response.status, response.headers.get('idempotency-replayed')];
  };
  for (const replayed of [null, 'true']) {
    t.deepEqual(await refusal('PUT', 'refused', { 'if-match': '*' }), [412, replayed]);
    t.deepEqual(await refusal('DELETE', 'not deleted', { 'if-match': '*' }), [412, replayed]);
    await send('PUT', 'once');
    t.deepEqual(await refusal('PUT', 'not created', { 'if-none-match': '*' }), [412, replayed]);
  }

  const write = async (id: number): Promise<string | null> =>
    (await send('PUT', 'once', { 'if-match': '*', 'idempotency-key': `id-${id}` })).headers.get('etag');
  const tags = await Promise.all([0, 1, 2, 0, 1, 2].map(write));
  t.deepEqual(tags.slice(3), tags.slice(0, 3));
  t.is(new Set(tags).size, 3);
  await send('DELETE', 'once');
  t.deepEqual(await Promise.all([0, 1, 2].map(write)), tags.slice(0, 3));
  t.is((await read('once')).status, 404);
  t.is(await status('PUT', 'once', { 'if-match': '*', 'idempotency-key': 'id-0' }, 'other'), 422);
  t.is(await status('PUT', 'once', { 'idempotency-key': 'id-0' }), 422);
});

test.serial('listings, streams and POST targets exist and match no ETag', async (t) => {
  for (const path of ['list/', 'list/?watch']) {
    t.is(await status('GET', path, { 'if-match': '"other"' }), 412);
    t.is(await status('GET', path, { 'if-none-match': '*' }), 304);
  }
  t.is(await status('POST', 'list/', { 'if-match': '"other"' }), 412);
  t.is(await status('POST', 'list/', { 'if-match': '*', origin: APP }), 201);
});

test.serial('a read sees every acknowledged write, by any user and through any gateway or the SDK', async (t) => {
  const [other, db] = await Promise.all([startGatewayProcess(t, cluster), clientOf(t, cluster)]);
  // A cluster without users accepts any token, and the gateway still keeps a cache for each.
  const users: Headers[] = [{}, { authorization: 'Bearer ada:secret' }];
  const callers = [url, other.url].flatMap((origin) =>
    users.map(
      (user) =>
        (method: string, path: string, headers: Headers = {}, body: string | null = null) =>
          fetch(`${origin}/kv/${path}`, { method, headers: { ...user, ...headers }, body }),
    ),
  );
  const step = fc.record({
    writer: fc.option(fc.constantFrom(...callers), { freq: 4 }),
    value: fc.option(fc.constantFrom('a', 'b'), { freq: 4 }),
    method: fc.constantFrom('GET', 'HEAD'),
    cacheControl: fc.constantFrom('', 'max-stale', 'max-age=60'),
    isConditional: fc.boolean(),
  });
  /** Writes through a gateway, or through the SDK if `writer` is null. A null value deletes the key. */
  const write = async (writer: (typeof callers)[0] | null, key: string, value: string | null) => {
    if (writer === null) return value === null ? db.delete(key) : db.put(key, value);
    return (await (await writer(value === null ? 'DELETE' : 'PUT', key, {}, value)).json()) as { version: string };
  };
  let run = 0;
  const property = fc.property(fc.array(step, { minLength: 3, maxLength: 5 }), async (steps) => {
    const prefix = `acknowledged/${(run += 1)}/`;
    const key = `${prefix}key`;
    let previousTag = '"none"';
    for (const { writer, value, method, cacheControl, isConditional } of steps) {
      const { version } = await write(writer, key, value);
      const headers = { 'cache-control': cacheControl, ...(isConditional && { 'if-none-match': previousTag }) };
      previousTag = `"${version}"`;
      const body = method === 'GET' ? `"${value}"\n` : '';
      for (const answer of await Promise.all(callers.map((ask) => ask(method, key, headers)))) {
        const seen = [answer.status, answer.headers.get('etag'), await answer.text()];
        assert.partialDeepStrictEqual(seen, value === null ? [404] : [200, previousTag, body]);
        assert.equal(answer.headers.get('fulcrum-guarantee'), 'linearizable');
      }
      const { items } = (await (await callers[run % callers.length]!('GET', prefix)).json()) as { items: unknown };
      assert.deepEqual(items, value === null ? [] : [{ key, value, version }]);
    }
  });
  await fc.assert(property, { numRuns: 8 });
  t.pass();
});

test.serial('without a majority, a conditional PUT fails and its error does not mention a delete', async (t) => {
  await Promise.all([cluster.kill('n2'), cluster.kill('n3')]);
  const answer = await send('PUT', 'once', { 'if-match': '*' });
  t.true(answer.status >= 500);
  t.notRegex(((await answer.json()) as { detail: string }).detail, /delete/);
});
