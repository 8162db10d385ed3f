import test from 'ava';
import { parseOrigin } from '../../../src/edge/gateway/cors.js';
import { served } from './gateway-rig.js';

const APP = 'https://app.example';
const ALLOW_ORIGIN = 'access-control-allow-origin';
const PREFLIGHT = { 'access-control-request-method': 'PUT', 'access-control-request-headers': 'authorization' };

test('an origin is normalized, and anything broader or narrower is refused', (t) => {
  t.is(parseOrigin('HTTPS://App.Example:443/'), APP);
  for (const text of ['*', 'null', 'app.example', 'localhost:5173', 'https://*.example', `${APP}/page`])
    t.is(parseOrigin(text), undefined, text);
});

test('an allowed origin passes the preflight, writes, and reads results and errors', async (t) => {
  const { ask } = await served(t, {}, [APP]);
  const headers = { origin: APP, 'sec-fetch-site': 'cross-site' };
  const preflight = await ask('/kv/k', { method: 'OPTIONS', headers: { ...headers, ...PREFLIGHT } });
  t.is(preflight.headers.get('access-control-allow-headers'), 'authorization');
  t.regex(preflight.headers.get('access-control-allow-methods')!, /PUT/);
  const put = await ask('/kv/k', { method: 'PUT', body: 'v', headers });
  t.regex(put.headers.get('access-control-expose-headers')!, /etag/);
  const answers = [preflight, put, await ask('/kv/missing', { headers })];
  t.deepEqual(
    answers.map((answer) => [answer.status, answer.headers.get(ALLOW_ORIGIN)]),
    [204, 200, 404].map((status) => [status, APP]),
  );
  t.is((await ask('/kv/k')).headers.get('vary'), 'origin');
  t.false((await ask('/cache', { headers })).headers.has(ALLOW_ORIGIN));
});

test('other origins get no access, and by default no origin does', async (t) => {
  for (const allowed of [[], [`${APP}:8443`]]) {
    const { ask, registers } = await served(t, {}, allowed);
    for (const [method, status] of Object.entries({ OPTIONS: 403, PUT: 403, GET: 404 })) {
      const answer = await ask('/kv/k', { method, headers: { origin: APP, ...PREFLIGHT } });
      t.deepEqual([answer.status, answer.headers.has(ALLOW_ORIGIN)], [status, false]);
    }
    t.deepEqual(registers.of('k'), []);
  }
});
