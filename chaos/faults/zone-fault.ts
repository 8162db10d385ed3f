/** Extends a fault of one node to a whole zone. */
import { allFinished, nodesMatching } from '../../cluster/node-selection.js';
import type { ZonedNode } from '../../cluster/planned-zones.js';
import type { Fault } from './fault.js';

/** Returns the fault of the named node, or one fault that affects all nodes of the named zone at the same time. */
export function onNodeOrZone(nodes: readonly ZonedNode[], name: string, faultOf: (id: string) => Fault): Fault {
  const selected = nodesMatching(nodes, name);
  // Treat an unknown name as a node ID, because a fault may be created before its node joins.
  if (selected.every(({ id }) => id === name)) return faultOf(name);
  const faults = selected.map(({ id }) => faultOf(id));
  return {
    description: `zone ${name}: ${faults.map(({ description }) => description).join(', ')}`,
    async inject() {
      await allFinished(faults.map((fault) => fault.inject()));
    },
    probe: async () => (await allFinished(faults.map((fault) => fault.probe()))).find((why) => why !== undefined),
    effect: () => faults.flatMap((fault) => fault.effect?.() ?? []).join('; ') || undefined,
    async heal() {
      await allFinished(faults.map((fault) => fault.heal()));
    },
  };
}
