/** The cluster being benchmarked, with an SDK client and a client that sends no-op echo requests as a baseline. */
import { readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { startCluster, type LocalCluster, type StartClusterOptions } from '../cluster/index.js';
import { GrpcPipeTransport } from '../src/adapters/grpc/grpc-pipe.js';
import { systemClock } from '../src/adapters/system/system-clock.js';
import { systemRandom } from '../src/adapters/system/system-random.js';
import { EchoClient } from './echo.js';
import type { Client } from '../src/index.js';
import { KeySpace } from './load/key-space.js';
import type { MeasuredProcess } from './measure.js';
import { Values } from './load/operations.js';

/** Maximum size of one data set, chosen to fit in the nodes' caches. */
const LOADED_BYTES_MAX = 128 * 1024 * 1024;
const LOAD_BATCH_BYTES = 4 * 1024 * 1024;
const LOAD_BATCH_KEYS = 1024;
/** How long to retry failed puts while preloading data. On a busy machine a node can be briefly unreachable. */
const LOAD_TIMEOUT_MS = 30_000;
const LOAD_PAUSE_MS = 250;

/** The preloaded keys and values for one value size. */
interface DataSet {
  readonly space: KeySpace;
  /** A separate key space, not preloaded, for workloads that only insert. */
  readonly unused: KeySpace;
  readonly values: Values;
}

export class BenchCluster implements AsyncDisposable {
  readonly #dataSets = new Map<number, DataSet>();

  private constructor(
    readonly cluster: LocalCluster,
    readonly client: Client,
    readonly echo: EchoClient,
  ) {}

  static async start({ nodes, replicas, policy }: StartClusterOptions): Promise<BenchCluster> {
    const cluster = await startCluster({ nodes, replicas, policy });
    try {
      const deps = { transport: new GrpcPipeTransport(), clock: systemClock };
      const self = { node: 'bench-echo', incarnation: systemRandom.hex64() };
      const echo = await EchoClient.open(cluster.addresses, { ...deps, client: self });
      return new BenchCluster(cluster, await cluster.connect({ name: 'bench' }), echo);
    } catch (error) {
      await cluster.stop();
      throw error;
    }
  }

  get processes(): readonly MeasuredProcess[] {
    const nodes = this.cluster.nodes.map(({ id, pid }) => ({ name: id, pid }));
    return [{ name: 'client', pid: process.pid }, ...nodes];
  }

  get folder(): string {
    return dirname(this.cluster.file);
  }

  /** Throws with the node's last log line if a node has exited, because the results would be invalid. */
  checkNodes(): void {
    const ended = this.cluster.nodes.find(({ running }) => !running);
    if (ended === undefined) return;
    const lastLogLine = readFileSync(join(ended.folder, 'node.log'), 'utf8').trimEnd().split('\n').at(-1);
    throw new Error(`Node ${ended.id} ended during the run. Its log ends with: ${lastLogLine}`);
  }

  /** Preloads the data set for this value size. Later calls return the same data set. */
  async load(valueBytes: number, keys: number, seed: number): Promise<DataSet> {
    const known = this.#dataSets.get(valueBytes);
    if (known !== undefined) return known;
    const space = new KeySpace(keysThatFit(keys, valueBytes), valueBytes);
    const names = Array.from({ length: space.count }, (_, index) => space.name(index));
    const values = new Values(valueBytes, seed);
    const batch = Math.max(1, Math.min(LOAD_BATCH_KEYS, Math.floor(LOAD_BATCH_BYTES / valueBytes)));
    for (let first = 0; first < names.length; first += batch) {
      await this.#store(names.slice(first, first + batch), values);
    }
    const dataSet = { space, unused: new KeySpace(space.count, valueBytes, 'new'), values };
    this.#dataSets.set(valueBytes, dataSet);
    return dataSet;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.echo.close();
    await this.cluster.stop();
  }

  async #store(names: readonly string[], values: Values): Promise<void> {
    const giveUpMs = performance.now() + LOAD_TIMEOUT_MS;
    for (let missing = names; missing.length > 0;) {
      const entries = await this.client.putMany(
        missing.map((key) => ({ key, value: values.next() })),
        { level: 'QUORUM', allSettled: true },
      );
      const failed = entries.filter((entry) => !entry.ok);
      if (failed.length > 0 && performance.now() >= giveUpMs) throw failed[0]!.error;
      this.checkNodes();
      if (failed.length > 0) await sleep(LOAD_PAUSE_MS);
      missing = failed.map(({ key }) => key);
    }
  }
}

/** Limits the key count so that the values fit in `LOADED_BYTES_MAX`. Returns at least 1. */
function keysThatFit(keys: number, valueBytes: number): number {
  return Math.max(1, Math.min(keys, Math.floor(LOADED_BYTES_MAX / valueBytes)));
}
