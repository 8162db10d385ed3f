/** Tests `fulcrum chaos` against a cluster started with `fulcrum up`. */
import test from 'ava';
import { processState } from '../../../cluster/processes/process-state.js';
import { waitUntil } from '../../../cluster/processes/wait.js';
import { connect } from '../../../src/index.js';
import { cliIn, ownPorts, RunningCli, workFolder } from './run-cli.js';

const WAIT_MS = 60_000;

interface Status {
  readonly toxiproxy: { readonly kind: string; readonly url: string } | null;
  readonly nodes: readonly { readonly id: string; readonly state: string; readonly inside?: string | null }[];
  readonly faults: readonly { readonly label: string; readonly from: string; readonly to: string }[];
}

test.serial('chaos injects, lists and heals network, process, clock and disk faults', async (t) => {
  const folder = await workFolder(t);
  const fulcrum = cliIn(folder);
  t.is((await fulcrum('up', '--chaos', '--detach', ...(await ownPorts()))).code, 0);
  t.is((await fulcrum('put', 'key', 'before', '--level', 'ALL')).code, 0);
  const status = async (): Promise<Status> => JSON.parse((await fulcrum('chaos', 'status', '--json')).out) as Status;
  const { toxiproxy, faults } = await status();
  t.truthy(toxiproxy);
  t.deepEqual(faults, []);

  const cut = await fulcrum('chaos', 'partition', 'n1 | n2 n3');
  t.is(cut.code, 0);
  t.regex(cut.out, /n1 > n2 +cut/);
  t.is((await fulcrum('chaos', 'latency', 'n2', 'n3', '20ms', '--jitter', '5ms')).code, 0);
  t.is((await fulcrum('chaos', 'pause', 'n1')).code, 0);
  t.is((await fulcrum('put', 'key', 'during')).code, 0);
  const hurt = await status();
  t.deepEqual(
    hurt.nodes.map(({ state }) => state),
    ['paused', 'running', 'running'],
  );
  t.is(hurt.faults.length, 5);
  t.is((await fulcrum('chaos', 'resume', 'n1')).code, 0);
  t.is((await fulcrum('chaos', 'kill', 'n1')).code, 0);
  const skewed = await fulcrum('chaos', 'skew', 'n2', '+1h', '--drift', '5%', '--json');
  t.is(skewed.code, 0, skewed.err);
  const clock = JSON.parse(skewed.out) as { clockErrorMs: number; driftPpm: number };
  t.true(clock.clockErrorMs >= 3_600_000);
  t.is(clock.driftPpm, 50_000);
  t.is((await fulcrum('chaos', 'disk', 'n2', '20ms')).code, 0);
  t.regex((await fulcrum('chaos', 'status')).out, /n2 running, .*clock \+36\d+ ms.*disk 20 ms slower/);
  t.truthy((await status()).nodes[1]?.inside);

  const healed = JSON.parse((await fulcrum('chaos', 'heal', '--json')).out) as { started: string[]; healed: unknown[] };
  t.deepEqual(healed.started, ['n1']);
  t.is(healed.healed.length, 5);
  const after = await status();
  t.deepEqual(after.faults, []);
  t.is(after.nodes[1]?.inside, null);
  t.is((await fulcrum('get', 'key', '--level', 'ALL')).out, 'during');

  t.is((await fulcrum('chaos', 'partition', 'n1 | n4')).code, 2);
  t.is((await fulcrum('chaos', 'resume', 'n9')).code, 2);
  t.is((await fulcrum('chaos', 'skew', 'n1', 'soon')).code, 2);
  t.is((await fulcrum('chaos', 'disk', 'n7', 'stalled')).code, 2);
  t.is((await fulcrum('chaos', 'weather')).code, 2);
  t.is((await fulcrum('chaos')).code, 2);
  t.is((await fulcrum('down')).code, 0);
  if (toxiproxy?.kind !== 'given') await t.throwsAsync(fetch(`${toxiproxy?.url}/version`));
});

test.serial('chaos flips bits and fills a disk, lists both faults and heals them', async (t) => {
  const fulcrum = cliIn(await workFolder(t));
  await fulcrum('up', '--chaos', '--detach', '--nodes', '2', ...(await ownPorts()));
  await fulcrum('put', 'large', 'x'.repeat(600), '--level', 'ALL');
  // The command waits for the checkpoint that writes the value to a value file.
  const flipped = await fulcrum('chaos', 'flip-bits', 'n1', '1', '--any-key', '--json');
  t.like(JSON.parse(flipped.out), { node: 'n1', bits: 1, flipped: [{ key: 'large' }] });
  t.like(await fulcrum('chaos', 'disk', 'n1', 'full'), { code: 0, out: 'n1: disk full\n' });
  t.regex((await fulcrum('put', 'key', 'value')).err, /the disk is full on n1/);
  t.regex((await fulcrum('chaos', 'status')).out, /n1 running, disk full, 1 bit flipped/);

  t.regex((await fulcrum('chaos', 'heal')).out, /n1: a scrub repaired 1 of 1 damaged record\)/);
  t.regex((await fulcrum('chaos', 'status')).out, /n1 running\n/);
  t.like(await fulcrum('put', 'key', 'value'), { code: 0 });
});

test.serial('network and clock faults fail on a cluster without proxies, and suggest up --chaos', async (t) => {
  const folder = await workFolder(t);
  const fulcrum = cliIn(folder);
  await fulcrum('up', '--detach', '--nodes', '2', ...(await ownPorts()));
  const { code, err } = await fulcrum('chaos', 'partition', 'n1 | n2');
  t.is(code, 3);
  t.regex(err, /Cluster .* runs without proxies.*npx fulcrum down && npx fulcrum up --chaos/);
  const { out } = await fulcrum('chaos', 'latency', 'n1', 'n2', '10ms', '--json');
  t.is((JSON.parse(out) as { error: { code: string } }).error.code, 'UNAVAILABLE');
  const skewed = await fulcrum('chaos', 'skew', 'n1', '+1h');
  t.is(skewed.code, 2);
  t.regex(skewed.err, /fault injection is not enabled.*up --chaos/);
  const flipped = await fulcrum('chaos', 'flip-bits', 'n1', '1');
  t.is(flipped.code, 2);
  t.regex(flipped.err, /only in a local Fulcrum cluster with chaos enabled.*up --chaos/);
  t.regex((await fulcrum('up', '--chaos', '--detach')).err, /is already running without proxies/);
  t.is((await fulcrum('chaos', 'pause', 'n2')).code, 0);
  t.is((await fulcrum('chaos', 'heal')).code, 0);
  t.is((JSON.parse((await fulcrum('chaos', 'status', '--json')).out) as Status).toxiproxy, null);
  await fulcrum('down');
  t.is((await fulcrum('up', '--chaos', '--detach')).code, 0);
  t.is((await fulcrum('chaos', 'partition', 'n1 | n2')).code, 0);
  await fulcrum('down');
  t.is((await fulcrum('up', '--detach')).code, 0);
  t.is((await fulcrum('chaos', 'partition', 'n1 | n2')).code, 3);
});

for (const signal of ['SIGINT', 'SIGKILL'] as const) {
  test.serial(`the proxies exit when a foreground up receives ${signal}`, async (t) => {
    const folder = await workFolder(t);
    const up = new RunningCli(folder, [
      'up',
      '--chaos',
      '--json',
      '--no-console',
      '--nodes',
      '2',
      ...(await ownPorts()),
    ]);
    t.teardown(() => up.child.kill('SIGKILL'));
    await up.waitForOutput(/\n$/);
    const { nodes } = JSON.parse(up.out) as { nodes: { pid: number }[] };
    const { out } = await cliIn(folder)('chaos', 'status', '--json');
    const { toxiproxy } = JSON.parse(out) as Status;
    t.is((await cliIn(folder)('chaos', 'partition', 'n1 > n2')).code, 0);
    up.child.kill(signal);
    await up.finished;
    t.true(await waitUntil(() => nodes.every(({ pid }) => processState(pid) === 'gone'), WAIT_MS));
    if (toxiproxy?.kind === 'given') return;
    const isSilent = (): Promise<boolean> =>
      fetch(`${toxiproxy?.url}/version`).then(
        () => false,
        () => true,
      );
    t.true(await waitUntil(isSilent, WAIT_MS));
  });
}

test.serial('client faults apply at the well-known gRPC port, which stays the same across restarts', async (t) => {
  const fulcrum = cliIn(await workFolder(t));
  const ports = await ownPorts();
  const address = `127.0.0.1:${ports[ports.indexOf('--grpc-port') + 1]}`;
  const up = async (...flags: readonly string[]): Promise<void> => {
    const { out } = await fulcrum('up', '--detach', '--json', ...flags);
    t.like(JSON.parse(out), { nodes: [{ address }] });
  };
  await up('--chaos', '--nodes', '1', ...ports);
  const client = await connect(address);
  t.teardown(() => client.close());
  await client.put('key', 'kept');
  t.like(await fulcrum('chaos', 'partition', 'clients | n1'), { code: 0 });
  await t.throwsAsync(client.get('key', { timeoutMs: 500 }));
  await fulcrum('chaos', 'kill', 'n1');
  await up('--chaos');
  t.like(await fulcrum('add'), { code: 0 });
  await fulcrum('down');
  await up();
  t.is((await fulcrum('get', 'key')).out, 'kept');
});

test.serial('faults reach a node that was removed and added again under the same name', async (t) => {
  const fulcrum = cliIn(await workFolder(t));
  for (const command of [
    ['up', '--chaos', '--detach', '--nodes', '4', ...(await ownPorts())],
    ['remove', 'n4'],
    ['add'],
    ['chaos', 'partition', 'isolate n4'],
    ['chaos', 'heal'],
  ]) {
    const { code, err } = await fulcrum(...command);
    t.is(code, 0, `${command.join(' ')}: ${err}`);
  }
});

test.serial('the scenarios are listed, and an unknown one is refused with their names', async (t) => {
  const cli = cliIn(await workFolder(t));
  const listed = JSON.parse((await cli('chaos', 'scenarios', '--json')).out) as { name: string }[];
  t.true(listed.some(({ name }) => name === 'split-brain'));
  const { code, err } = await cli('chaos', 'run', 'split-brian');
  t.is(code, 2);
  t.regex(err, /split-brain/);
});
