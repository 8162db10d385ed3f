import type { Hello } from '../../ports/pipe.js';

/**
 * What a node says, but a policy and members of before their last change: a node that was away may not have heard of it yet.
 * `known`: what others have said.
 */
export function latestHello(hello: Hello, known: Hello | undefined): Hello {
  if (known === undefined) return hello;
  const { policy, policyEpoch, replicas, nodes, move, lost, membersEpoch } = known;
  return {
    ...hello,
    ...(hello.policyEpoch < policyEpoch && { policy, policyEpoch }),
    ...(hello.membersEpoch < membersEpoch && { replicas, nodes, move, lost, membersEpoch }),
  };
}
