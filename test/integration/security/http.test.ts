/** Tests the HTTP gateway with TLS, user authentication and permissions. */
import { request as ask, type IncomingMessage } from 'node:http';
import { request as askSecurely } from 'node:https';
import { text } from 'node:stream/consumers';
import test from 'ava';
import { startGatewayProcess } from '../edge/gateway-process.js';
import { until } from '../../until.js';
import { securedCluster } from './secured-cluster.js';

interface HttpReply {
  readonly status: number | undefined;
  readonly body: string;
  readonly headers: IncomingMessage['headers'];
}

/** Sends a GET with the path unchanged. `fetch` and `URL` would normalize it. */
function get(origin: string, path: string, ca: string, authorization?: string): Promise<HttpReply> {
  return new Promise((resolve, reject) => {
    const heard = (response: IncomingMessage): void => {
      const { statusCode: status, headers } = response;
      text(response).then((body) => resolve({ status, body, headers }), reject);
    };
    const { protocol, hostname, port } = new URL(origin);
    const headers = authorization === undefined ? {} : { authorization };
    const options = { hostname, port, path, headers, agent: false } as const;
    const request = protocol === 'https:' ? askSecurely({ ...options, ca }, heard) : ask(options, heard);
    request.on('error', reject).end();
  });
}

const basic = (token: string): string => `Basic ${Buffer.from(token).toString('base64')}`;

/** Paths that try to reach shop/ through encoding, traversal or range queries. */
const PATHS = [
  '/kv/shop/1',
  '/kv/shop%2F1',
  '/kv/%73hop/1',
  '/kv/lab/../shop/1',
  '/kv/lab%2f..%2fshop/1',
  '/kv/..%2fkv/shop/1',
  '//kv/shop/1',
  '/kv//shop/1',
  '/kv/shop/1?as=ada',
  '/kv/shop/',
  '/kv/?prefix=shop/',
  '/kv/?from=shop&to=shoq',
];

test('the gateway enforces per-user permissions, including for cached responses', async (t) => {
  const { authority, cluster } = await securedCluster(t);
  const early = await startGatewayProcess(t, cluster, '--max-age', '60s');
  t.is((await get(early.url, '/kv/shop/1', authority.pem)).body, '"carrots"\n', 'without users everybody may read');

  const admin = await cluster.admin();
  const ada = await admin.addUser('ada', { read: ['shop/'] });
  const eve = await admin.addUser('eve', { read: ['lab/'] });
  // This user matches the gateway's own certificate. Callers must not inherit its permissions.
  await admin.addUser('client', { read: [''] });
  await until(async () => (await get(early.url, '/kv/shop/1', authority.pem)).status === 401);
  t.is((await get(early.url, '/readyz', authority.pem)).status, 200);

  const { url } = await startGatewayProcess(t, cluster, '--max-age', '60s');
  for (const origin of [url, url.replace('http:', 'https:'), early.url]) {
    const as = (authorization?: string, path = '/kv/shop/1'): Promise<HttpReply> =>
      get(origin, path, authority.pem, authorization);
    t.is((await as(`Bearer ${ada}`)).body, '"carrots"\n');
    const again = await as(basic(ada));
    t.deepEqual([again.body, again.headers.vary], ['"carrots"\n', 'authorization']);
    t.regex(String((await as()).headers['www-authenticate']), /Basic/);
    const strangers = [
      undefined,
      `Bearer ${ada}x`,
      'Basic ====',
      basic('a\nb'),
      basic(':'),
      'Bearer client:',
      'Digest x',
    ];
    for (const authorization of strangers) {
      const { status, body } = await as(authorization);
      t.true(status === 401 || status === 400, `${authorization}: ${status}`);
      t.false(body.includes('carrots'), `${authorization}: ${body}`);
    }
    for (const path of PATHS) {
      const { status, body } = await as(`Bearer ${eve}`, path);
      t.false(body.includes('carrots'), `${path}: ${status} ${body}`);
    }
    for (const path of ['/', '/cache', '/metrics']) t.false((await as(undefined, path)).body.includes('shop'), path);
  }

  await admin.removeUser('ada');
  for (const origin of [url, early.url])
    await until(async () => (await get(origin, '/kv/shop/1', authority.pem, `Bearer ${ada}`)).status === 401);
});
