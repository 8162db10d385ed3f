/** Test helper that runs `fulcrum gateway` as a child process. */
import type { LocalCluster } from '../../../cluster/index.js';
import { RunningCli } from '../cli/run-cli.js';

export interface GatewayProcess {
  readonly cli: RunningCli;
  readonly url: string;
}

/** Starts a gateway on a free port and resolves once it listens. Test teardown kills the process. */
export async function startGatewayProcess(
  t: { teardown: (run: () => void) => void },
  cluster: LocalCluster,
  ...more: string[]
): Promise<GatewayProcess> {
  const cli = new RunningCli('.', ['gateway', '--cluster', cluster.file, '--port', '0', '--json', ...more]);
  t.teardown(() => void cli.child.kill('SIGKILL'));
  await cli.waitForOutput(/\}\n/);
  return { cli, url: (JSON.parse(cli.out) as { url: string }).url };
}
