/**
 * Plans a rebalance for a join, a decommission, a new replication factor or new zones (docs/protocol.md rule 18). Each
 * step changes one replica per key. New replicas first copy data in bulk; then outgoing replicas stop voting while the
 * new ones catch up.
 */
import { majority } from '../level.js';
import { Ring, type Membership, type RebalanceStep } from '../placement/ring.js';
import { firstPlacementStep, nextPlacementStep } from './placement-steps.js';
import { sameZones } from '../placement/zones.js';
import { sameMembership } from './membership.js';
import { requestedMembership, type LayoutChange, type MemberAddress } from './requested-membership.js';

export type { LayoutChange, MemberAddress };

export interface Layout extends Membership {
  /** The addresses of all nodes, including joining and leaving ones. */
  readonly addresses: Readonly<{ [node: string]: MemberAddress }>;
  /** The target membership; null if no change is pending. */
  readonly goal: Membership | null;
  /**
   * The running step. It adds or removes at most one node and one replica (`step-changes-one-member`). The membership
   * and the placement change only at the end of a step that was settling (`members-change-after-settling`).
   */
  readonly move: RebalanceStep | null;
}

/** Declares these nodes' data permanently lost, so that keys continue from the surviving replicas (rule 18i). */
export interface AcceptedLoss {
  readonly kind: 'accept-loss';
  readonly lost: readonly string[];
}

export type MemberChange = LayoutChange | AcceptedLoss;

/** Any change to the membership configuration that an operator can request. */
export type ConfigChange = MemberChange | { readonly kind: 'enable-transactions' };

/**
 * Returns the layout with `change` applied to its target membership, or an error message. Idempotent.
 *
 * @param lost - nodes declared lost, which cannot vote
 */
export function withChange(layout: Layout, change: LayoutChange, lost: readonly string[] = []): Layout | string {
  const wanted = layout.goal ?? layout;
  const goal = requestedMembership(wanted, change);
  if (typeof goal === 'string') return goal;
  const addresses = change.kind === 'add' ? { ...layout.addresses, [change.node]: change.at } : layout.addresses;
  if (isSame(goal, wanted)) return isSame(addresses, layout.addresses) ? layout : { ...layout, addresses };
  const problem = intermediateStepProblem(layout, goal, lost);
  const present = isMovingTowards(layout, goal) ? layout : withStepCancelled(layout);
  return problem ?? withGoal({ ...present, addresses }, goal);
}

/**
 * Whether a running rebalance step leads towards `goal`. Any other step is cancelled, as it may wait for a dead node.
 */
function isMovingTowards({ nodes, replicas, move }: Layout, goal: Membership): boolean {
  if (move === null) return false;
  const { to } = move;
  const node = [...nodes, ...to.nodes].find((one) => nodes.includes(one) !== to.nodes.includes(one));
  if (node !== undefined) return goal.nodes.includes(node) === to.nodes.includes(node);
  if (to.replicas === replicas) {
    const staying = nodes.filter((one) => goal.nodes.includes(one));
    return sameZones(staying, to.zones, goal.zones);
  }
  return Math.sign(goal.replicas - replicas) === to.replicas - replicas;
}

/**
 * Makes removing an unresponsive node the next step, because any other step would wait for that node. Returns the
 * layout unchanged if a key would lose its majority.
 */
export function withRemovalFirst(layout: Layout, node: string, lost: readonly string[]): Layout {
  const { nodes, replicas, zones, goal, move } = layout;
  if (goal === null || !nodes.includes(node)) return layout;
  const next = move?.to ?? planNextStep(layout, goal, lost);
  if (next?.nodes.includes(node) === false || nodes.length === 1) return layout;
  const to = firstPlacementStep(layout, { nodes: nodes.filter((one) => one !== node), replicas, zones }, lost);
  const problem = intermediateStepProblem(layout, to, lost) ?? intermediateStepProblem(to, goal, lost);
  return problem === undefined ? withGoal({ ...layout, move: { to, isSettling: false } }, goal) : layout;
}

/**
 * Advances the rebalance by one phase: start the bulk copy, start the final catch-up, or switch to the new replicas.
 */
export function withNextPhase(layout: Layout, lost: readonly string[] = []): Layout {
  const { move, goal } = layout;
  if (move === null) {
    const to = goal === null ? undefined : planNextStep(layout, goal, lost);
    return to === undefined ? withGoal(layout, null) : { ...layout, move: { to, isSettling: false } };
  }
  if (!move.isSettling) return { ...layout, move: { ...move, isSettling: true } };
  return withGoal({ ...move.to, addresses: layout.addresses, goal, move: null }, goal);
}

/**
 * Cancels the running rebalance step, so keys stay on their current replicas (rule 18f). The target membership is kept
 * for a later retry.
 */
export function withStepCancelled(layout: Layout): Layout {
  return { ...layout, move: null };
}

/** Returns the running rebalance step to its bulk copy phase. Data that was already copied is kept. */
export function withCopyRestarted(layout: Layout): Layout {
  return { ...layout, move: layout.move && { ...layout.move, isSettling: false } };
}

/** Sets the target membership, or clears it if reached, and drops the addresses of removed nodes. */
function withGoal(layout: Layout, goal: Membership | null): Layout {
  const isReached = goal === null || (sameMembership(layout, goal) && layout.targetPlacement === undefined);
  const present = [...layout.nodes, ...(layout.move?.to.nodes ?? []), ...(goal?.nodes ?? [])];
  const addresses = Object.fromEntries(Object.entries(layout.addresses).filter(([node]) => present.includes(node)));
  return { ...layout, addresses, goal: isReached ? null : goal };
}

/** Returns the membership one step closer to `goal`, or undefined if `goal` is reached. */
function planNextStep(from: Membership, goal: Membership, lost: readonly string[]): Membership | undefined {
  return sameMembership(from, goal)
    ? nextPlacementStep(from)
    : firstPlacementStep(from, nextMembers(from, goal, lost), lost);
}

/**
 * Applies one difference from `goal`: removals of lost nodes first, then joins, other decommissions, the replication
 * factor and the zones.
 */
function nextMembers({ nodes, replicas, zones }: Membership, goal: Membership, lost: readonly string[]): Membership {
  const dead = nodes.find((node) => lost.includes(node) && !goal.nodes.includes(node));
  if (dead !== undefined) return { nodes: nodes.filter((node) => node !== dead), replicas, zones };
  const joining = goal.nodes.find((node) => !nodes.includes(node));
  if (joining !== undefined) {
    const isFullyReplicated = nodes.length === replicas && goal.replicas > replicas;
    return {
      nodes: [...nodes, joining],
      replicas: isFullyReplicated ? replicas + 1 : replicas,
      zones: zones && { ...goal.zones, ...zones },
    };
  }
  const leaving = nodes.find((node) => !goal.nodes.includes(node));
  if (leaving !== undefined) return { nodes: nodes.filter((node) => node !== leaving), replicas, zones };
  if (replicas !== goal.replicas) return { nodes, replicas: replicas + Math.sign(goal.replicas - replicas), zones };
  return { nodes, replicas, zones: goal.zones };
}

/** Returns an error message if any step towards `goal` would leave a key without a majority of voters (rule 18b). */
export function intermediateStepProblem(
  layout: Membership,
  goal: Membership,
  lost: readonly string[],
): string | undefined {
  let from = layout;
  for (let to = planNextStep(from, goal, lost); to !== undefined; to = planNextStep(from, goal, lost)) {
    const { arcs, nodes } = new Ring({ ...from, lost, move: { to, isSettling: true } });
    const hasVoters = arcs.every(
      ({ replicas }) => replicas.filter((replica) => nodes.includes(replica)).length >= majority(replicas.length),
    );
    if (!hasVoters) return noMajorityMessage(from, to, lost);
    from = to;
  }
  return undefined;
}

function noMajorityMessage({ nodes, replicas, zones }: Membership, to: Membership, lost: readonly string[]): string {
  const copies = Math.min(nodes.length, replicas);
  const absent = nodes.filter((node) => lost.includes(node));
  const step = sameZones(nodes, zones, { ...zones, ...to.zones })
    ? `resizing from ${nodes.length} to ${to.nodes.length} nodes`
    : 'assigning zones';
  if (copies >= 3 && absent.length > 0)
    return `while ${step} some keys would have no majority: first start or remove ${absent.join(', ')}`;
  return (
    `while ${step} some keys would have no majority, since each has ` +
    `${copies} ${copies === 1 ? 'replica' : 'replicas'}: moving a replica requires a replication factor of at least 3`
  );
}

function isSame(one: object, other: object): boolean {
  return JSON.stringify(one) === JSON.stringify(other);
}
