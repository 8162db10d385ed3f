import type { Hello } from '../../ports/pipe.js';

/**
 * Merges a node's hello message with the known one, keeping the newer policy and the newer membership. A node that was
 * offline may still report outdated ones.
 */
export function mergeHello(hello: Hello, known: Hello | undefined): Hello {
  if (known === undefined) return hello;
  const { policy, policyEpoch, replicas, nodes, zones, placement, move, lost, membersEpoch } = known;
  return {
    ...hello,
    ...(hello.policyEpoch < policyEpoch && { policy, policyEpoch }),
    ...(hello.membersEpoch < membersEpoch && { replicas, nodes, zones, placement, move, lost, membersEpoch }),
  };
}
