/** Makes reads of real nodes fail, and checks that the nodes resume by themselves. Needs Linux. */
import { readdirSync, rmSync, statSync, symlinkSync } from 'node:fs';
import { dirname, join } from 'node:path';
import type { ExecutionContext } from 'ava';
import { startCluster, type LocalCluster } from '../../../cluster/index.js';
import { readinessAt } from '../../../cluster/processes/readiness.js';
import { until } from '../../until.js';
import { putAll, untilAnswered } from '../calls/client-helpers.js';
import { workFolder } from '../cli/run-cli.js';
import type { ReadFault } from './failing-reads.js';
import * as disk from './value-damage.js';

export const FILES = {
  tables: '\\.ldb',
  values: '\\.val',
  manifest: 'MANIFEST-\\d+',
  wal: 'log/\\d+\\.log',
  folder: '/n\\d/.*',
};

export interface Outage extends ReadFault {
  readonly nodes: readonly string[];
  /** Whether the errors begin before the nodes start, after a crash. */
  readonly isAtStart: boolean;
  /** Runs while the errors last. */
  readonly meanwhile?: () => Promise<unknown>;
}

/** More than the three attempts of one read. */
const FAILURES_MIN = 6;
const keysOf = (prefix: string): string[] => Array.from({ length: 20 }, (_, index) => `${prefix}/${index}`);
const [SMALL, LARGE] = [keysOf('small'), keysOf('large')];

export class FailingCluster {
  readonly #expected = new Map<string, Buffer>();
  #generation = 0;

  private constructor(
    private readonly t: ExecutionContext,
    readonly cluster: LocalCluster,
  ) {}

  /** The keys are in tables only, unless `hasValueFiles`, which takes ten seconds longer. */
  static async start(t: ExecutionContext, nodes: number, hasValueFiles: boolean): Promise<FailingCluster> {
    t.timeout(280_000);
    const before = process.env['NODE_OPTIONS'] ?? '';
    process.env['NODE_OPTIONS'] = `${before} --import ${new URL('failing-reads.js', import.meta.url).href}`;
    t.teardown(() => void (process.env['NODE_OPTIONS'] = before));
    const cluster = await startCluster({ nodes, folder: await workFolder(t) });
    t.teardown(() => cluster.stop());
    const failing = new FailingCluster(t, cluster);
    if (hasValueFiles) await disk.fill(cluster, LARGE);
    for (const key of hasValueFiles ? LARGE : []) failing.#expected.set(key, disk.valueOf(key));
    await failing.#put(SMALL);
    return failing;
  }

  /** Holds the errors until every affected node has met them repeatedly, and then checks every key. */
  async survive({ nodes, isAtStart, meanwhile, ...fault }: Outage): Promise<void> {
    const { cluster, t } = this;
    // A start turns LevelDB's log into a table, and empties the caches.
    await this.#restartAll();
    // The second write of a key is logged as an operation, which a start replays on the stored value.
    if (isAtStart)
      for (const _ of [1, 2]) await this.#put([...this.#expected.keys()].filter((key) => key.endsWith('1')));
    if (isAtStart) await Promise.all(nodes.map((id) => cluster.kill(id)));
    for (const id of nodes) this.fail(id, fault);
    const started = Promise.allSettled(isAtStart ? nodes.map((id) => cluster.restart(id)) : []);
    const hasMetErrors = (id: string): boolean => this.#failuresOf(id) >= FAILURES_MIN;
    if (isAtStart) await Promise.race([started, until(() => nodes.every(hasMetErrors))]);
    else await Promise.all(nodes.map((id) => this.#readUntilFailing(id, fault)));
    await meanwhile?.();
    for (const id of nodes) this.heal(id);
    for (const result of await started) if (result.status === 'rejected') throw result.reason;
    const checkStores = (): boolean =>
      t.deepEqual(this.damagedNodes(), [], JSON.stringify({ nodes, isAtStart, fault }));
    checkStores();
    await this.checkKeys();
    checkStores();
  }

  fail(id: string, fault: ReadFault): void {
    rmSync(this.#path(`${id}.failures`), { force: true });
    symlinkSync(JSON.stringify(fault), this.#path(`${id}.fault`));
  }

  heal(id: string): void {
    rmSync(this.#path(`${id}.fault`));
  }

  /** Returns the nodes that have marked a store as damaged, or have moved one aside. */
  damagedNodes(): string[] {
    const isDamaged = (folder: string): boolean => readdirSync(folder).some((name) => name.startsWith('damaged'));
    return this.cluster.nodes.filter(({ folder }) => isDamaged(folder)).map(({ id }) => id);
  }

  async checkKeys(): Promise<void> {
    const { cluster, t } = this;
    for (const { id, http } of cluster.nodes)
      await until(async () => {
        if (!cluster.nodes.find((node) => node.id === id)!.running) throw new Error(`${id} has exited`);
        return (await readinessAt(http))?.ready === true;
      });
    const client = await cluster.connect(disk.PATIENT);
    for (const [key, value] of this.#expected)
      t.deepEqual(
        Buffer.from((await untilAnswered(() => client.get<Uint8Array>(key, { level: 'ALL' }))).value!),
        value,
      );
    await client.close();
  }

  /** Reads until the node has stopped serving or, for value files, which do not stop it, has met the error often. */
  async #readUntilFailing(id: string, { files, errno }: ReadFault): Promise<void> {
    const { http, address } = this.cluster.nodes.find((node) => node.id === id)!;
    const hasFailed = async (): Promise<boolean> =>
      files === FILES.values
        ? this.#failuresOf(id) >= LARGE.length + FAILURES_MIN
        : new RegExp(`is starting: .*${errno}`).test((await readinessAt(http))?.reason ?? '');
    const options = { nodes: [address], discover: false, timeoutMs: 500 };
    await until(async () => {
      const client = await this.cluster.connect(options).catch(() => undefined);
      await client?.getMany([...this.#expected.keys()], { level: 'ONE', allSettled: true });
      await client?.count().catch(() => undefined);
      await client?.close();
      return this.damagedNodes().includes(id) || hasFailed();
    });
  }

  /** Overwrites the small keys with the nodes that are ready. */
  overwrite(): Promise<void> {
    return this.#put(SMALL, 'QUORUM');
  }

  async #put(keys: readonly string[], level: 'QUORUM' | 'ALL' = 'ALL'): Promise<void> {
    this.#generation += 1;
    const sizeOf = (key: string): number => (SMALL.includes(key) ? 100 : disk.VALUE_BYTES);
    const entries = keys.map((key) => ({ key, value: disk.valueOf(key, this.#generation).subarray(0, sizeOf(key)) }));
    const client = await this.cluster.connect(disk.PATIENT);
    await putAll(client, entries, level);
    await client.close();
    for (const { key, value } of entries) this.#expected.set(key, value);
  }

  async #restartAll(): Promise<void> {
    const { cluster } = this;
    await Promise.all(cluster.nodes.map(({ id }) => cluster.restart(id)));
  }

  #failuresOf(id: string): number {
    return statSync(this.#path(`${id}.failures`), { throwIfNoEntry: false })?.size ?? 0;
  }

  #path(name: string): string {
    return join(dirname(this.cluster.file), name);
  }
}
