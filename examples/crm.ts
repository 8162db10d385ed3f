/**
 * Two instances of a multi-tenant CRM share their users, sessions, contacts and feature flags. One node is killed
 * during the run. The application is in crm/app.ts, and its adapters are beside it.
 *
 *   npm run example crm
 */
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import type { AddressInfo } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { serve } from '@hono/node-server';
import { startCluster } from 'fulcrum-kv/cluster';
import { createApp } from './crm/app.js';
import { migrateContacts } from './crm/contacts.js';

// A real deployment reads one lasting secret from its configuration.
const settings = { baseUrl: 'http://localhost', secret: randomBytes(32).toString('hex') };
await using cluster = await startCluster({ nodes: 3 });
await using stack = new AsyncDisposableStack();
let cookie = '';

/** Starts an instance, and returns a function that sends it a request with the session's cookie. */
async function startInstance() {
  const { app, close } = await createApp(await cluster.connect(), settings);
  stack.defer(close);
  const server = stack.use(serve({ fetch: app.fetch, hostname: '127.0.0.1', port: 0 }));
  await once(server, 'listening');
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  return async (method: string, path: string, body?: unknown, more: Record<string, string> = {}) => {
    const headers = { cookie, origin: settings.baseUrl, 'content-type': 'application/json', ...more };
    const reply = await fetch(url + path, { method, headers, body: JSON.stringify(body) });
    return { status: reply.status, headers: reply.headers, text: await reply.text() };
  };
}
const [first, second] = [await startInstance(), await startInstance()];

const ada = { name: 'Ada', email: 'ada@example.com', password: randomBytes(16).toString('hex') };
const signUp = await first('POST', '/api/auth/sign-up/email', ada);
cookie = signUp.headers.getSetCookie()[0]!.split(';', 1)[0]!;
console.log(
  `Ada signs up on one instance, and creates a tenant on the other: ${(await second('PUT', '/t/acme')).status}`,
);

const alan = { email: 'alan@example.com', first: 'Alan', last: 'Turing' };
for (const send of [first, second]) {
  const { status, headers, text } = await send('POST', '/t/acme/contacts', alan, { 'Idempotency-Key': 'form-1' });
  console.log(`a POST with an Idempotency-Key: ${status}, replayed: ${headers.get('Idempotent-Replayed')}, ${text}`);
}
console.log(`another contact with that e-mail address: ${(await first('POST', '/t/acme/contacts', alan)).status}`);

const db = await cluster.connect();
await db.put('contact/acme/old', { email: 'grace@example.com', name: 'Grace Hopper' });
const { checked, changed } = await migrateContacts(db, 'acme');
console.log(`the migration changed ${changed} of ${checked} contacts`);

await cluster.kill('n1');
console.log('a node was killed');
console.log(`by e-mail address: ${(await second('GET', '/t/acme/contacts?email=grace@example.com')).text}`);
console.log(`the cached total: ${(await second('GET', '/t/acme/total')).text}`);

await first('PUT', '/t/acme/flags/beta', true);
while ((await second('GET', '/t/acme/flags/beta')).text !== '{"on":true}') await sleep(100);
console.log('a flag that was set on one instance is on in the other');

await first('POST', '/api/auth/sign-out', {});
console.log(`after a sign-out on one instance, the other answers ${(await second('GET', '/t/acme/total')).status}`);
