/** Compares the nodes' policies. They can differ while a partition keeps a change from reaching every node. */
import type { Policy } from '../policy.js';

export interface PolicyAgreement {
  /** True if the nodes run different policies. Different epochs of one policy do not count. */
  readonly policyDiffers: boolean;
  /** The ids of the nodes that run each policy. Nodes that did not respond are left out. */
  readonly nodesByPolicy: Readonly<Partial<Record<Policy, readonly string[]>>>;
}

export function policyAgreement(
  nodes: readonly (readonly [id: string, policy: Policy | undefined])[],
): PolicyAgreement {
  const nodesByPolicy: Partial<Record<Policy, string[]>> = {};
  for (const [id, policy] of nodes) if (policy !== undefined) (nodesByPolicy[policy] ??= []).push(id);
  return { policyDiffers: Object.keys(nodesByPolicy).length > 1, nodesByPolicy };
}

/** Describes a disagreement and its remedy in two lines. Returns no lines if the nodes agree. */
export function disagreementLines({ policyDiffers, nodesByPolicy }: PolicyAgreement): string[] {
  if (!policyDiffers) return [];
  const groups = Object.entries(nodesByPolicy).map(([policy, ids]) => `${policy} on ${ids.join(', ')}`);
  return [
    `The nodes disagree on the policy: ${groups.join('; ')}.`,
    'The highest epoch wins when they reconnect. To tell every reachable node now, run: npx fulcrum policy <policy>',
  ];
}

/** Describes the nodes that a policy change did not reach. */
export function unreachedText(ids: readonly string[]): string {
  return `Not reached: ${ids.join(', ')}. A node keeps its previous policy until it reconnects to the others.`;
}
