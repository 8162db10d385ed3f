/** The console, `top` and `balance` with an outdated cluster file. Each node has its own folder and loopback address. */
import { cpSync, existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import test, { type ExecutionContext } from 'ava';
import { randomPortRange } from '../../../cluster/processes/ports.js';
import { readinessAt } from '../../../cluster/processes/readiness.js';
import { waitUntil } from '../../../cluster/processes/wait.js';
import { readClusterFile, writeClusterFile } from '../../../src/adapters/cluster-file/cluster-file.js';
import { nodeNamed, parseTopology } from '../../../src/core/cluster-file/topology.js';
import type { ClusterLive } from '../../../src/core/live/cluster-stats.js';
import type { L4NodeStats } from '../../../src/edge/balancer/l4-node.js';
import { consoleClient } from '../../console/console-client.js';
import { HANG_TIMEOUT_MS, until } from '../../until.js';
import { RunningCli } from '../cli/run-cli.js';

const root = mkdtempSync(join(tmpdir(), 'fulcrum-views-'));
const started: RunningCli[] = [];
const nodes = new Map<string, RunningCli>();
/** The members and their current addresses. */
const addresses = new Map<string, string>();
let tools: Awaited<ReturnType<typeof startTools>>;

const fileOn = (machine: string): string => join(root, machine, 'cluster.json');

function run(machine: string, ...args: string[]): RunningCli {
  const file = args[0] === 'node' || args.includes('--nodes') ? [] : ['--cluster', 'cluster.json'];
  started.push(new RunningCli(join(root, machine), [...args, ...file]));
  return started.at(-1)!;
}

async function kill(...processes: RunningCli[]): Promise<void> {
  for (const { child } of processes) child.kill('SIGKILL');
  await Promise.all(processes.map(({ finished }) => finished));
}

async function startNode(id: string): Promise<void> {
  const { address, http } = nodeNamed((await readClusterFile(fileOn(id)))!.topology, id);
  addresses.set(id, address);
  nodes.set(id, run(id, 'node', '--id', id));
  await until(async () => (await readinessAt(http))?.ready === true);
}

async function startConsole(machine: string) {
  const cli = run(machine, 'console', '--json', '--port', '0');
  await cli.waitForOutput(/\}\n$/);
  return { cli, ...consoleClient((JSON.parse(cli.out) as { console: string }).console) };
}

async function startTools() {
  const [top, balance] = [run('admin', 'top', '--json'), run('admin', 'balance', '--json', '--port', '0')];
  await Promise.all([top, balance].map((cli) => cli.waitForOutput(/\}\n/)));
  return { top, balance, page: await startConsole('admin') };
}

/** Checks the tools that have run from the start, and newly started ones. */
async function allShowMembers(t: ExecutionContext, dead?: string): Promise<void> {
  const expected = [...addresses]
    .sort(([a], [b]) => a.localeCompare(b))
    .map(([id, address]) => [id, address, id === dead ? 'silent' : 'up']);
  const later = await startTools();
  for (const { top, page } of [tools, later]) {
    let shown: unknown;
    await waitUntil(async () => {
      const live = JSON.parse(top.out.split('\n').at(-2)!) as ClusterLive;
      shown = {
        top: live.nodes.map(({ node, address, state }) => [node, address, state]),
        page: (await page.state()).nodes.map(({ id, address, state }) => [id, address, state]),
      };
      return isDeepStrictEqual(shown, { top: expected, page: expected });
    }, HANG_TIMEOUT_MS);
    t.deepEqual(shown, { top: expected, page: expected });
  }
  const listening = JSON.parse(later.balance.out.split('\n')[0]!) as { nodes: L4NodeStats[] };
  t.deepEqual(new Map(listening.nodes.map(({ node, address }) => [node, address])), addresses);
  await kill(later.top, later.balance, later.page.cli);
}

test.before(async () => {
  const port = await randomPortRange(2);
  const listed = [1, 2, 3].map((n) => ({
    id: `n${n}`,
    address: `127.0.0.2${n}:${port}`,
    http: `127.0.0.2${n}:${port + 1}`,
    // The same path on two machines.
    folder: n === 2 ? 'n2' : 'data',
  }));
  await writeClusterFile(fileOn('admin'), parseTopology({ name: 'views', nodes: listed }));
  for (const { id } of listed) cpSync(join(root, 'admin'), join(root, id), { recursive: true });
  await Promise.all(listed.map(({ id }) => startNode(id)));
  tools = await startTools();
});

test.after.always(async () => {
  await kill(...started);
  rmSync(root, { recursive: true, force: true });
});

test.serial("a console in one node's folder controls no other node", async (t) => {
  const { cli, state, control } = await startConsole('n1');
  await kill(nodes.get('n2')!);
  t.like(await state(), { nodes: [{ canKill: true }, { canKill: false }, { canKill: false }] });
  t.regex(await (await control({ do: 'restart', node: 'n2' })).text(), /n2 does not run from this console's folder/);
  t.is((await control({ do: 'heal' })).status, 200);
  t.false(existsSync(join(root, 'n1', 'n2')));
  await kill(cli);
  await startNode('n2');
});

test.serial('a node that joined from another machine appears, also when it is dead', async (t) => {
  cpSync(join(root, 'admin', 'cluster.secret'), join(root, 'n4', 'cluster.secret'));
  const joining = run('n4', 'node', '--join', addresses.get('n1')!, '--id', 'n4', '--host', '127.0.0.24');
  await joining.waitForOutput(/n4 joined/);
  addresses.set('n4', nodeNamed((await readClusterFile(fileOn('n4')))!.topology, 'n4').address);
  await kill(joining);
  await allShowMembers(t, 'n4');
  await startNode('n4');
  await tools.balance.waitForOutput(/"nodeUp","node":"n4"/);
});

test.serial('a removed node disappears', async (t) => {
  const { code, err } = await run('n4', 'remove', 'n1', '--nodes', addresses.get('n2')!).finished;
  t.is(code, 0, err);
  addresses.delete('n1');
  await allShowMembers(t);
  await tools.balance.waitForOutput(/"nodeRemoved","node":"n1"/);
});

test.serial('a node is followed to its new address', async (t) => {
  await kill(nodes.get('n3')!);
  writeFileSync(fileOn('n3'), readFileSync(fileOn('n3'), 'utf8').replaceAll('127.0.0.23', '127.0.0.33'));
  await startNode('n3');
  await tools.balance.waitForOutput(/"node":"n3","movedTo":"127\.0\.0\.33:/);
  await allShowMembers(t);
});

test.serial('a stopped cluster has an unknown policy, and no message advises starting it here', async (t) => {
  await kill(...nodes.values());
  for (const command of [['top', '--once'], ['console']]) {
    const { err } = await run('admin', ...command).finished;
    t.regex(err, /No node answers/);
    t.notRegex(err, /fulcrum up/);
  }
  t.notRegex(await (await tools.page.control({ do: 'cut', a: 'n2', b: 'n3' })).text(), /fulcrum up/);
  await until(async () => (await tools.page.state()).cluster.policy === null);
  t.like(await tools.page.state(), { cluster: { replicas: null }, conflictCount: null });
});
