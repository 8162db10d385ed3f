/**
 * Clusters shared by the serial tests of one file, because starting nodes takes longer than most tests.
 * Data is kept between tests, so each test must use its own keys.
 */
import test from 'ava';
import { startChaosCluster, type ChaosCluster, type StartChaosClusterOptions } from '../../chaos/index.js';
import { startCluster, type LocalCluster, type StartClusterOptions } from '../../cluster/index.js';
import { awaitLinks } from '../../cluster/processes/readiness.js';
import type { Client, ClientOptions } from '../../src/index.js';

interface Teardown {
  teardown(run: () => Promise<void>): void;
}

const USUAL: StartClusterOptions = { nodes: 3, replicas: 3, policy: 'PC/EC' };

/**
 * Keeps one cluster running for reuse. Requesting other options starts a new one, so group tests that use the same
 * options.
 */
class Shared<Options extends StartClusterOptions, Cluster extends LocalCluster> {
  #current: { readonly shape: string; readonly cluster: Cluster } | undefined;

  constructor(
    private readonly start: (options: Options) => Promise<Cluster>,
    private readonly heal: (cluster: Cluster) => Promise<void>,
  ) {}

  /** Returns a cluster with these options. Faults left by the previous test are healed here, on reuse. */
  async like(options: Options, owner = ''): Promise<Cluster> {
    const shape = JSON.stringify({ ...USUAL, ...options, owner });
    if (this.#current?.shape === shape) await this.heal(this.#current.cluster);
    else {
      await this.stop();
      this.#current = { shape, cluster: await this.start(options) };
    }
    return this.#current.cluster;
  }

  async stop(): Promise<void> {
    const last = this.#current;
    this.#current = undefined;
    await last?.cluster.stop();
  }
}

const plain = new Shared<StartClusterOptions, LocalCluster>(startCluster, runAll);
const chaosClusters = new Shared<StartChaosClusterOptions, ChaosCluster>(startChaosCluster, async (cluster) => {
  await cluster.heal();
  await runAll(cluster);
});

test.after.always('the shared clusters are stopped', () => Promise.all([plain.stop(), chaosClusters.stop()]));

/**
 * Returns a shared cluster with all nodes running and connected. If `owner` is set, only tests with the same owner have
 * written to it.
 */
export function sharedCluster(options: StartClusterOptions = {}, owner?: string): Promise<LocalCluster> {
  return plain.like(options, owner);
}

/** Like {@link sharedCluster}, with support for network faults. */
export function sharedChaosCluster(options: StartChaosClusterOptions = {}): Promise<ChaosCluster> {
  return chaosClusters.like(options);
}

/** A client of a shared cluster; closed when the test is over. */
export async function clientOf(t: Teardown, cluster: LocalCluster, options: ClientOptions = {}): Promise<Client> {
  const client = await cluster.connect(options);
  t.teardown(() => client.close());
  return client;
}

async function runAll(cluster: LocalCluster): Promise<void> {
  await Promise.all(cluster.nodes.map(({ id, running }) => (running ? cluster.resume(id) : cluster.restart(id))));
  await awaitLinks(cluster.nodes);
}
