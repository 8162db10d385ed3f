/** The client connects through `fulcrum balance`, so each new connection may reach a different node. */
import { startCluster } from '../../../cluster/index.js';
import { RunningCli } from '../cli/run-cli.js';
import { testConnectionMode } from './suite.js';

const LISTENING = /"event":"listening".*?"address":"([^"]+)"/;

testConnectionMode(async (onEnd) => {
  const cluster = await startCluster();
  onEnd(() => cluster.stop());
  const balancer = new RunningCli('.', ['balance', '--port', '0', '--cluster', cluster.file, '--json']);
  onEnd(() => balancer.child.kill('SIGKILL'));
  await balancer.waitForOutput(LISTENING);
  return { nodes: [LISTENING.exec(balancer.out)![1]!], discover: false };
});
