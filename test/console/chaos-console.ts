/** Starts a console on a real cluster with fault-injection proxies. */
import { startChaosCluster, type ChaosCluster, type StartChaosClusterOptions } from '../../chaos/chaos-cluster.js';
import { readClusterFile } from '../../src/adapters/cluster-file/cluster-file.js';
import { startConsole } from '../../src/bin/console/start-console.js';

export interface ChaosConsole {
  readonly cluster: ChaosCluster;
  readonly url: string;
  stop(): Promise<void>;
}

export async function startChaosConsole(options: StartChaosClusterOptions = {}): Promise<ChaosConsole> {
  const cluster = await startChaosCluster({ nodes: 3, toxiproxy: 'embedded', ...options });
  try {
    const file = (await readClusterFile(cluster.file))!;
    const console = await startConsole({ cluster: file, network: cluster.network, port: 0 });
    const stop = async (): Promise<void> => {
      await console.close();
      await cluster.stop();
    };
    return { cluster, url: console.url, stop };
  } catch (error) {
    await cluster.stop();
    throw error;
  }
}
