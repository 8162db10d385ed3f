import { request } from 'node:http';
import { gzipSync } from 'node:zlib';
import test, { type ExecutionContext } from 'ava';
import { AdminPool } from '../../src/adapters/grpc/admin/admin-pool.js';
import { keyStoreOf } from '../../src/bin/console/key-store.js';
import { TOKEN_HEADER } from '../../src/console/access.js';
import type { ConsoleView } from '../../src/console/api.js';
import { Console } from '../../src/console/console.js';
import { startConsoleServer } from '../../src/console/console-server.js';
import { EVENT_STREAMS_MAX } from '../../src/console/event-streams.js';
import { UploadBudget } from '../../src/core/limits/upload-budget.js';
import { FakeClock } from '../client/fake-clock.js';
import { startUpload } from '../edge/http-upload.js';
import { until } from '../until.js';
import { NODES, depsFor, ScriptedCluster } from './scripted-cluster.js';

const TOKEN = 'token-of-this-test';

interface Answer {
  readonly status: number;
  readonly headers: Readonly<Record<string, string | string[] | undefined>>;
  readonly body: string;
}

async function serve(t: ExecutionContext, cluster = new ScriptedCluster()) {
  const console = new Console(depsFor(cluster));
  // No test in this file gets as far as reading a key.
  const keys = keyStoreOf(new AdminPool({}), [], {});
  const clock = new FakeClock();
  const uploads = new UploadBudget(clock, 1 / 32);
  const server = await startConsoleServer({ console, keys, uploads, nodes: NODES, token: TOKEN, port: 0 });
  t.teardown(() => server.close());
  const { port } = server;
  const ask = (path: string, headers: Readonly<Record<string, string>> = {}, method = 'GET', body?: string | Buffer) =>
    send(port, path, { host: `127.0.0.1:${port}`, ...headers }, method, body);
  const control = (body: unknown, headers: Readonly<Record<string, string>> = {}) =>
    ask(
      '/api/control',
      { 'content-type': 'application/json', [TOKEN_HEADER]: TOKEN, ...headers },
      'POST',
      JSON.stringify(body),
    );
  return { server, port, keys, cluster, ask, control, clock, uploads };
}

/** Sends a request with arbitrary headers. `fetch` does not allow setting Host. */
function send(
  port: number,
  path: string,
  headers: Readonly<Record<string, string>>,
  method: string,
  body?: string | Buffer,
): Promise<Answer> {
  return new Promise((resolve, reject) => {
    const call = request({ host: '127.0.0.1', port, path, method, headers, agent: false }, (response) => {
      let text = '';
      response.setEncoding('utf8').on('data', (part: string) => (text += part));
      response.on('end', () => resolve({ status: response.statusCode ?? 0, headers: response.headers, body: text }));
    });
    call.on('error', reject).end(body);
  });
}

test('the console URL carries the token in its fragment', async (t) => {
  const { server, port } = await serve(t);
  t.is(server.url, `http://127.0.0.1:${port}/#token=${TOKEN}`);
});

test('all page assets are served locally under a strict content security policy', async (t) => {
  const { ask } = await serve(t);
  const page = await ask('/');
  t.is(page.status, 200);
  const csp = String(page.headers['content-security-policy']);
  t.regex(csp, /default-src 'none'.*script-src 'self'/);
  t.notRegex(csp, /unsafe/);
  t.notRegex(page.body, /<script(?![^>]*\bsrc=)|\son\w+=|\sstyle=|https?:/, 'no inline code or external URLs');
  const named = [...page.body.matchAll(/(?:src|href)="(\/[^"]+)"/g)].map(([, path]) => path!);
  t.true(named.length >= 5);
  for (const path of named) t.is((await ask(path)).status, 200, path);
});

test('every module that the page loads is served', async (t) => {
  const { ask } = await serve(t);
  const seen = new Set<string>();
  const visit = async (path: string): Promise<void> => {
    if (seen.has(path)) return;
    seen.add(path);
    const { status, body } = await ask(path);
    t.is(status, 200, path);
    for (const [, to] of body.matchAll(/(?:from|import)\s+'([^']+)'/g))
      await visit(new URL(to!, `http://x${path}`).pathname);
  };
  await visit('/page/main.js');
  t.true(seen.size > 5);
});

test('files outside the asset list are not served', async (t) => {
  const { ask } = await serve(t);
  for (const path of [
    '/page/../console.js',
    '/page/%2e%2e/console.js',
    '/../package.json',
    '/page/main.ts',
    '/page/',
  ]) {
    t.is((await ask(path)).status, 404, path);
  }
});

test('responses never contain the token', async (t) => {
  const { ask } = await serve(t);
  for (const path of ['/', '/api/state', '/page/main.js']) t.false((await ask(path)).body.includes(TOKEN), path);
});

test('an authorized control request is applied and returns the updated view', async (t) => {
  const { control, cluster } = await serve(t);
  const { status, body } = await control({ do: 'cut', a: 'n1', b: 'n2' });
  t.is(status, 200);
  t.deepEqual(cluster.asked, ['cut n1 n2']);
  const { links } = JSON.parse(body) as ConsoleView;
  t.is(links.find(({ a, b }) => a === 'n1' && b === 'n2')?.state, 'cut');
});

const REFUSED: readonly (readonly [why: string, status: number, headers: Readonly<Record<string, string>>])[] = [
  ['no token', 401, { [TOKEN_HEADER]: '' }],
  ['a wrong token', 401, { [TOKEN_HEADER]: 'guess' }],
  ['a foreign Origin', 403, { origin: 'http://evil.example' }],
  ['a cross-site Sec-Fetch-Site header', 403, { 'sec-fetch-site': 'cross-site' }],
  ['an unknown Host', 421, { host: 'evil.example' }],
  ['a form content type', 415, { 'content-type': 'application/x-www-form-urlencoded' }],
];

for (const [why, expected, headers] of REFUSED) {
  test(`a control request with ${why} is rejected without effect`, async (t) => {
    const { control, cluster } = await serve(t);
    const { status, body, headers: text } = await control({ do: 'kill', node: 'n1' }, headers);
    t.is(status, expected);
    t.truthy((JSON.parse(body) as { readonly error: { readonly message: string } }).error.message);
    t.is(text['access-control-allow-origin'], undefined);
    t.deepEqual(cluster.asked, []);
  });
}

test('a CORS preflight request is denied', async (t) => {
  const { ask, cluster } = await serve(t);
  const headers = { origin: 'http://evil.example', 'access-control-request-method': 'POST' };
  const { status, headers: text } = await ask('/api/control', headers, 'OPTIONS');
  t.is(status, 405);
  t.is(text['access-control-allow-origin'], undefined);
  t.deepEqual(cluster.asked, []);
});

test('/api/control accepts only POST, and /api/state rejects it', async (t) => {
  const { ask, cluster } = await serve(t);
  for (const method of ['GET', 'PUT', 'DELETE']) t.is((await ask('/api/control', {}, method)).status, 405);
  t.is((await ask('/api/state', {}, 'POST')).status, 405);
  t.deepEqual(cluster.asked, []);
});

test('invalid control requests are rejected with a reason and have no effect', async (t) => {
  const { control, cluster, ask } = await serve(t);
  const bodies = [
    null,
    [],
    { do: 'explode' },
    { do: 'kill', node: 'n9' },
    { do: 'cut', a: 'n1', b: 'n1' },
    { do: 'cut', a: 'n1' },
    { do: 'slow', node: 'n1', ms: 1e9 },
    { do: 'partition', apart: 'n1' },
    { do: 'policy', policy: 'CP' },
    { do: 'load', settings: { running: true, ratePerSecond: 1e6, readShare: 0.5, level: 'ONE' } },
    { do: 'load', settings: { running: true, ratePerSecond: 10, readShare: 2, level: 'ONE' } },
  ];
  for (const body of bodies) {
    const answer = await control(body);
    t.is(answer.status, 400, JSON.stringify(body));
    t.regex(answer.body, /Nothing was done/);
  }
  const headers = { 'content-type': 'application/json', [TOKEN_HEADER]: TOKEN };
  t.is((await ask('/api/control', headers, 'POST', '{')).status, 400);
  t.is((await ask('/api/control', headers, 'POST', ' '.repeat(20_000))).status, 413);
  t.deepEqual(cluster.asked, []);
});

test('cutting a link without proxies fails with a hint to use --chaos', async (t) => {
  const { control } = await serve(t, new ScriptedCluster({ canCut: false }));
  const { status, body } = await control({ do: 'partition', apart: ['n1'] });
  t.is(status, 400);
  t.regex(body, /--chaos/);
});

test('the number of event streams is limited, and closing one frees a slot', async (t) => {
  const { port, ask } = await serve(t);
  const open = (): Promise<{ status: number; leave: () => void }> =>
    new Promise((resolve, reject) => {
      const headers = { host: `127.0.0.1:${port}` };
      const call = request({ host: '127.0.0.1', port, path: '/api/events', headers, agent: false }, (response) => {
        response.on('error', () => undefined).resume();
        resolve({ status: response.statusCode ?? 0, leave: () => call.destroy() });
      });
      call.on('error', reject).end();
    });
  const watchers = [];
  for (let i = 0; i < EVENT_STREAMS_MAX; i += 1) watchers.push(await open());
  t.true(watchers.every(({ status }) => status === 200));
  t.is((await ask('/api/events')).status, 503);
  watchers[0]!.leave();
  await until(async () => {
    const next = await open();
    next.leave();
    return next.status === 200;
  });
  for (const { leave } of watchers) leave();
});

test('the keys and values in the conflict ledger need the token', async (t) => {
  const { ask, cluster, port } = await serve(t);
  const conflict = { key: 'secret key', atMs: 0, certainty: 'certain', lost: 'secret 1', kept: 'secret 2' } as const;
  cluster.operator.conflicts = async () => ({ conflicts: [conflict], count: 1 });
  t.like(JSON.parse((await ask('/api/state', { [TOKEN_HEADER]: TOKEN })).body), { conflicts: [conflict] });
  t.notRegex((await ask('/api/state')).body, /secret/);
  let events = '';
  for await (const part of (await fetch(`http://127.0.0.1:${port}/api/events`)).body!.pipeThrough(
    new TextDecoderStream(),
  )) {
    events += part;
    if (events.includes('"conflictCount":1')) break;
  }
  t.regex(events, /hidden value/);
  t.notRegex(events, /secret/);
});

test('key requests need the token and a valid body', async (t) => {
  const { ask } = await serve(t);
  const status = async (body: unknown, headers = {}) =>
    (
      await ask(
        '/api/keys',
        { 'content-type': 'application/json', [TOKEN_HEADER]: TOKEN, ...headers },
        'POST',
        JSON.stringify(body),
      )
    ).status;
  t.is(await status({ do: 'list' }, { [TOKEN_HEADER]: '' }), 401);
  t.is(await status({ do: 'list' }, { 'sec-fetch-site': 'cross-site' }), 403);
  t.is(await status({}, { 'content-length': String(2 ** 30) }), 413);
  const save = { do: 'save', key: 'k', expect: 'absent', format: 'json', text: '1' };
  const mistakes = [
    { do: 'drop' },
    { key: '' },
    { expect: undefined },
    { format: 'xml' },
    { text: '{' },
    { ttlMs: -1 },
  ];
  for (const mistake of mistakes) t.is(await status({ ...save, ...mistake }), 400, JSON.stringify(mistake));
});

test('a body is decoded by its charset and content coding, or refused', async (t) => {
  const { ask, keys } = await serve(t);
  const stored: unknown[] = [];
  keys.compareAndSet = async (_, value) => String(stored.push(value));
  const save = JSON.stringify({ do: 'save', key: 'k', expect: 'absent', format: 'text', text: 'é' });
  const [utf8, latin1] = [Buffer.from(save), Buffer.from(save, 'latin1')];
  for (const [headers, body, status] of [
    [{}, utf8, 200],
    [{ 'content-type': 'application/json; charset=iso-8859-1' }, latin1, 200],
    [{ 'content-encoding': 'gzip' }, gzipSync(utf8), 200],
    [{}, latin1, 400],
    [{ 'content-encoding': 'gzip' }, utf8, 400],
    [{ 'content-type': 'application/json; charset=utf-7' }, utf8, 415],
    [{ 'content-encoding': 'br' }, utf8, 415],
  ] as const) {
    const all = { 'content-type': 'application/json', [TOKEN_HEADER]: TOKEN, ...headers };
    t.is((await ask('/api/keys', all, 'POST', body)).status, status, JSON.stringify(headers));
  }
  t.deepEqual(stored, ['é', 'é', 'é']);
});

test('a body is buffered only with the token, and within the upload budget', async (t) => {
  const { port, clock, uploads } = await serve(t);
  const upload = (token: string) =>
    startUpload(t, `http://127.0.0.1:${port}/api/keys`, 'POST', 5_000_000, {
      'content-type': 'application/json',
      [TOKEN_HEADER]: token,
    });
  t.is((await upload('wrong').response).statusCode, 401);
  t.is(uploads.reservedBytes, 0);
  const stalled = upload(TOKEN);
  await until(() => uploads.reservedBytes === 5_000_000);
  const waiting = upload(TOKEN);
  await until(() => uploads.waitingCount === 1);
  while (uploads.waitingCount > 0) await clock.pass(2_000);
  t.is((await stalled.response).statusCode, 503);
  waiting.finish();
  t.is((await waiting.response).statusCode, 400);
  t.is(uploads.reservedBytes, 0);
});
