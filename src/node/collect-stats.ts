/** Collects a node's state and counters from its components, for status reports and metrics. */
import type { NodeState, NodeStats } from '../core/live/node-stats.js';
import { lostNodesIn } from '../core/members/membership-config.js';
import type { NodeComponents } from './node-components.js';

export function nodeStats(components: NodeComponents): NodeStats {
  const { live, admission, router, context, background, options } = components;
  return {
    ...nodeState(components),
    ...live.stats(),
    inFlightBytes: admission.bytes,
    queueingDelayMs: components.requests.clients.delayMs,
    forwarded: router.forwarded,
    ...context.counters,
    expiredSwept: background.expiredSwept,
    ...context.replica.stats(),
    keys: background.trees.keys.count,
    disk: options.diskStats?.(),
    damage: background.damage.stats(),
    scrub: background.scrubber.stats(),
  };
}

/** Returns the part of the statistics that each live sample repeats. */
export function nodeState({ readiness, membership, admission, context, background }: NodeComponents): NodeState {
  const { members, changes, rebalancer, gate } = membership;
  const { links, self } = context;
  const { slowNode } = links.detector;
  return {
    ...readiness.state,
    memberStatus: members.memberStatus,
    members: {
      epoch: members.config.epoch,
      layout: changes.layout,
      lost: lostNodesIn(members.config),
      moved: rebalancer.moved,
      transactions: gate.status,
    },
    inFlightRequests: admission.requests,
    ...(slowNode && (slowNode.node === self.node || links.reachable(slowNode.node)) && { slowNode }),
    peers: links.stats().map((link) => ({ ...link, ...background.peerStats(link.id) })),
    ...background.state(members.learnt),
  };
}
