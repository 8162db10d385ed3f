/** The cluster as a client sees it. */
import type { Policy } from '../../core/policy.js';
import type { Hello } from '../../ports/pipe.js';
import type { NodeChannel } from './node-channel.js';

export interface ClusterView {
  readonly name: string;
  readonly policy: Policy;
  /** The replication factor. */
  readonly replicas: number;
  readonly nodes: readonly {
    readonly id: string;
    /** Absent in a cluster without zones. */
    readonly zone?: string | undefined;
    readonly address: string;
    readonly connected: boolean;
  }[];
}

/** Builds the view from a node's hello message. `pipeTo` returns the connection to a node, if there is one. */
export function viewOf(
  { cluster, policy, replicas, nodes, zones }: Hello,
  pipeTo: (id: string) => NodeChannel | undefined,
): ClusterView {
  const seen = nodes.map(({ id, address }) => {
    const pipe = pipeTo(id);
    return {
      id,
      ...(zones && { zone: zones[id] }),
      address: pipe?.address ?? address,
      connected: pipe?.open === true && !pipe.isSilent,
    };
  });
  return { name: cluster, policy, replicas, nodes: seen };
}
