/** Tests `fulcrum up --zones` and the fault commands that name zones and clients. */
import { readdir } from 'node:fs/promises';
import { join } from 'node:path';
import test from 'ava';
import { ClusterProxies } from '../../../chaos/toxiproxy/cluster-proxies.js';
import { connect } from '../../../src/index.js';
import { untilAnswered } from '../calls/client-helpers.js';
import { cliIn, ownPorts, RunningCli, workFolder } from './run-cli.js';

function jsonIn(folder: string) {
  return async <T = unknown>(...args: string[]): Promise<T> =>
    JSON.parse((await cliIn(folder)(...args, '--json')).out) as T;
}

test.serial('a supervised cluster with zones takes faults on zones and named clients', async (t) => {
  const folder = await workFolder(t);
  const [fulcrum, json] = [cliIn(folder), jsonIn(folder)];
  const up = new RunningCli(folder, ['up', '--zones', 'eu,us,ap', '--no-console', ...(await ownPorts())]);
  t.teardown(async () => {
    up.child.kill('SIGINT');
    await up.finished;
  });
  await up.waitForOutput(/Ctrl-C/);
  t.regex(up.out, /n2 +us .*eu:us 80 ms, eu:ap 180 ms, us:ap 120 ms\n +Clients are in zone eu/s);

  t.is((await fulcrum('chaos', 'client', 'app', '--zone', 'ap')).code, 0);
  t.like(await json('add'), { node: 'n4' });
  const { nodes } = await json<{ nodes: string[] }>('chaos', 'client', 'app');
  const app = await connect({ nodes: nodes.slice(3), discover: false });
  t.teardown(() => app.close());
  const startMs = performance.now();
  await untilAnswered(() => app.get('k', { level: 'ONE' }));
  t.true(performance.now() - startMs >= 175, 'the added node is in eu, and the client in ap');
  t.regex((await fulcrum('chaos', 'partition', 'app | eu')).out, /app > n4 +cut/);
  await t.throwsAsync(app.get('k', { timeoutMs: 1_000 }));
  t.is((await fulcrum('chaos', 'heal')).code, 0);
  t.like(await json('chaos', 'status'), { clients: [{ name: 'app', zone: 'ap' }], faults: [] });

  for (const [command, result] of [
    ['chaos skew eu 0 --drift 1%', { driftPpm: 10_000 }],
    ['chaos pause eu', { state: 'paused' }],
    ['chaos resume eu', { state: 'running' }],
    ['kill eu', { state: 'down', changed: true }],
    ['restart eu', { state: 'up' }],
    ['stop eu', { state: 'down', changed: true }],
  ] as const) {
    const expected = { zone: 'eu', nodes: ['n1', 'n4'].map((node) => ({ node, ...result })) };
    t.like(await json(...command.split(' ')), expected, command);
  }
  t.regex((await fulcrum('kill', 'sa')).err, /no node or zone "sa"/);
  t.regex((await fulcrum('chaos', 'client', 'eu')).err, /the name eu has another meaning/);
});

test.serial('the latency between zones is kept for later starts, and --direct says that it is off', async (t) => {
  const folder = await workFolder(t);
  const [fulcrum, json] = [cliIn(folder), jsonIn(folder)];
  const zoneLatency = { clientZone: 'a', roundTripMs: { 'a:b': 14 } };
  const flags = ['--zones', 'a,b', '--nodes', '2', '--zone-latency', 'a:b=14ms', ...(await ownPorts())];
  t.like(await json('up', '--detach', ...flags), { zoneLatency });
  t.regex((await fulcrum('up', '--detach', '--zone-latency', '5ms')).err, /running with another zone latency/);
  await fulcrum('down');
  t.regex((await fulcrum('up', '--detach', '--direct')).out, /No latency is added between zones.*without proxies/);
  await fulcrum('down');
  t.like(await json('up', '--detach'), { zoneLatency });

  t.is((await fulcrum('zones', 'n2=c')).code, 0);
  const { name, toxiproxy } = await json<{ name: string; toxiproxy: { url: string } }>('chaos', 'status');
  const link = (await new ClusterProxies(toxiproxy.url, name).list()).find(({ from }) => from === 'n1');
  t.deepEqual(
    link?.toxics.map(({ attributes }) => attributes['latency']),
    [30, 30],
    'n2 has the latency of its new zone',
  );
});

test.serial('invalid zone options are refused before anything is written', async (t) => {
  const folder = await workFolder(t);
  const ports = await ownPorts();
  for (const [flags, message] of [
    ['--zones eu,,us', /"" is not a zone name/],
    ['--zone-latency 5ms', /needs a cluster with zones/],
    ['--zones eu,us --zone-latency eu:ap=5ms', /no zone ap/],
    ['--zones eu,us --zone-latency 5ms --direct', /needs the proxies/],
  ] as const) {
    const { code, err } = await cliIn(folder)('up', '--detach', ...ports, ...flags.split(' '));
    t.is(code, 2);
    t.regex(err, message);
  }
  await t.throwsAsync(readdir(join(folder, '.fulcrum')), { code: 'ENOENT' });
});
