import test from 'ava';
import { startChaosCluster, type ChaosCluster } from '../../../chaos/index.js';
import { ClusterProxies } from '../../../chaos/toxiproxy/cluster-proxies.js';
import type { Client } from '../../../src/index.js';
import { untilAnswered } from '../../integration/calls/client-helpers.js';
import { until } from '../../until.js';

const BRIEFLY = { timeoutMs: 1_000 };

let cluster: ChaosCluster;
test.before(async () => {
  cluster = await startChaosCluster();
});
test.afterEach.always(() => cluster.heal());
test.after.always(() => cluster.stop());

const connectedNodes = (client: Client): string =>
  client.cluster.nodes.flatMap(({ id, connected }) => (connected ? id : [])).join(' ');

test.serial('named clients on the two sides of a partition see different values', async (t) => {
  const [app1, app2] = await Promise.all([cluster.connect({ name: 'app1' }), cluster.connect({ name: 'app2' })]);
  await untilAnswered(() => app1.put('stock', 10, { level: 'ALL' }));
  await cluster.partition('app1 n1 | app2 n2 n3');
  await untilAnswered(() => app2.put('stock', 9));
  await t.throwsAsync(app1.get('stock', BRIEFLY));
  t.is((await untilAnswered(() => app1.get('stock', { level: 'ONE', allowStale: true }))).value, 10);
  await cluster.heal();
  t.is((await untilAnswered(() => app1.get('stock'))).value, 9);
});

test.serial('a fault on "clients" affects every client, even a later one, and is listed once', async (t) => {
  const early = await cluster.connect({ name: 'early' });
  await cluster.latency('clients', '*', 100);
  const later = await Promise.all(
    ['late', 'not a fault name', 'n1', undefined].map((name) => cluster.connect({ name })),
  );
  for (const client of [early, ...later]) {
    const startMs = performance.now();
    await untilAnswered(() => client.get('k'));
    t.true(performance.now() - startMs >= 95);
  }
  await cluster.latency('late', 'n1', 5);
  t.is((await cluster.toxics()).length, 4);
  await cluster.latency('clients', '*', 0);
  const proxies = await new ClusterProxies(cluster.toxiproxy.url, cluster.name).list();
  t.deepEqual(
    proxies.flatMap(({ from, to, toxics }) => toxics.map(() => `${from}>${to}`)),
    ['late>n1'],
  );
});

test.serial('an unknown zone or option is refused', async (t) => {
  await t.throwsAsync(cluster.connect({ name: 'a', zone: 'eu' }), {
    code: 'INVALID_ARGUMENT',
    message: /has no zones/,
  });
  const misspelled = { name: 'a', levle: 'ONE' };
  await t.throwsAsync(cluster.connect(misspelled), { code: 'INVALID_ARGUMENT', message: /levle/ });
});

test.serial("discovered nodes, added nodes and watches use the client's own proxies", async (t) => {
  const [app] = await Promise.all([
    cluster.connect({ name: 'app3', nodes: cluster.addresses.slice(0, 1) }),
    cluster.add(),
  ]);
  await until(() => connectedNodes(app) === 'n1 n2 n3 n4');

  // Cut only the shared proxies, so that any connection that bypasses the client's own would hang.
  const server = new ClusterProxies(cluster.toxiproxy.url, cluster.name);
  const cut = { label: 'shared', stream: 'upstream', type: 'timeout', attributes: { timeout: 0 } } as const;
  for (const node of cluster.nodes) await server.addToxic({ from: 'clients', to: node.id }, cut);
  await untilAnswered(() => app.put('watched/1', 1));
  const watch = app.watch({ prefix: 'watched/', snapshot: true });
  for await (const { key } of watch) {
    if (key === 'watched/2') break;
    await untilAnswered(() => app.put('watched/2', 2));
  }
  await cluster.heal();

  await cluster.partition('app3 | n1 n2 n3 n4');
  await t.throwsAsync(app.get('watched/2', BRIEFLY));
  const other = await cluster.connect();
  t.is((await untilAnswered(() => other.get('watched/2'))).value, 2);
});
