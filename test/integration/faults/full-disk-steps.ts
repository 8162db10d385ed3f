/** Steps that the tests of full disks share. */
import { randomBytes } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { ExecutionContext } from 'ava';
import type { LocalCluster } from '../../../cluster/index.js';
import { isDiskFullError, isFull } from '../../../src/core/storage/disk-space.js';
import type { NodeReadiness } from '../../../src/edge/status/readiness.js';
import type { Client } from '../../../src/index.js';
import { until } from '../../until.js';
import { refusal, untilAnswered } from '../calls/client-helpers.js';

export const VALUE = randomBytes(32 * 1024);

export async function readinessOf(cluster: LocalCluster, index: number): Promise<NodeReadiness> {
  return (await (await fetch(`http://${cluster.nodes[index]!.http}/readyz`)).json()) as NodeReadiness;
}

export async function isNodeFull(cluster: LocalCluster, index: number): Promise<boolean> {
  return isFull((await readinessOf(cluster, index)).disk!.level);
}

export function logOf(cluster: LocalCluster, index: number): Promise<string> {
  return readFile(join(cluster.nodes[index]!.folder, 'node.log'), 'utf8');
}

/** Writes a batch of new keys. Returns those that were stored, and whether a full disk refused any. */
export async function putBatch(client: Client, prefix: string, value: Uint8Array = VALUE, count = 16) {
  const entries = Array.from({ length: count }, (_, index) => ({ key: `${prefix}/${index}`, value }));
  const results = await client.putMany(entries, { timeoutMs: 30_000, allSettled: true });
  return {
    stored: results.filter(({ ok }) => ok).map(({ key }) => key),
    isRefused: results.some((result) => !result.ok && isDiskFullError(result.error)),
  };
}

/** Writes new keys until the cluster refuses one, and returns the stored ones. */
export async function fillCluster(client: Client, prefix: string, value?: Uint8Array, count?: number) {
  const keys: string[] = [];
  for (let batch = 0; ; batch += 1) {
    const { stored, isRefused } = await putBatch(client, `${prefix}/${batch}`, value, count);
    keys.push(...stored);
    if (isRefused) return keys;
  }
}

export async function assertDiskFull(t: ExecutionContext, call: Promise<unknown>): Promise<void> {
  const error = await refusal(call);
  t.like(error, { code: 'OVERLOADED', definite: true, retryable: false }, error.message);
  t.regex(error.message, /the disk is full on n\d.*Nothing was written/);
}

export async function deleteAll(client: Client, keys: readonly string[]): Promise<void> {
  for (let at = 0; at < keys.length; at += 64)
    await Promise.all(keys.slice(at, at + 64).map((key) => untilAnswered(() => client.delete(key))));
}

export async function assertReadable(t: ExecutionContext, client: Client, keys: readonly string[]): Promise<void> {
  const lost: string[] = [];
  for (const key of keys) {
    const { value } = await untilAnswered(() => client.get<Uint8Array>(key, { level: 'QUORUM' }));
    if (value === undefined || !VALUE.equals(value)) lost.push(key);
  }
  t.deepEqual(lost, []);
}

/** Waits until every node refuses new data. A node accepts it until heartbeats tell it that its peers are full. */
export async function untilRefusing(cluster: LocalCluster): Promise<void> {
  for (const address of cluster.addresses) {
    const client = await cluster.connect({ nodes: [address], discover: false });
    await until(async () => (await putBatch(client, 'probe', new Uint8Array(1), 1)).isRefused);
  }
}

/** Waits until no node is full and a write reaches every replica. */
export async function untilWritable(cluster: LocalCluster, client: Client): Promise<void> {
  for (const index of cluster.nodes.keys()) await until(async () => !(await isNodeFull(cluster, index)));
  await until(() =>
    client.put('resumed', true, { level: 'ALL' }).then(
      () => true,
      () => false,
    ),
  );
}
