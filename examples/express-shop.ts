/**
 * An Express shop written for Redis, running unchanged on Fulcrum. It stores sessions with connect-redis and
 * rate-limits them with an expiring counter. One node is killed during the run.
 *
 *   npm run example express-shop
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { createRequire } from 'node:module';
import type { AddressInfo } from 'node:net';
import { dirname, join } from 'node:path';
import { createInterface } from 'node:readline';
import { RedisStore } from 'connect-redis';
import express from 'express';
import session from 'express-session';
import { startCluster } from 'fulcrum-kv/cluster';
import { createClient } from 'redis';

const USERS = 20;
const CALLS_A_MINUTE = 10;

declare module 'express-session' {
  interface SessionData {
    basket: string[];
  }
}

await using cluster = await startCluster({ nodes: 3 });
// Equivalent to: npx fulcrum redis
const command = join(dirname(createRequire(import.meta.url).resolve('fulcrum-kv/package.json')), 'src/bin/fulcrum.mjs');
const endpoint = spawn(process.execPath, [command, 'redis', '--cluster', cluster.file, '--port', '0', '--json'], {
  stdio: ['ignore', 'pipe', 'inherit'],
});
let url = '';
for await (const line of createInterface({ input: endpoint.stdout })) {
  url = /"url":"(redis:.+?)"/.exec(line)?.[1] ?? '';
  if (url !== '') break;
}
console.log(`the shop connects to the Redis endpoint at ${url}`);

const redis = createClient({ url });
await redis.connect();
const app = express();
app.use(
  session({
    store: new RedisStore({ client: redis }),
    secret: 'example-secret',
    resave: false,
    saveUninitialized: true,
  }),
);
app.use(async (request, response, next) => {
  const counter = `calls/${request.sessionID}`;
  const calls = await redis.incr(counter);
  if (calls === 1) await redis.expire(counter, 60);
  if (calls > CALLS_A_MINUTE) response.status(429).send('slow down');
  else next();
});
app.get('/add/:item', (request, response) => {
  request.session.basket = [...(request.session.basket ?? []), request.params.item];
  response.json(request.session.basket);
});
const server = app.listen(0, '127.0.0.1');
await once(server, 'listening');
const shop = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;

const add = async (item: string, cookie: string): Promise<Response> =>
  fetch(`${shop}/add/${item}`, { headers: { cookie } });
const cookies = await Promise.all(
  Array.from({ length: USERS }, async () => (await add('book', '')).headers.get('set-cookie')!.split(';', 1)[0]!),
);
await cluster.kill('n1');
const baskets = await Promise.all(cookies.map(async (cookie) => (await add('pen', cookie)).text()));
const intact = baskets.filter((basket) => basket === '["book","pen"]').length;
console.log(`a node was killed: ${intact} of ${USERS} users still had their basket`);

const [eager = ''] = cookies;
const statuses: number[] = [];
for (let call = 0; call < 2 * CALLS_A_MINUTE; call += 1) statuses.push((await add('more', eager)).status);
console.log(
  `one of them asked ${statuses.length} times more: ${statuses.filter((status) => status === 429).length} were refused`,
);

server.close();
await redis.close();
endpoint.kill();
await once(endpoint, 'exit');
