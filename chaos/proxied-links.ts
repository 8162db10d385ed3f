/** Manages the lifetime of one cluster's Toxiproxy server and proxies. */
import { spawn } from 'node:child_process';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import type { OrphanCleanup } from '../cluster/processes/orphan-cleanup.js';
import { killAndWait } from '../cluster/processes/signals.js';
import type { Topology } from '../src/core/cluster-file/topology.js';
import { Network, type UpstreamResolver } from './network.js';
import type { NamedClient } from './link-endpoints.js';
import { chooseToxiproxy, type ChosenToxiproxy } from './toxiproxy/toxiproxy-choice.js';
import { writeZoneSettings, type ZoneSettings } from './zone-settings.js';

const PROXY_REAPER_SCRIPT = fileURLToPath(new URL('./toxiproxy/proxy-reaper.js', import.meta.url));

interface ProxiedLinksOptions {
  /** Absolute path of the directory that contains the cluster file. */
  readonly folder: string;
  readonly use?: 'installed' | 'embedded' | undefined;
  /** Stops the proxies when this process exits or is killed. If undefined, they outlive this process. */
  readonly cleanup: OrphanCleanup | undefined;
  /** Chooses each proxy's upstream. Default: the target node's address. */
  readonly upstream?: UpstreamResolver | undefined;
  /** The latency between zones, which is saved in `folder`. */
  readonly zones?: ZoneSettings | undefined;
  /** Whether to prefer the embedded server, because every account can control toxiproxy-server. */
  readonly isPrivate?: boolean | undefined;
}

export class ProxiedLinks {
  #network: Network | undefined;
  #lastUpdate: Promise<unknown> = Promise.resolve();

  private constructor(
    readonly toxiproxy: ChosenToxiproxy,
    private readonly cleanup: OrphanCleanup | undefined,
    private readonly options: Pick<ProxiedLinksOptions, 'upstream' | 'zones'>,
  ) {}

  static async open({
    folder,
    use,
    cleanup,
    upstream,
    zones = {},
    isPrivate = false,
  }: ProxiedLinksOptions): Promise<ProxiedLinks> {
    await writeZoneSettings(folder, zones);
    const logFile = join(folder, 'toxiproxy.log');
    // Prefer the embedded server if zones have latency, so that a latency fault adds to that delay. On a busy
    // connection, toxiproxy-server lets the two delays overlap instead.
    const preferEmbedded = isPrivate || (zones.latency ?? '0') !== '0';
    const toxiproxy = await chooseToxiproxy({ use, preferEmbedded, withParent: cleanup !== undefined, logFile });
    if (toxiproxy.process !== undefined) cleanup?.watch(toxiproxy.process);
    return new ProxiedLinks(toxiproxy, cleanup, { upstream, zones });
  }

  /** The cluster's current proxies. Throws if {@link rewire} has not created them yet. */
  get network(): Network {
    if (this.#network === undefined) throw new Error('the proxies have not been created yet');
    return this.#network;
  }

  /** Creates or replaces the proxies and returns the topology with their addresses. */
  async rewire(topology: Topology): Promise<Topology> {
    await this.releasePorts();
    if (this.toxiproxy.kind === 'given' && this.cleanup !== undefined)
      removeProxiesOnExit(this.toxiproxy.url, topology.name);
    this.#network = await Network.create(this.toxiproxy.url, topology, this.options);
    return this.#network.rewire(topology);
  }

  /** Deletes the cluster's proxies to free their ports. The Toxiproxy server keeps running. */
  async releasePorts(): Promise<void> {
    await this.#network?.close();
  }

  /** Creates proxies for nodes that joined the cluster, and returns the topology with the proxy addresses. */
  async extend(topology: Topology): Promise<Topology> {
    const network = await this.#update(() => Network.extend(this.toxiproxy.url, topology, this.options));
    return network.rewire(topology);
  }

  /** Creates a named client's proxies, unless they exist. */
  async addClient(client: NamedClient): Promise<void> {
    await this.#update(() => this.network.withClient(client));
  }

  /** Runs changes in sequence, so that a node and a client that are added concurrently get a proxy between them. */
  #update(change: () => Promise<Network>): Promise<Network> {
    const run = async (): Promise<Network> => (this.#network = await change());
    const updated = this.#lastUpdate.then(run, run);
    this.#lastUpdate = updated;
    return updated;
  }

  /** Removes the proxies, and stops the server if this process started it. */
  async close(): Promise<void> {
    if (this.toxiproxy.process !== undefined) return killAndWait(this.toxiproxy.process);
    await this.#network?.close().catch(() => undefined);
  }
}

/** Starts a process that removes the cluster's proxies from an external server when this process exits. */
function removeProxiesOnExit(url: string, cluster: string): void {
  const child = spawn(process.execPath, [PROXY_REAPER_SCRIPT, url, cluster], {
    detached: true,
    stdio: ['pipe', 'ignore', 'ignore'],
  });
  child.unref();
  (child.stdin as unknown as { unref?: () => void }).unref?.();
  child.stdin.on('error', () => undefined);
  child.on('error', () => undefined);
}
