/**
 * Which nodes keep keys, and how that changes: towards what operators have asked for, one seat of each key at a time
 * (PROTOCOL.md rule 18). Others copy first; then whoever gives keys up stops voting, until they have learnt the rest.
 */
import { NODES_MAX, REPLICAS_DEFAULT, REPLICAS_MAX } from '../defaults.js';
import { majority } from '../level.js';
import { Ring, type Membership, type Move } from '../ring.js';

/** The addresses at which a node is reached, host:port each. */
export interface MemberAddress {
  /** For the other nodes. */
  readonly address: string;
  /** For clients. */
  readonly clients: string;
  /** The node's HTTP server. */
  readonly http: string;
}

export interface Layout extends Membership {
  /** Addresses of every node of the cluster, those included that come or go. */
  readonly addresses: Readonly<{ [node: string]: MemberAddress }>;
  /** What was asked for and is not reached yet; null: nothing. */
  readonly goal: Membership | null;
  readonly move: Move | null;
}

export type LayoutChange =
  | { readonly kind: 'add'; readonly node: string; readonly at: MemberAddress }
  | { readonly kind: 'remove'; readonly node: string }
  | { readonly kind: 'replicas'; readonly replicas: number };

/** What these nodes remembered is gone for good, and the keys go on with what the others have (rule 18i). */
export interface AcceptedLoss {
  readonly kind: 'accept-loss';
  readonly lost: readonly string[];
}

export type MemberChange = LayoutChange | AcceptedLoss;

/**
 * The layout that works towards what is asked for, or why that cannot be. Asked for again, it is the same. `lost`: nodes that
 * have no votes.
 */
export function withChange(layout: Layout, change: LayoutChange, lost: readonly string[] = []): Layout | string {
  const wanted = layout.goal ?? layout;
  const goal = goalOf(wanted, change);
  if (typeof goal === 'string') return goal;
  const addresses = change.kind === 'add' ? { ...layout.addresses, [change.node]: change.at } : layout.addresses;
  if (isSame(goal, wanted)) return isSame(addresses, layout.addresses) ? layout : { ...layout, addresses };
  const problem = problemOnTheWay(layout, goal, lost);
  const present = isMovingTowards(layout, goal) ? layout : calledOff(layout);
  return problem ?? withGoal({ ...present, addresses }, goal);
}

/** False: no keys move, or it is the very step that is taken back. That one may wait for a node that never comes. */
function isMovingTowards({ nodes, replicas, move }: Layout, goal: Membership): boolean {
  if (move === null) return false;
  const { to } = move;
  const node = [...nodes, ...to.nodes].find((one) => nodes.includes(one) !== to.nodes.includes(one));
  if (node !== undefined) return goal.nodes.includes(node) === to.nodes.includes(node);
  return Math.sign(goal.replicas - replicas) === to.replicas - replicas;
}

/**
 * A node that is to go and does not answer goes first, where keys keep their majorities that way: every other step would
 * wait for it.
 */
export function withGoingFirst(layout: Layout, node: string, lost: readonly string[]): Layout {
  const { nodes, replicas, goal, move } = layout;
  if (goal === null || !nodes.includes(node)) return layout;
  const next = move?.to ?? nextOf(layout, goal);
  const to = { nodes: nodes.filter((one) => one !== node), replicas };
  if (next?.nodes.includes(node) === false || to.nodes.length === 0) return layout;
  const problem = problemOnTheWay(layout, to, lost) ?? problemOnTheWay(to, goal, lost);
  return problem === undefined ? withGoal({ ...layout, move: { to, isSettling: false } }, goal) : layout;
}

/** The next step of what was asked for, or the end of it. */
export function advanced(layout: Layout): Layout {
  const { move, goal } = layout;
  if (move === null) {
    const to = goal === null ? undefined : nextOf(layout, goal);
    return to === undefined ? withGoal(layout, null) : { ...layout, move: { to, isSettling: false } };
  }
  if (!move.isSettling) return { ...layout, move: { ...move, isSettling: true } };
  return withGoal({ ...layout, ...move.to, move: null }, goal);
}

/** Rule 18f: those that were to give keys up keep them. What is still asked for is begun anew later. */
export function calledOff(layout: Layout): Layout {
  return { ...layout, move: null };
}

/** The same, where they begin anew at once: others copy again, and what they have copied stays. */
export function takenBack(layout: Layout): Layout {
  return { ...layout, move: layout.move && { ...layout.move, isSettling: false } };
}

function goalOf({ nodes, replicas }: Membership, change: LayoutChange): Membership | string {
  switch (change.kind) {
    case 'add': {
      if (nodes.includes(change.node)) return { nodes, replicas };
      if (nodes.length >= NODES_MAX) return `a cluster has at most ${NODES_MAX} nodes: remove one first`;
      // Where every node has every key, another one is there for another copy, as far as that is usual.
      const isWhole = nodes.length === replicas && replicas < REPLICAS_DEFAULT;
      return { nodes: [...nodes, change.node], replicas: isWhole ? replicas + 1 : replicas };
    }
    case 'remove':
      if (nodes.length === 1 && nodes.includes(change.node)) return `${change.node} is the last node of the cluster`;
      return { nodes: nodes.filter((node) => node !== change.node), replicas };
    case 'replicas':
      if (change.replicas > REPLICAS_MAX) return `a key has at most ${REPLICAS_MAX} replicas`;
      if (change.replicas <= nodes.length) return { nodes, replicas: change.replicas };
      return `${change.replicas} replicas of each key need as many nodes, and there are ${nodes.length}: add one first`;
  }
}

/** Drops what is reached, and the addresses of those that have gone. */
function withGoal(layout: Layout, goal: Membership | null): Layout {
  const isReached = goal === null || nextOf(layout, goal) === undefined;
  const present = [...layout.nodes, ...(layout.move?.to.nodes ?? []), ...(goal?.nodes ?? [])];
  const addresses = Object.fromEntries(Object.entries(layout.addresses).filter(([node]) => present.includes(node)));
  return { ...layout, addresses, goal: isReached ? null : goal };
}

/** One node or one replica more or less; undefined: there is nothing left to do. */
function nextOf({ nodes, replicas }: Membership, goal: Membership): Membership | undefined {
  const coming = goal.nodes.find((node) => !nodes.includes(node));
  if (coming !== undefined) {
    const isWhole = nodes.length === replicas && goal.replicas > replicas;
    return { nodes: [...nodes, coming], replicas: isWhole ? replicas + 1 : replicas };
  }
  const going = nodes.find((node) => !goal.nodes.includes(node));
  if (going !== undefined) return { nodes: nodes.filter((node) => node !== going), replicas };
  if (replicas === goal.replicas) return undefined;
  return { nodes, replicas: replicas + Math.sign(goal.replicas - replicas) };
}

/** Rule 18b: enough of those that vote for a key have to go on. */
function problemOnTheWay(layout: Membership, goal: Membership, lost: readonly string[]): string | undefined {
  let from = layout;
  for (let to = nextOf(from, goal); to !== undefined; to = nextOf(from, goal)) {
    const { arcs, nodes } = new Ring({ ...from, lost, move: { to, isSettling: true } });
    const hasVoters = arcs.every(
      ({ homes }) => homes.filter((home) => nodes.includes(home)).length >= majority(homes.length),
    );
    if (!hasVoters) return withoutMajority(from, to);
    from = to;
  }
  return undefined;
}

function withoutMajority({ nodes, replicas }: Membership, to: Membership): string {
  const copies = Math.min(nodes.length, replicas);
  return (
    `on the way from ${nodes.length} to ${to.nodes.length} nodes some keys would have no majority, since each has ` +
    `${copies} ${copies === 1 ? 'replica' : 'replicas'}: with three or more, one at a time can move`
  );
}

function isSame(one: object, other: object): boolean {
  return JSON.stringify(one) === JSON.stringify(other);
}
