/** Checks that the nodes, zones and clients that a scenario names exist. Each check returns a message, or undefined. */
import { smallestZone, zoneAt, type ZonedNode } from '../../cluster/planned-zones.js';
import { messageOf } from '../../src/core/errors.js';
import { EVERY_NODE } from '../faults/link-faults.js';
import { parsePartition } from '../faults/partition-expression.js';
import type { NamedClient, LinkEndpoints } from '../link-endpoints.js';
import type { Action } from './actions.js';
import type { Step } from './scenario.js';

/** Returns every node that exists at some time in a run. `steps` must be in order of time. */
export function nodesOfRun(initial: number, zones: readonly string[], steps: readonly Step[]): ZonedNode[] {
  const nodes = Array.from({ length: initial }, (_, index) => ({ id: `n${index + 1}`, zone: zoneAt(zones, index) }));
  let members = [...nodes];
  for (const { action } of steps) {
    if (action.kind === 'remove') members = members.filter(({ id, zone }) => ![id, zone].includes(action.node));
    if (action.kind !== 'add') continue;
    const node = {
      id: `n${nodes.length + 1}`,
      zone: zones.find((zone) => zone === action.zone) ?? smallestZone(members),
    };
    nodes.push(node);
    members.push(node);
  }
  return nodes;
}

export function actionProblem(action: Action, parties: LinkEndpoints): string | undefined {
  if (action.kind === 'partition') return catchErrorMessage(() => parsePartition(action.expression, parties));
  if (action.kind === 'add' && action.zone !== undefined && !parties.zones.includes(action.zone)) {
    return `there is no zone ${action.zone}: list it on the "zones" line`;
  }
  if ('node' in action) return nodeProblem(action.node, parties);
  if (!('from' in action)) return undefined;
  const ends = [action.from, action.to];
  if (ends.every((name) => parties.isClient(name))) return 'clients connect only to nodes, so one end must be a node';
  const unknown = ends.find((name) => name !== EVERY_NODE && !parties.names.includes(name));
  return unknown === undefined ? undefined : `there is no node ${unknown}, only ${parties.names.join(', ')}`;
}

/** Checks a name that must be a node or a zone. */
export function nodeProblem(name: string, { nodes, zones }: LinkEndpoints): string | undefined {
  const known = [...nodes, ...zones];
  return known.includes(name) ? undefined : `there is no node ${name}, only ${known.join(', ')}`;
}

export function clientProblem(client: NamedClient, parties: LinkEndpoints): string | undefined {
  const isBuiltIn = /^(?:any|final|at-n\d+)$/.test(client.name);
  return isBuiltIn
    ? `every run has a client called ${client.name}. Choose another name`
    : parties.clientProblem(client);
}

/** Returns the message of the error that `check` throws, without its final full stop. */
export function catchErrorMessage(check: () => unknown): string | undefined {
  try {
    check();
    return undefined;
  } catch (error) {
    return messageOf(error).replace(/\.$/, '');
  }
}
