/** `fulcrum console`, attached to clusters that it did not start. */
import { join } from 'node:path';
import test, { type ExecutionContext } from 'ava';
import { startCluster } from '../../../cluster/index.js';
import { randomFreePorts } from '../../../cluster/processes/ports.js';
import { connect, connectAdmin } from '../../../src/index.js';
import { consoleClient } from '../../console/console-client.js';
import { until } from '../../until.js';
import { cliIn, ownPorts, RunningCli, workFolder } from './run-cli.js';
import { untilAnswered } from '../calls/client-helpers.js';

const MINUTES_5 = 300_000;

async function attach(t: ExecutionContext, folder: string, args: readonly string[], env: NodeJS.ProcessEnv = {}) {
  const cli = new RunningCli(folder, ['console', '--json', '--port', '0', ...args], undefined, env);
  const stop = () => {
    cli.child.kill('SIGTERM');
    return cli.finished;
  };
  t.teardown(async () => {
    await stop();
  });
  await cli.waitForOutput(/\}\n$/);
  const { console: url } = JSON.parse(cli.out) as { readonly console: string };
  t.truthy(url, cli.out);
  return { url, stop, ...consoleClient(url) };
}

test.serial('from one address, the console shows all nodes and their traffic, and offers no faults', async (t) => {
  t.timeout(MINUTES_5);
  const cluster = await startCluster({ counterfactuals: 1 });
  t.teardown(() => cluster.stop());
  const folder = await workFolder(t);
  const seed = ['--nodes', cluster.addresses[0]!];
  const { url, state, control, stop } = await attach(t, folder, seed);
  const openPage = await fetch(new URL('/api/events', url));
  const db = await cluster.connect({ timeoutMs: 30_000 });
  for (const key of ['a', 'b', 'c']) await untilAnswered(() => db.put(key, 1, { level: 'ALL', opId: key }));
  await untilAnswered(() => db.delete('c', { level: 'ALL' }));
  let view = await state();
  await until(async () => {
    await db.get('a', { level: 'QUORUM' });
    view = await state();
    return (
      view.traffic.tradeOff.startsWith('Reads at ONE') &&
      view.traffic.levels.QUORUM.answered > 0 &&
      view.nodes.every(({ keys }) => keys === 2)
    );
  });
  t.like(view, { cluster: { canCut: false, canKill: false }, load: { running: false } });
  t.deepEqual(Object.keys(view.traffic.levels.QUORUM.guarantees), ['linearizable']);
  t.is(view.nodes.filter(({ version, diskBytes, memoryBytes }) => version && diskBytes && memoryBytes).length, 3);
  t.deepEqual(
    (await db.page()).items.map(({ key }) => key),
    ['a', 'b'],
  );
  for (const fault of [{ do: 'kill', node: 'n1' }, { do: 'heal' }, { do: 'cut', a: 'n1', b: 'n2' }] as const)
    t.is((await control(fault)).status, 400);
  t.regex((await cliIn(folder)('console', ...seed, '--port', new URL(url).port)).err, /cannot listen.*another --port/);
  await openPage.body!.cancel();

  // Only reads at QUORUM and ALL repair replicas, so browsing must not cause any.
  const repairingReads = () =>
    Promise.all(
      cluster.nodes.map(async ({ http }) => {
        const metrics = await (await fetch(`http://${http}/metrics`)).text();
        return metrics.match(/^fulcrum_request_duration_seconds_count.*"get".*"(?:QUORUM|ALL)".*$/gm) ?? [];
      }),
    );
  const before = await repairingReads();
  t.not(before.flat().length, 0);
  for (const request of [
    { do: 'list', prefix: '' },
    { do: 'read', key: 'a' },
    { do: 'inspect', key: 'a' },
  ] as const)
    await consoleClient(url).keys(request);
  t.deepEqual(await repairingReads(), before);

  await cluster.add();
  await cluster.kill('n1');
  await until(async () => (await state()).nodes.map((node) => node.state).join() === 'silent,up,up,up');
  await cluster.restart('n1');
  await until(async () => (await state()).nodes.reduce((sum, { keys = NaN }) => sum + keys, 0) === 6);
  t.is((await stop()).code, 0);
});

test.serial('on a detached cluster, the console injects faults and edits keys by compare-and-set', async (t) => {
  t.timeout(MINUTES_5);
  const folder = await workFolder(t);
  const ports = await ownPorts();
  t.is((await cliIn(folder)('up', '--detach', '--chaos', ...ports)).code, 0);
  const { state, control, keys, stop } = await attach(t, folder, []);
  t.like((await state()).cluster, { canCut: true, canKill: true });
  const configured = { nodes: [{ address: `127.0.0.1:${ports[1]!}` }] };
  t.like(await state(), configured);
  t.like(JSON.parse((await cliIn(folder)('top', '--once', '--json')).out), configured);
  const db = await connect({ cluster: join(folder, '.fulcrum'), timeoutMs: 30_000 });
  t.teardown(() => db.close());
  const names = Array.from({ length: 25 }, (_, i) => `user/${10 + i}`);
  await Promise.all(
    [...names, 'zoo'].map((key) => untilAnswered(() => db.put(key, { n: 1 }, { level: 'ALL', ttlMs: 3_600_000 }))),
  );
  const first = await keys({ do: 'list', prefix: 'user/' });
  const second = await keys({ do: 'list', prefix: 'user/', cursor: first.nextCursor });
  t.deepEqual(
    [...first.items, ...second.items].map(({ key }) => key),
    names,
  );

  const key = 'user/10';
  const save = {
    do: 'save',
    key,
    format: 'json',
    text: '{"n":2}',
    expect: (await keys({ do: 'read', key })).version,
  } as const;
  const saved = await keys(save);
  t.like(await db.get(key), { value: { n: 2 }, expiresAtMs: first.items[0]!.expiresAtMs! });
  await t.throwsAsync(keys(save), { message: /^409 .*has changed/ });
  await t.throwsAsync(keys({ do: 'delete', key, expect: save.expect }), { message: /^409/ });
  await t.throwsAsync(keys({ ...save, format: 'text', text: 'x'.repeat(2_000_000) }), { message: /^400 .*at most/ });
  const { version } = await keys({ ...save, expect: saved.version, ttlMs: 0 });
  t.is((await db.get(key)).expiresAtMs, undefined);
  await keys({ do: 'delete', key, expect: version });
  t.false((await db.get(key)).found);

  t.is((await control({ do: 'partition', apart: ['n1'] })).status, 200);
  await until(async () => (await state()).nodes.map((node) => node.state).join() === 'not-ready,up,up');
  // Repeat the requests, so that the isolated node gets its turn.
  for (const name of names.slice(1, 7)) {
    t.is((await keys({ do: 'list', prefix: name })).items.length, 1);
    await keys({ ...save, key: name, expect: (await keys({ do: 'read', key: name })).version });
    t.like(await keys({ do: 'inspect', key: name }), {
      verdict: 'diverged',
      replicas: [{ node: 'n1', state: 'behind' }],
    });
  }

  t.is((await control({ do: 'kill', node: 'n3' })).status, 200);
  t.is((await control({ do: 'heal' })).status, 200);
  t.is((await stop()).code, 0);
  await until(() =>
    db.get('zoo', { level: 'ALL' }).then(
      ({ found }) => found,
      () => false,
    ),
  );
});

test.serial('with TLS and users, the console has the permissions of the user who starts it', async (t) => {
  t.timeout(MINUTES_5);
  const folder = await workFolder(t);
  const fulcrum = cliIn(folder);
  for (const args of [
    ['up', '--detach', '--nodes', '1', ...(await ownPorts())],
    ['down'],
    ['certs', 'create'],
    ['up', '--detach'],
    ['put', 'shop/1', 'book'],
    ['put', 'private', 'x'],
  ]) {
    const { code, err } = await fulcrum(...args);
    t.is(code, 0, err);
  }
  const admin = await connectAdmin({ cluster: join(folder, '.fulcrum') });
  t.teardown(() => admin.close());
  const reader = await admin.addUser('ada', { read: ['shop/'] });
  const operator = await admin.addUser('ops', { admin: [''] });
  const [node] = (await (await attach(t, folder, [])).state()).nodes;
  const as = (token: string) => ({ FULCRUM_URL: `fulcrum://${token}@${node!.address}/?tls=.fulcrum/certs&cert=root` });

  const ops = await attach(t, folder, [], as(operator));
  await until(async () => {
    const { nodes, traffic } = await ops.state();
    return nodes[0]?.keys === 2 && traffic.silent.length === 0;
  });

  const { state, control, keys } = await attach(t, folder, [], as(reader));
  t.false((await state()).cluster.canMonitor);
  t.deepEqual((await keys({ do: 'list', prefix: '' })).items, [{ key: 'shop/1', preview: 'book' }]);
  const { version } = await keys({ do: 'read', key: 'shop/1' });
  for (const request of [
    { do: 'read', key: 'private' },
    { do: 'inspect', key: 'private' },
    { do: 'delete', key: 'shop/1', expect: version },
  ] as const)
    await t.throwsAsync(keys(request), { message: /^403 .*PERMISSION_DENIED/ });
  t.is((await control({ do: 'policy', policy: 'PA/EL' })).status, 403);
  t.regex((await new RunningCli(folder, ['console'], undefined, as('ada:wrong')).finished).err, /UNAUTHENTICATED/);
});

test.serial('the console does not start without a running cluster, or on a public address without TLS', async (t) => {
  const fulcrum = cliIn(await workFolder(t));
  const nodes = ['--nodes', `127.0.0.1:${(await randomFreePorts(1))[0]!}`];
  t.regex((await fulcrum('console')).err, /There is no cluster/);
  t.regex((await fulcrum('console', ...nodes)).err, /No node answers/);
  t.regex((await fulcrum('console', ...nodes, '--host', '0.0.0.0')).err, /--insecure/);
});
