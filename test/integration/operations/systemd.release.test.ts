/** Runs the packaged unit under real systemd, which is the first process of each node's machine. */
import test from 'ava';
import { until } from '../../until.js';
import { canRunSystemd, Network } from './machines.js';
import { pack, Site } from './site.js';
import { addNode, deploy } from './steps.js';

const withSystemd = canRunSystemd ? test.serial : test.serial.skip;
const RUNNING = { SubState: 'running', Result: 'success', ExecMainCode: '0', ExecMainStatus: '0', NRestarts: '0' };
/** `ExecMainCode` 1 means that the process exited, and was not ended by a signal. */
const EXITED = { ...RUNNING, SubState: 'dead', ExecMainCode: '1' };

let network: Network | undefined;
let site: Site;

test.after.always(() => network?.close());

const on = (id: string, script: string): Promise<string> => site.members.get(id)!.run(script);
const clusterReady = (): Promise<string> => site.administrator.run('until npx fulcrum status; do sleep 1; done');

async function unitOf(id: string): Promise<typeof RUNNING> {
  const lines = await on(id, `sudo systemctl show --property ${Object.keys(RUNNING).join(',')} fulcrum@${id}`);
  return Object.fromEntries(lines.split('\n').map((line) => line.split('='))) as typeof RUNNING;
}

/** Returns the unit's state after its process has ended. It is `auto-restart` if systemd will start it again. */
function unitAfterExit(id: string): Promise<typeof RUNNING> {
  return until(async () => {
    const unit = await unitOf(id);
    return ['dead', 'failed', 'auto-restart'].includes(unit.SubState) && unit;
  });
}

withSystemd('the unit runs the first nodes and a joined node, which can write only their folder', async (t) => {
  network = await Network.create(['npm', 'npx']);
  site = await Site.create(network, `cp /mnt/files/${await pack(network)} .`);
  await site.walk(t, [deploy, addNode]);
  await site.load!.stop();
  await site.onMembers(async (_, id) => t.deepEqual(await unitOf(id), RUNNING));
  const touch = 'sudo nsenter --mount --target $(pgrep -o -u fulcrum) touch /opt/fulcrum/file';
  await t.throwsAsync(on('n1', touch), { message: /Read-only file system/ });
});

withSystemd('a joined node is restarted after kill -9', async (t) => {
  await on('n4', 'sudo systemctl kill --signal KILL --kill-who main fulcrum@n4');
  await until(async () => (await unitOf('n4')).NRestarts !== '0');
  await clusterReady();
  t.deepEqual(await unitOf('n4'), { ...RUNNING, NRestarts: '1' });
});

withSystemd('a stopped node exits with 0', async (t) => {
  await on('n2', 'sudo systemctl stop fulcrum@n2');
  t.deepEqual(await unitOf('n2'), EXITED);
});

withSystemd('a node with an invalid option is not restarted', async (t) => {
  await on('n2', 'echo OPTIONS=--unknown | sudo tee /etc/default/fulcrum; sudo systemctl start fulcrum@n2');
  t.deepEqual(await unitAfterExit('n2'), { ...EXITED, SubState: 'failed', Result: 'exit-code', ExecMainStatus: '2' });
  await on('n2', 'sudo rm /etc/default/fulcrum; sudo systemctl start fulcrum@n2');
  await clusterReady();
});

withSystemd('a removed node exits with 0 and is not restarted', async (t) => {
  await site.administrator.run('npx fulcrum remove n1');
  t.deepEqual(await unitAfterExit('n1'), EXITED);
});
