/**
 * The invariants of a membership configuration that this node derives from the previous one (docs/protocol.md rules 18
 * and T13). They do not apply to a configuration from a peer: it may be many epochs ahead, or come from an accepted
 * loss on a node that had missed some changes.
 */
import { failInvariant, type Invariant, type OnFatal } from '../invariants.js';
import type { Membership } from '../placement/ring.js';
import type { MembershipConfig } from './membership-config.js';
import { sameMembership } from './membership.js';
import type { Layout } from './rebalance-plan.js';

/** A configuration is committed by compare-and-set, unless an operator accepts a loss (rule 18i). */
export type ConfigCause = 'compare-and-set' | 'accept-loss';

/** Stops the node unless `after` may follow `before`. */
export function assertConfigChange(
  onFatal: OnFatal,
  cause: ConfigCause,
  before: MembershipConfig,
  after: MembershipConfig,
): void {
  const invariant = configViolation(cause, before, after);
  if (invariant !== undefined)
    failInvariant(onFatal, invariant, { cause, before: configLogFields(before), after: configLogFields(after) });
}

function configViolation(cause: ConfigCause, before: MembershipConfig, after: MembershipConfig): Invariant | undefined {
  if (after.epoch < before.epoch) return 'epoch-never-decreases';
  if (cause === 'compare-and-set' && after.epoch !== before.epoch + 1) return 'epoch-advances-by-one';
  if (before.transactions && !after.transactions) return 'transactions-stay-enabled';
  return after.layout === null ? undefined : layoutViolation(before.layout, after.layout);
}

function layoutViolation(before: Layout | null, after: Layout): Invariant | undefined {
  if (before !== null && before.move?.isSettling !== true && !hasSameReplicas(before, after))
    return 'members-change-after-settling';
  // A step that is already running may have been planned by another node.
  const planned = after.move?.to === before?.move?.to ? undefined : after.move?.to;
  return planned === undefined || isOneStep(after, planned) ? undefined : 'step-changes-one-member';
}

function hasSameReplicas(one: Membership, other: Membership): boolean {
  return sameMembership(one, other) && JSON.stringify(one.placement) === JSON.stringify(other.placement);
}

function isOneStep(from: Membership, to: Membership): boolean {
  const changed = [...from.nodes, ...to.nodes].filter((node) => from.nodes.includes(node) !== to.nodes.includes(node));
  return new Set(changed).size <= 1 && Math.abs(to.replicas - from.replicas) <= 1;
}

/** Summarizes a membership configuration for the log. Omits the placement tables, which are too long for a log line. */
function configLogFields({ epoch, transactions, layout }: MembershipConfig): object {
  const move = layout?.move;
  const step = move && { nodes: move.to.nodes, replicas: move.to.replicas, isSettling: move.isSettling };
  return { epoch, transactions, nodes: layout?.nodes, replicas: layout?.replicas, step };
}
