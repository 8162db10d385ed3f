/** Tests the gateway's routes, input validation, statistics and shutdown. */
import { request as httpRequest } from 'node:http';
import { setImmediate as turnOfTheLoop } from 'node:timers/promises';
import test from 'ava';
import { Packr } from 'msgpackr';
import { valueReply } from '../../client/fake-cluster.js';
import { until } from '../../until.js';
import { pumped, served, type Served } from './gateway-rig.js';

test('JSON, text and bytes can be read back immediately after a write', async (t) => {
  const { ask } = await served(t);
  const put = (path: string, type: string | undefined, body: string): Promise<Response> =>
    ask(path, { method: 'PUT', body: Buffer.from(body), headers: type === undefined ? {} : { 'content-type': type } });
  const json = await put(
    '/kv/j',
    'application/json; charset=utf-8',
    '{"n":1,"at":{"$date":"2026-01-02T03:04:05.000Z"}}',
  );
  t.is(json.status, 200);
  t.like(await json.json(), { key: 'j', receipt: { guarantee: 'linearizable' } });
  const read = await ask('/kv/j');
  t.deepEqual(await read.json(), { n: 1, at: { $date: '2026-01-02T03:04:05.000Z' } });
  t.is(read.headers.get('etag'), json.headers.get('etag'));
  await put('/kv/t', 'text/plain', 'words');
  t.is(await (await ask('/kv/t')).json(), 'words');
  await put('/kv/b', undefined, '\0bytes');
  t.is(await (await ask('/kv/b')).text(), '\0bytes');
  t.is((await ask('/kv/b', { method: 'DELETE' })).status, 200);
  t.is((await ask('/kv/b')).status, 404);
});

test('invalid requests return problem details and write nothing', async (t) => {
  const { ask, cluster } = await served(t);
  const refused = async (path: string, init: RequestInit, code: number): Promise<void> => {
    const response = await ask(path, init);
    t.is(response.status, code, path);
    t.is(response.headers.get('content-type'), 'application/problem+json');
  };
  await refused('/kv/k', { method: 'PUT', body: '{', headers: { 'content-type': 'application/json' } }, 400);
  await refused('/kv/k', { method: 'PUT', body: Buffer.from([0xff]), headers: { 'content-type': 'text/plain' } }, 400);
  await refused('/kv/k', { method: 'PUT', body: 'v', headers: { 'if-match': 'unquoted' } }, 400);
  await refused('/kv/k', { method: 'PUT', body: 'v', headers: { 'content-range': 'bytes 0-0/9' } }, 400);
  await refused('/kv/k?ttlMs=soon', { method: 'PUT', body: 'v' }, 400);
  await refused('/kv/k?ttl=60', { method: 'PUT', body: 'v' }, 400);
  await refused('/kv/k?ttlMs=60', { method: 'DELETE' }, 400);
  await refused('/kv/k?lvl=ALL', {}, 400);
  await refused('/kv/%ff', {}, 400);
  await refused(`/kv/${'k'.repeat(1_025)}`, {}, 400);
  await refused('/kv/k', { method: 'PATCH', body: 'v' }, 405);
  await refused('/kv/dir/', { method: 'PUT', body: 'v' }, 405);
  await refused('/kv/dir/?limmit=3', {}, 400);
  await refused('/elsewhere', {}, 404);
  await refused('/kv/k', { method: 'PUT', body: 'v', headers: { origin: 'https://evil.example' } }, 403);
  await refused('/kv/k', { method: 'PUT', body: Buffer.alloc(1024 * 1024 + 1) }, 400);
  await refused('/kv/k', { method: 'PUT', body: Buffer.alloc(2 * 1024 * 1024 + 1) }, 413);
  t.is(cluster.received.filter(({ request }) => request.kind === 'mutate').length, 0);
});

test('JSON that would not round-trip is rejected before it is written', async (t) => {
  const { ask, cluster } = await served(t);
  const detailOf = async (body: string): Promise<string> => {
    const answer = await ask('/kv/k', { method: 'PUT', body, headers: { 'content-type': 'application/json' } });
    t.is(answer.status, 400, body.slice(0, 60));
    return ((await answer.json()) as { detail: string }).detail;
  };
  t.regex(await detailOf(`{"$bigint":"${'9'.repeat(1_000_000)}"}`), /at most 4933 digits.*Nothing was stored/);
  t.regex(await detailOf('['.repeat(100_000) + ']'.repeat(100_000)), /nested at most 256 deep/);
  t.regex(await detailOf('{"a":'.repeat(100_000) + '1' + '}'.repeat(100_000)), /nested at most 256 deep/);
  t.regex(await detailOf('{"a":[{"__proto__":1}]}'), /"__proto__"/);
  t.regex(await detailOf('["\\ud800"]'), /half of a surrogate pair/);
  t.regex(await detailOf('{"id":12345678901234567890}'), /would come back as 12345678901234567000.*"\$bigint"/);
  t.regex(await detailOf('[1e999]'), /would come back as Infinity/);
  t.is(cluster.received.filter(({ request }) => request.kind === 'mutate').length, 0);
});

test('reading a value whose JSON form would be huge returns 400', async (t) => {
  const { ask, cluster } = await served(t);
  const packer = new Packr({ moreTypes: true, useBigIntExtension: true });
  const name = 'n'.repeat(400_000);
  const stored: Record<string, Uint8Array> = {
    'one long name in many objects': packer.pack(Array.from({ length: 200_000 }, () => ({ [name]: 1 }))),
    'a million digits': packer.pack(1n << 3_300_000n),
  };
  cluster.script = (_, request) =>
    request.kind === 'get' ? valueReply(stored[request.key]!, { encoding: 'msgpack' }) : undefined;
  for (const key of Object.keys(stored)) {
    const answer = await ask(`/kv/${encodeURIComponent(key)}`);
    t.is(answer.status, 400);
    t.regex(((await answer.json()) as { detail: string }).detail, /not shown as JSON/);
  }
});

test('a read with an unknown Host header returns 421', async (t) => {
  const { gateway } = await served(t);
  const code = await new Promise((resolve, reject) => {
    httpRequest(
      { host: '127.0.0.1', port: gateway.port, path: '/cache', headers: { host: 'evil.example' } },
      (response) => {
        response.resume();
        resolve(response.statusCode);
      },
    )
      .once('error', reject)
      .end();
  });
  t.is(code, 421);
});

test('HEAD returns the headers of GET without the body', async (t) => {
  const { ask, registers } = await served(t);
  registers.store('k', Buffer.from('value'));
  const head = await ask('/kv/k', { method: 'HEAD' });
  t.deepEqual([head.status, await head.text(), head.headers.get('content-length')], [200, '', '5']);
});

test('the JSON report, dashboard and metrics show the same cache statistics, and the dashboard HTML-escapes keys', async (t) => {
  const { ask, registers, collected } = await served(t);
  const key = '<script>alert(1)</script>/x';
  registers.store(key, Buffer.from('12345'));
  for (let index = 0; index < 4; index += 1) await ask(`/kv/${encodeURIComponent(key)}`);
  const report = (await (await ask('/cache')).json()) as object;
  t.like(report, { freshMs: 10_000, hitRatio: 0.75, bytes: 20, bytesSaved: 15, held: { entries: 1 } });
  const page = await ask('/');
  const html = await page.text();
  t.true(html.includes('75.0 %'));
  t.false(html.includes('<script'));
  t.true(html.includes('&#60;script&#62;'));
  t.regex(page.headers.get('content-security-policy')!, /default-src 'none'/);
  const lookups = collected().find(({ name }) => name === 'fulcrum_edge_lookups_total');
  t.true(
    lookups?.kind === 'counter' &&
      lookups.samples.some(({ labels, value }) => labels['outcome'] === 'hit' && value === 3),
  );
  t.is((await ask('/metrics')).status, 200);
});

test('a client that disconnects does not cancel a read shared with another client', async (t) => {
  const here = await served(t);
  const { cluster, registers, ask } = here;
  registers.store('k', Buffer.from('v'));
  const { script } = cluster;
  cluster.script = () => undefined;
  const gone = new AbortController();
  const leaving = fetch(`${here.url}/kv/k`, { signal: gone.signal }).catch((error: unknown) => error);
  const staying = fetch(`${here.url}/kv/k`);
  await untilAsked(here);
  gone.abort();
  t.like(await leaving, { name: 'AbortError' });
  const failures = async (): Promise<number> =>
    ((await (await ask('/cache')).json()) as { lookups: { failed: number } }).lookups.failed;
  await until(async () => (await failures()) > 0);
  cluster.script = script;
  for (const { pipe, sent, request } of cluster.received) pipe.answer(sent, registers.answer(request)!);
  t.is(await (await pumped(here, staying)).text(), 'v');
  t.is(await failures(), 1);
});

/** Waits until the cluster has received a request. */
async function untilAsked({ clock, cluster }: Served): Promise<void> {
  while (cluster.received.length === 0) {
    await clock.turn();
    await turnOfTheLoop();
  }
}

test('/readyz returns 200 while nodes are connected', async (t) => {
  const { ask } = await served(t);
  const ready = await ask('/readyz');
  t.is(ready.status, 200);
  t.like(await ready.json(), { ready: true });
});

test('closing the gateway finishes requests in flight and refuses new ones', async (t) => {
  const here = await served(t);
  const { cluster, registers, url } = here;
  registers.store('k', Buffer.from('v'));
  cluster.script = () => undefined;
  const answer = fetch(`${url}/kv/k`);
  await untilAsked(here);
  const closed = here.gateway.close();
  for (const { pipe, sent, request } of cluster.received) pipe.answer(sent, registers.answer(request)!);
  t.is(await (await pumped(here, answer)).text(), 'v');
  await closed;
  await t.throwsAsync(fetch(`${url}/kv/k`));
});
