/** Distributes a backup's records to the data folders of a new cluster. */
import type { BackupEntry } from '../../adapters/backup/part-files.js';
import { decodeRecord } from '../../adapters/disk/record-codec.js';
import { USERS_KEY } from '../../core/access/permissions.js';
import type { Ring } from '../../core/placement/ring.js';
import type { MetadataChange } from '../../ports/store.js';
import { RestoredNode } from './restored-node.js';
import { StoreBuilder } from './store-builder.js';

/** Nodes that replicate the same keys. The store is built for the first one, and copied to the others. */
interface ReplicaGroup {
  readonly builder: StoreBuilder;
  readonly first: RestoredNode;
  readonly others: RestoredNode[];
}

export class RestoredCluster {
  readonly #nodes: RestoredNode[] = [];
  readonly #groups = new Map<string, ReplicaGroup>();

  constructor(private readonly ring: Ring) {}

  /** @param draft - the empty folder in which the node's data is built */
  async addNode(id: string, draft: string): Promise<void> {
    const node = new RestoredNode(id, draft);
    this.#nodes.push(node);
    const share = this.ring.signature(({ replicas }) => String(replicas.includes(node.id)));
    const group = this.#groups.get(share);
    if (group !== undefined) group.others.push(node);
    else this.#groups.set(share, { builder: await StoreBuilder.open(node.storeFolder), first: node, others: [] });
  }

  /** Writes or deletes each record on its replicas. */
  async write(entries: readonly BackupEntry[]): Promise<void> {
    const records = entries.map(({ key, record }) => ({
      key,
      record: record.length === 0 ? null : decodeRecord(record),
      replicas: this.ring.replicasOf(key),
    }));
    const users = records.find(({ key }) => key === USERS_KEY)?.record?.state?.value;
    if (users) for (const node of this.#nodes) await node.saveUsers(new TextDecoder().decode(users));
    for (const { builder, first } of this.#groups.values())
      await builder.add(records.filter(({ replicas }) => replicas.includes(first.id)));
  }

  /** Completes the temporary folders. */
  async finish(metadataOf: (id: string) => readonly MetadataChange[]): Promise<void> {
    for (const { builder, first, others } of this.#groups.values()) {
      await builder.finish();
      for (const node of others) await builder.copyTo(node.storeFolder);
      const filter = builder.filter.encode();
      for (const node of [first, ...others]) await node.finish(filter, metadataOf(node.id));
    }
  }

  async close(): Promise<void> {
    for (const { builder } of this.#groups.values()) await builder.close();
  }
}
