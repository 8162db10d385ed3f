import { join } from 'node:path';
import test from 'ava';
import { randomFreePorts } from '../../../cluster/processes/ports.js';
import { waitUntil } from '../../../cluster/processes/wait.js';
import type { ConsoleView } from '../../../src/console/api.js';
import { consoleClient } from '../../console/console-client.js';
import { cliIn, hasRunningNodes, ownPorts, RunningCli, workFolder } from './run-cli.js';

const WAIT_MS = 60_000;

/** Runs `up` in the foreground on reserved ports and waits until the cluster is ready. */
async function up(t: { teardown: (run: () => Promise<void>) => void }, ...args: string[]) {
  const folder = await workFolder(t);
  const [port = 0] = await randomFreePorts(1);
  const ports = [...(await ownPorts()), '--console-port', String(port)];
  const cli = new RunningCli(folder, ['up', '--json', ...ports, ...args]);
  t.teardown(async () => {
    cli.child.kill('SIGTERM');
    await cli.finished;
  });
  await cli.waitForOutput(/\n$/);
  return { cli, folder, fulcrum: cliIn(folder), ...(JSON.parse(cli.out) as { readonly console?: string }) };
}

let shared: Awaited<ReturnType<typeof up>>;
const cleanUps: (() => Promise<void>)[] = [];

test.before(async () => {
  shared = await up({ teardown: (cleanUp) => void cleanUps.unshift(cleanUp) }, '--chaos');
});
test.after.always(async () => {
  for (const cleanUp of cleanUps) await cleanUp();
});

test.serial('up --chaos serves a console that cuts links, and kills nodes and starts them again', async (t) => {
  const { state, control } = consoleClient(shared.console!);
  t.true((await state()).cluster.canCut);
  const cut = await control({ do: 'cut', a: 'n1', b: 'n2' });
  t.is(cut.status, 200);
  t.is(((await cut.json()) as ConsoleView).links.find(({ a, b }) => a === 'n1' && b === 'n2')?.state, 'cut');
  t.is((await control({ do: 'kill', node: 'n3' })).status, 200);
  t.is((await state()).nodes.find(({ id }) => id === 'n3')?.state, 'down');
  const healed = await control({ do: 'heal' });
  t.is(healed.status, 200, await healed.clone().text());
  const { nodes, links } = await state();
  t.true(nodes.every((node) => node.state === 'up') && links.every((link) => link.state === 'up'));
});

test.serial('the console and fulcrum chaos show each other’s faults, and each heals those of the other', async (t) => {
  const { console: address, fulcrum } = shared;
  const { state, control } = consoleClient(address!);
  const faults = async () =>
    (JSON.parse((await fulcrum('chaos', 'status', '--json')).out) as { readonly faults: readonly unknown[] }).faults;
  await control({ do: 'partition', apart: ['n1'] });
  t.is((await faults()).length, 4);
  t.is((await fulcrum('chaos', 'heal')).code, 0);
  t.deepEqual((await state()).sides, [['n1', 'n2', 'n3']]);
  t.is((await fulcrum('chaos', 'partition', 'n1 n2 | n3')).code, 0);
  t.is((await fulcrum('chaos', 'disk', 'n1', '20ms')).code, 0);
  t.like(await state(), { sides: [['n1', 'n2'], ['n3']], nodes: [{ inside: 'disk 20 ms slower' }] });
  t.is((await control({ do: 'heal' })).status, 200);
  t.deepEqual(await faults(), []);
  t.is((await state()).nodes[0]?.inside, undefined);
});

// This is the last test on the shared cluster, because it changes the members.
test.serial('the console shows an added node, can cut its links, and drops a removed node', async (t) => {
  const { console: address, fulcrum } = shared;
  const { state, control } = consoleClient(address!);
  const shows = (nodes: string): Promise<boolean> =>
    waitUntil(async () => (await state()).nodes.map(({ id }) => id).join() === nodes, WAIT_MS);
  t.is((await fulcrum('add')).code, 0);
  t.true(await shows('n1,n2,n3,n4'));
  t.is((await control({ do: 'cut', a: 'n1', b: 'n4' })).status, 200);
  t.is((await state()).links.find(({ a, b }) => a === 'n1' && b === 'n4')?.state, 'cut');
  t.is((await control({ do: 'heal' })).status, 200);
  t.is((await fulcrum('remove', 'n2')).code, 0);
  t.true(await shows('n1,n3,n4'));
});

for (const signal of ['SIGINT', 'SIGKILL'] as const) {
  test.serial(`the next start restores the policy after ${signal} interrupts a tour`, async (t) => {
    const { cli, folder, console: address, fulcrum } = await up(t, '--chaos', '--policy', 'PA/EL');
    const { control } = consoleClient(address!);
    // On a busy machine a tour step may time out and roll back, so retry it.
    const isCut = async (): Promise<boolean> => {
      const toured = await control({ do: 'tour', step: 3, page: 'test' });
      const { cluster, sides } = (await toured.json()) as ConsoleView;
      return cluster.policy === 'PA/EC' && sides.length === 2;
    };
    t.true(await waitUntil(isCut, 2 * WAIT_MS));
    cli.child.kill(signal);
    await cli.finished;
    // After SIGKILL, the nodes stop by themselves.
    t.true(await waitUntil(() => !hasRunningNodes(join(folder, '.fulcrum')), WAIT_MS));
    const again = await fulcrum('up', '--detach');
    t.is(again.code, 0, again.err);
    t.is(/guided tour/.test(again.err), signal === 'SIGKILL', again.err);
    const { policy } = JSON.parse((await fulcrum('status', '--json')).out) as { readonly policy: string };
    t.is(policy, 'PA/EL', again.err);
  });
}

test.serial('--direct overrides --chaos, and --no-console disables the console', async (t) => {
  const { console: address } = await up(t, '--chaos', '--direct', '--nodes', '1');
  t.false((await consoleClient(address!).state()).cluster.canCut);
  t.is((await up(t, '--no-console', '--nodes', '1')).console, undefined);
});
