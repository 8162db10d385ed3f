/** Clients reach different nodes through `fulcrum balance`, and all of them write to one key meanwhile. */
import { setTimeout as sleep } from 'node:timers/promises';
import { startCluster } from '../../../cluster/index.js';
import { RunningCli } from '../cli/run-cli.js';
import { testCondition } from './suite.js';

const BETWEEN_WRITES_MS = 20;
const LISTENING = /"event":"listening".*?"address":"([^"]+)"/;

testCondition({
  async setUp(onEnd) {
    const cluster = await startCluster();
    onEnd(() => cluster.stop());
    // With `--nodes`, the health checks only connect, so a node that is slow on a busy machine keeps its clients.
    const balancer = new RunningCli('.', ['balance', '--port', '0', '--nodes', cluster.addresses.join(), '--json']);
    onEnd(() => balancer.child.kill('SIGKILL'));
    await balancer.waitForOutput(LISTENING);
    return { nodes: [LISTENING.exec(balancer.out)![1]!], discover: false };
  },
  load: (client) => client.put('load', 1, { timeoutMs: 30_000 }).then(() => sleep(BETWEEN_WRITES_MS)),
  callers: 2,
  checksClose: true,
});
