/** Consistent hashing with virtual nodes: the placement of a cluster without zones. */
import { VIRTUAL_NODES } from '../defaults.js';
import { hashText } from '../util/hash.js';
import type { HashRanges } from './hash-ranges.js';

/** Returns one range per virtual node. Its replicas are the owner and the next distinct nodes on the ring. */
export function virtualNodeRanges(nodes: readonly string[], replicas: number, perNode = VIRTUAL_NODES): HashRanges {
  const names = [...new Set(nodes)];
  const count = Math.min(replicas, names.length);
  const points = names
    .flatMap((node) => Array.from({ length: perNode }, (_, index) => ({ at: hashText(`${node}#${index}`), node })))
    .sort((a, b) => a.at - b.at || (a.node < b.node ? -1 : 1));
  const replicasFrom = (start: number): string[] => {
    const found = new Set<string>();
    for (let i = start; found.size < count; i += 1) found.add(points[i % points.length]!.node);
    return [...found];
  };
  return { ends: Uint32Array.from(points, ({ at }) => at), replicas: points.map((_, index) => replicasFrom(index)) };
}
