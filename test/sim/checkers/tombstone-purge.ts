/**
 * End-of-run check: all replicas purge a deleted key's tombstone, and resending old writes does not resurrect the key.
 */
import type { MutateRequest, Reply, Request } from '../../../src/core/requests/request.js';
import type { SimCluster } from '../cluster/sim-cluster.js';
import type { SimNode } from '../cluster/sim-node.js';
import { describeReply } from './transcript.js';
import { Violation } from './violation.js';

export interface PurgeCheck {
  readonly key: string;
  readonly graceMs: number;
  readonly replicas: readonly SimNode[];
  /** Every acknowledged mutation of the key. Each is resent after the purge. */
  readonly acknowledged: readonly MutateRequest[];
  readonly ask: (node: SimNode, request: Request) => Reply | undefined;
}

const TRIES = 4;
const COLLECT_MS = 6_000;
const PAUSE_MS = 500;

export function checkTombstonePurge(cluster: SimCluster, forgotten: PurgeCheck): void {
  const { key, replicas, acknowledged, ask } = forgotten;
  const isDeleted = replicas.every(({ disk }) => disk.synced(key)?.state?.value === null);
  if (!isDeleted) return;
  collect(cluster, forgotten);
  for (const [index, request] of acknowledged.entries()) {
    const node = replicas[index % replicas.length]!;
    const reply = ask(node, { ...request, timeoutMs: 1_000 });
    if (reply === undefined) throw new Violation('a healed cluster answers', `no reply to a resent write of ${key}`);
  }
  for (const node of replicas) {
    const read = { kind: 'get', key, level: 'ALL', timeoutMs: 1_500, allowStale: false } as const;
    let reply = ask(node, read);
    // Retry, because a read at ALL fails while a replica is briefly suspected to be down.
    for (let attempt = 1; attempt < TRIES && reply?.kind === 'error'; attempt += 1) {
      cluster.run(cluster.scheduler.nowMs + PAUSE_MS);
      reply = ask(node, read);
    }
    if (reply?.kind === 'value' && reply.value === null) continue;
    const what = reply === undefined ? 'no answer' : describeReply(reply);
    throw new Violation('deleted keys stay deleted', `${key} was purged, but ${node.name} returned ${what}`);
  }
}

function collect(cluster: SimCluster, { key, replicas, graceMs }: PurgeCheck): void {
  for (let attempt = 0; attempt < TRIES; attempt += 1) {
    cluster.run(cluster.scheduler.nowMs + graceMs + 100);
    let collected: boolean | undefined;
    replicas[0]!.collect(key, (all) => {
      collected = all;
    });
    cluster.run(cluster.scheduler.nowMs + COLLECT_MS, () => collected !== undefined);
    if (collected === true) return;
  }
  const held = replicas.map(({ name, disk }) => `${name} ${JSON.stringify(disk.synced(key))}`);
  throw new Violation('a tombstone held by all replicas is purged', `${key}: ${held.join('; ')}`);
}
