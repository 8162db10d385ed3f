/** Resolves a name that may be a node or a zone, and acts on the selected nodes together. */
import { invalidArgument } from '../src/core/errors.js';
import { zoneNames, type ZonedNode } from './planned-zones.js';

/** Returns the node with this ID, or else the nodes of the zone with this name. Empty if there is neither. */
export function nodesMatching<Node extends ZonedNode>(nodes: readonly Node[], name: string): Node[] {
  const node = nodes.find(({ id }) => id === name);
  return node === undefined ? nodes.filter(({ zone }) => zone !== undefined && zone === name) : [node];
}

/** Like {@link nodesMatching}, but throws INVALID_ARGUMENT, listing the valid names, if nothing matches. */
export function selectNodes<Node extends ZonedNode>(nodes: readonly Node[], name: string): Node[] {
  const selected = nodesMatching(nodes, name);
  if (selected.length > 0) return selected;
  const ids = nodes.map(({ id }) => id).join(', ');
  const zones = zoneNames(nodes).join(', ');
  throw invalidArgument(
    zones === ''
      ? `There is no node ${JSON.stringify(name)}. The nodes are ${ids}.`
      : `There is no node or zone ${JSON.stringify(name)}. The nodes are ${ids}, and the zones are ${zones}.`,
  );
}

/**
 * Like `Promise.all`, but rejects only after every action has settled, so that cleanup never starts while an action is
 * still running.
 */
export async function allFinished<T>(actions: readonly Promise<T>[]): Promise<T[]> {
  await Promise.allSettled(actions);
  return Promise.all(actions);
}
