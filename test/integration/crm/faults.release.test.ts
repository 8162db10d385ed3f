/** The CRM example and its recipes in partitions, and after a failed job. */
import test from 'ava';
import { oncePerPeriod } from '../../../examples/crm/periodic-job.js';
import { sessionStorage } from '../../../examples/crm/session-storage.js';
import { FulcrumError, type Client } from '../../../src/index.js';
import { until } from '../../until.js';
import { sharedChaosCluster } from '../shared-cluster.js';
import { clientVia, contact, newCustomer, startInstance } from './instance.js';

/** Longer than a lease, so that the partition ends the run, and not the limit on holding the lock. */
const PERIOD_MS = 20_000;

const untilRefused = (db: Client): Promise<void> =>
  until(async () => (await db.get('probe').catch(() => undefined)) === undefined);

test.serial('with one node cut off, everything works', async (t) => {
  const cluster = await sharedChaosCluster();
  const [a, b] = [await startInstance(t, cluster), await startInstance(t, cluster)];
  const { send } = await newCustomer(t, a);
  await cluster.partition('n1 | clients n2 n3');
  t.is((await send(a, 'POST', 'contacts', contact(1))).status, 201);
  await send(a, 'PUT', 'flags/beta', true);
  await until(async () => (await send(b, 'GET', 'flags/beta')).body.on);
});

test.serial('beside a minority, flags and totals are served, writes get 503, and a retry applies once', async (t) => {
  const cluster = await sharedChaosCluster();
  const a = await startInstance(t, cluster, { allowStaleSessions: true });
  const { send } = await newCustomer(t, a);
  await send(a, 'PUT', 'flags/beta', true);
  await until(async () => (await send(a, 'GET', 'flags/beta')).body.on);
  await send(a, 'GET', 'total');
  // n1 need not be among the replicas that acknowledged these.
  for (const prefix of ['auth/', 'member/', 'total/'])
    for await (const key of a.db.scanKeys({ prefix })) await a.db.get(key, { level: 'ALL' });
  const post = () => send(a, 'POST', 'contacts', contact(1), { 'Idempotency-Key': 'k' });

  await cluster.partition('clients n1 | n2 n3');
  await untilRefused(a.db);
  t.like(await send(a, 'GET', 'flags/beta'), { status: 200, body: { on: true } });
  t.like(await send(a, 'GET', 'total'), { status: 200, body: { total: 0 } });
  t.is((await post()).status, 503);

  await cluster.heal();
  await until(async () => (await post()).status === 201);
  t.is((await send(a, 'GET', 'contacts')).body.data?.length, 1);
});

test.serial('by default, a node that is cut off does not return a revoked session', async (t) => {
  const cluster = await sharedChaosCluster();
  const [near, far] = [
    await clientVia(t, cluster.addresses.slice(0, 1)),
    await clientVia(t, cluster.addresses.slice(1)),
  ];
  await sessionStorage(near).set('session', 'ada');
  await near.get('auth/session', { level: 'ALL' });
  await cluster.partition('n1 | n2 n3');
  await sessionStorage(far).delete('session');
  await untilRefused(near);
  await t.throwsAsync(async () => sessionStorage(near).get('session'), { instanceOf: FulcrumError });
  t.is(await sessionStorage(near, { allowStale: true }).get('session'), 'ada');
  await cluster.heal();
  await until(async () => (await near.get('probe').catch(() => undefined)) !== undefined);
  t.is(await sessionStorage(near).get('session'), null);
});

test.serial('the usage job records the contacts of each tenant', async (t) => {
  const a = await startInstance(t, await sharedChaosCluster(), { usagePeriodMs: 2000 });
  const { tenant, send } = await newCustomer(t, a);
  t.is((await send(a, 'POST', 'contacts', contact(1))).status, 201);
  await until(async () => (await a.db.page({ prefix: `usage/${tenant}/` })).items.some(({ value }) => value === 1));
});

test.serial('a job that throws, or whose instance is cut off, runs again with a higher token', async (t) => {
  const cluster = await sharedChaosCluster();
  const near = await clientVia(t, cluster.addresses.slice(0, 1));
  const far = await clientVia(t, cluster.addresses.slice(1));
  const stop = new AbortController();
  const tokens: number[] = [];
  const first = oncePerPeriod(near, 'faults', PERIOD_MS, stop.signal, async (_, { token, signal }) => {
    if (tokens.push(token) === 1) throw new Error('the first run fails');
    await until(() => signal.aborted);
    signal.throwIfAborted();
  });
  await until(() => tokens.length === 2);
  await cluster.partition('n1 | n2 n3');
  const second = oncePerPeriod(far, 'faults', PERIOD_MS, stop.signal, async (_, { token }) => void tokens.push(token));
  await until(async () => (await far.page({ prefix: 'job/faults/' })).items.some(({ value }) => value === 'done'));
  stop.abort();
  await Promise.all([first, second]);
  t.true(tokens[0]! < tokens[1]! && tokens[1]! < tokens[2]!, tokens.join());
});
