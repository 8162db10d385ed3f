/** Long streams through nginx: more than its default body limit, and reloads, which drain connections with GOAWAY. */
import { setTimeout as sleep } from 'node:timers/promises';
import test from 'ava';
import { startCluster } from '../../../cluster/index.js';
import { connect } from '../../../src/index.js';
import { node, NOWHERE } from '../../adapters/grpc/link-node.js';
import { FakeKv, get, startWire, TestPipe } from '../../adapters/transport-harness.js';
import { until } from '../../until.js';
import { checkAwkwardKeys } from './awkward-keys.js';
import { NGINX, startNginx } from './nginx.js';

const withNginx = NGINX === undefined ? test.serial.skip : test.serial;

for (const [settings, title] of [
  [undefined, 'the documented settings carry 4 MiB on one stream'],
  [
    'server { listen 8401 http2; location / { grpc_pass grpc://10.0.0.1:7401; } }',
    'the default settings cut a stream after 1 MiB',
  ],
] as const) {
  withNginx(title, async (t) => {
    const { server } = await startWire();
    t.teardown(() => server.stop());
    const { addresses } = await startNginx(t, [server.address], settings);
    const client = new TestPipe(addresses[0]!);
    t.teardown(() => client.pipe.close());
    await client.ask(get('first'));
    for (let id = 0; id < 64; id += 1) client.pipe.echo([{ id, key: '', value: new Uint8Array(64 * 1024) }]);
    await until(() => client.echoes.length === 64 || client.reason !== undefined, 'the stream has settled');
    t.is(client.echoes.length === 64, settings === undefined, client.reason?.message);
  });
}

withNginx('awkward keys and the errors that name them pass through', async (t) => {
  await using cluster = await startCluster({ nodes: 1 });
  const { addresses } = await startNginx(t, [cluster.nodes[0]!.address]);
  await checkAwkwardKeys(t, addresses[0]!);
});

withNginx('a call in flight finishes on the old connection while new calls use the new one', async (t) => {
  const fake = new FakeKv();
  const held: (() => void)[] = [];
  const { server } = await startWire({
    kv: {
      execute: (request, done) => {
        if (request.kind === 'get' && request.key === 'held') held.push(() => fake.execute(request, done));
        else fake.execute(request, done);
      },
    },
  });
  t.teardown(() => server.stop());
  const nginx = await startNginx(t, [server.address]);
  await using db = await connect({ nodes: [...nginx.addresses], discover: false });
  const slow = db.get('held', { timeoutMs: 30_000 });
  await until(() => held.length > 0, 'the call has arrived');
  const reloaded = nginx.reload();
  for (let call = 0; call < 50; call += 1) await db.get('other').then(() => sleep(10));
  held[0]!();
  t.false((await slow).found);
  await reloaded;
});

withNginx('the SDK leaves a proxy that is shutting down, although it cannot open a new connection', async (t) => {
  const { server } = await startWire();
  t.teardown(() => server.stop());
  const nginx = await startNginx(t, [server.address]);
  await using db = await connect({ nodes: [...nginx.addresses], discover: false });
  await nginx.quit();
  t.false(db.cluster.nodes[0]!.connected);
});

withNginx('a link moves to a new connection without going down, and keeps the old one for its replies', async (t) => {
  const [a, b] = [node('a'), node('b')];
  await b.start({ a: NOWHERE });
  t.teardown(() => b.stop());
  const nginx = await startNginx(t, [b.server.address]);
  await a.start({ b: nginx.addresses[0]! });
  t.teardown(() => a.stop());
  await until(() => a.ups.length === 1, 'the link is up');
  const replies: (() => void)[] = [];
  b.asked = (_from, _position, _frame, respond) =>
    void replies.push(() => respond({ kind: 'uniform', to: 1, bulk: false, indexes: null, reply: 'accepted' }));
  a.links.send(['b'], { kind: 'heartbeat', sentMs: 1 });
  a.isAwaitingReplies = true;
  await until(() => replies.length === 1, 'the request has arrived');
  const reloaded = nginx.reload();
  await until(() => a.logged.lines.some((line) => line.includes('after GOAWAY')), 'the link has moved');
  a.links.send(['b'], { kind: 'heartbeat', sentMs: 2 });
  await until(() => replies.length === 2, 'the new connection carries requests');
  for (const reply of replies) reply();
  await until(() => a.answers.length === 2, 'both connections have delivered their reply');
  a.isAwaitingReplies = false;
  await reloaded;
  t.deepEqual([a.ups.length, a.downs], [1, []]);
});

withNginx('reloads under load fail no call and lose no watched change', async (t) => {
  const cluster = await startCluster();
  t.teardown(() => cluster.stop());
  const nginx = await startNginx(
    t,
    cluster.nodes.map(({ address }) => address),
  );
  const disconnects: unknown[] = [];
  await using db = await connect({ ...cluster.credentials, nodes: [...nginx.addresses], discover: false });
  await until(() => db.cluster.nodes.every(({ connected }) => connected), 'every node is connected');
  db.onEvent((event) => {
    if (event.kind === 'connection' && !event.connected) disconnects.push(event);
  });
  const seen = new Set<string>();
  const watch = db.watch({ prefix: 'load/' });
  const watching = (async () => {
    for await (const { key } of watch) seen.add(key);
  })();
  await watch.begun;
  await db.put('load/0', 0, { timeoutMs: 30_000 });
  await until(() => seen.size > 0, 'the watch delivers changes');
  let written = 0;
  const stop = new AbortController();
  const writers = Array.from({ length: 8 }, async () => {
    while (!stop.signal.aborted) await db.put(`load/${(written += 1)}`, 'x'.repeat(1_000), { timeoutMs: 30_000 });
  });
  const reloading = (async () => {
    for (let reload = 0; reload < 3; reload += 1) await nginx.reload();
  })();
  await Promise.all([...writers, reloading.finally(() => stop.abort())]);
  await until(() => seen.size === written + 1, 'the watch has reported every write');
  await watch.return();
  await watching;
  t.deepEqual(disconnects, []);
});
