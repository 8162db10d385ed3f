/** Test helper that runs `fulcrum redis` as a child process. */
import type { LocalCluster } from '../../../cluster/index.js';
import { RunningCli } from '../cli/run-cli.js';

export interface RedisProcess {
  readonly cli: RunningCli;
  readonly port: number;
}

/** Starts a Redis endpoint on a free port and resolves once it listens. Test teardown kills the process. */
export async function startRedisProcess(
  t: { teardown: (run: () => void) => void },
  cluster: LocalCluster,
  ...more: string[]
): Promise<RedisProcess> {
  const cli = new RunningCli('.', ['redis', '--cluster', cluster.file, '--port', '0', '--json', ...more]);
  t.teardown(() => void cli.child.kill('SIGKILL'));
  await cli.waitForOutput(/\}\n/);
  return { cli, port: (JSON.parse(cli.out) as { port: number }).port };
}
