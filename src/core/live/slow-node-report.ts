/** Merges the nodes' reports of a slow node, and describes it to an operator. */
import type { SlowCause, SlowNode } from '../peers/slow-node.js';

/**
 * Returns the slow node that most reports name. Reports of other nodes come first, because they know the cause best and
 * the slow node's own report may be old.
 */
export function mergedSlowNode(
  reports: readonly (readonly [reporter: string, slowNode: SlowNode | undefined])[],
): SlowNode | undefined {
  const named = reports.flatMap(([reporter, slowNode]) => (slowNode === undefined ? [] : [{ reporter, ...slowNode }]));
  const votes = ({ node }: SlowNode): number => named.filter((one) => one.node === node).length;
  const isOwn = ({ reporter, node }: (typeof named)[number]): number => Number(reporter === node);
  const [best] = named.sort((a, b) => votes(b) - votes(a) || isOwn(a) - isOwn(b));
  return best && { node: best.node, cause: best.cause };
}

const CAUSE_TEXTS: Readonly<Record<SlowCause, readonly [symptom: string, check: string]>> = {
  cpu: ['its process runs late', 'its CPU limit, swapping and other processes on its machine'],
  disk: ['its disk syncs slowly', 'the disk and other processes that write to it'],
  network: ['its links to the other nodes are slow', 'its network for delay, packet loss and saturation'],
  unresponsive: ['it has stopped answering', 'its process, machine and network'],
};

/** Describes the cause, the effect and what to check. Returns no lines if no node is slow. */
export function slowNodeLines(slowNode: SlowNode | undefined): string[] {
  if (slowNode === undefined) return [];
  const { node, cause } = slowNode;
  // A newer node may report a cause that this release does not know.
  const [symptom, check] = Object.hasOwn(CAUSE_TEXTS, cause) ? CAUSE_TEXTS[cause] : ['see its log', 'its machine'];
  return [
    `${node} is slow (${cause}): ${symptom}. Check ${check}.`,
    'It still votes, but does not coordinate and is asked last. Calls at ALL wait for it.',
  ];
}
