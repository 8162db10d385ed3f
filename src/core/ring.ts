/**
 * Consistent hashing with virtual nodes: which nodes are a key's home replicas, in order. While keys move to other nodes
 * (PROTOCOL.md rule 18) it knows both, and who votes meanwhile.
 */
import { RESERVED_PREFIX } from './claim.js';
import { VIRTUAL_NODES } from './defaults.js';
import { hashText } from './hash.js';
import { majority } from './level.js';

export interface Membership {
  readonly nodes: readonly string[];
  /** Home replicas of a key. */
  readonly replicas: number;
}

/**
 * The key under which the seats are changed, by compare-and-set. Every member keeps it: majorities of all members
 * before and after one comes or goes have a node in common, so that it needs no settling, and no other key can hold it
 * up.
 */
export const SEATS_KEY = `${RESERVED_PREFIX}seats`;

/** In the names of groups; no node has it in its own. */
const MOVING_TO = '>';

/** Where keys are going. */
export interface Move {
  readonly to: Membership;
  /** Whether nodes that give keys up do not vote for them any more; before that, others only copy. */
  readonly isSettling: boolean;
}

interface RingOptions extends Membership {
  readonly virtualNodes?: number;
  readonly move?: Move | null | undefined;
  /** Nodes whose memory an operator has given up: they learn from what is left, and vote no sooner. */
  readonly lost?: readonly string[];
}

/** Keys that have the same home replicas, now and after a move. */
export interface Arc {
  /** Who votes, in ring order. The seat of one that votes no more is named so that no node answers for it. */
  readonly homes: readonly string[];
  /** Who will be a home replica, and learns until then. */
  readonly learners: readonly string[];
  /** The same for the same nodes, whatever their order. */
  readonly group: string;
}

export class Ring {
  readonly #virtualNodes: number;
  /** Equal lists are the same array, also after a change that leaves them as they were. */
  readonly #lists = new Map<string, readonly string[]>();
  #circle!: Circle;
  #ends!: Uint32Array;
  /** The arcs, each up to its end. */
  #arcs!: readonly Arc[];
  #seatsArc!: Arc;
  #distinctArcs!: readonly Arc[];
  /** The homes of every arc, each list once. */
  #homeSets!: readonly (readonly string[])[];
  #nodes!: readonly string[];
  #members!: readonly string[];
  #move: Move | undefined;
  #lost: readonly string[] = [];
  /** Rises with every change. */
  version = 0;

  constructor(options: RingOptions) {
    this.#virtualNodes = options.virtualNodes ?? VIRTUAL_NODES;
    this.become(options);
  }

  /** Goes by these members from now on. */
  become({ move, lost = [], ...members }: RingOptions): void {
    const circle = circleOf(members, this.#virtualNodes);
    const next = move == null ? circle : circleOf(move.to, this.#virtualNodes);
    const isSettling = move?.isSettling === true;
    this.#move = move ?? undefined;
    this.#lost = lost;
    this.version += 1;
    this.#circle = circle;
    this.#ends = move == null ? circle.ends : Uint32Array.from([...circle.ends, ...next.ends]).sort();
    const arcs = new Map<string, Arc>();
    this.#arcs = Array.from(this.#ends, (end) => {
      const [before, after] = [homesAt(circle, end), homesAt(next, end)];
      const name = `${before.join(' ')}>${after.join(' ')}`;
      const arc = arcs.get(name) ?? this.#arcOf(before, after, isSettling);
      arcs.set(name, arc);
      return arc;
    });
    this.#seatsArc = { ...this.#arcOf(namesOf(members.nodes), namesOf(members.nodes), false), group: 'seats' };
    this.#distinctArcs = [...arcs.values(), this.#seatsArc];
    this.#homeSets = [...new Set([this.#seatsArc, ...arcs.values()].map(({ homes }) => homes))];
    this.#nodes = namesOf(members.nodes);
    this.#members = namesOf([...members.nodes, ...(move?.to.nodes ?? [])]);
  }

  /** Whether keys are on their way to other nodes. */
  get isMoving(): boolean {
    return this.#move !== undefined;
  }

  /** Whether they are only copied so far: everybody votes as before. */
  get isCopying(): boolean {
    return this.#move?.isSettling === false;
  }

  /** Nodes that keep keys. */
  get nodes(): readonly string[] {
    return this.#nodes;
  }

  /** Nodes that keep keys now, or will after the move. */
  get members(): readonly string[] {
    return this.#members;
  }

  /** Home replicas of a key. */
  get replicas(): number {
    return this.#circle.replicas;
  }

  /** False: nobody has this seat now. */
  isMember(home: string): boolean {
    return this.#members.includes(home);
  }

  /** The other members. */
  othersThan(node: string): string[] {
    return this.#members.filter((member) => member !== node);
  }

  arcOf(key: string): Arc {
    if (key === SEATS_KEY) return this.#seatsArc;
    return this.#arcs[placeOf(this.#ends, hashText(key))]!;
  }

  /** The home replicas of a key in ring order; the first is its primary. The same array for every key of an arc. */
  homeReplicas(key: string): readonly string[] {
    return this.arcOf(key).homes;
  }

  /** `homes`: what {@link homeReplicas} once gave for this key. False: it has moved since. */
  isAt(key: string, homes: readonly string[]): boolean {
    return this.homeReplicas(key) === homes;
  }

  /**
   * Who keeps hinted copies for home replicas that cannot be reached: the next nodes on the ring after them that can
   * be, at most `count` (the sloppy quorum of Dynamo, 2007). Empty where every node is a home replica.
   */
  fallbacks(key: string, isReachable: (node: string) => boolean, count: number): string[] {
    const { ends, owners } = this.#circle;
    const start = placeOf(ends, hashText(key));
    const { homes, learners } = this.arcOf(key);
    const found = new Set<string>();
    for (let i = 0; i < owners.length && found.size < count; i += 1) {
      const node = owners[(start + i) % owners.length]!;
      if (!homes.includes(node) && !learners.includes(node) && isReachable(node)) found.add(node);
    }
    return [...found];
  }

  /** All arcs, each once. */
  get arcs(): readonly Arc[] {
    return this.#distinctArcs;
  }

  /** The home replicas of every arc, each list once. */
  get homeSets(): readonly (readonly string[])[] {
    return this.#homeSets;
  }

  /** The home replicas of every arc with keys of callers: what all members keep belongs to the cluster itself. */
  get callersHomes(): readonly (readonly string[])[] {
    return [...new Set(this.#arcs.map(({ homes }) => homes))];
  }

  /** Whether these nodes are a majority of each set of home replicas that `node` is in, or learns from. */
  hasMajorities(node: string, among: readonly string[]): boolean {
    return this.arcs
      .filter((arc) => keeps(arc, node) && !isLeaving(arc, node) && arc.homes.some((home) => this.isMember(home)))
      .every(({ homes }) => homes.filter((home) => among.includes(home)).length >= majority(homes.length));
  }

  /** Share of all keys of which this node is a home replica, 0 to 1. */
  shareOf(node: string): number {
    return this.shareWhere((homes) => homes.includes(node));
  }

  /** Of all keys, those with such home replicas, 0 to 1. */
  shareWhere(isMeant: (homes: readonly string[]) => boolean): number {
    const circle = 2 ** 32;
    let places = 0;
    for (const [at, { homes }] of this.#arcs.entries()) {
      const before = at === 0 ? this.#ends.at(-1)! - circle : this.#ends[at - 1]!;
      if (isMeant(homes)) places += this.#ends[at]! - before;
    }
    return places / circle;
  }

  primary(key: string): string {
    return this.homeReplicas(key)[0]!;
  }

  #arcOf(before: readonly string[], after: readonly string[], isSettling: boolean): Arc {
    const [from, to] = [groupName(before), groupName(after)];
    const left = remaining(before, this.#lost);
    return {
      homes: this.#listOf(isSettling ? left.map((home) => (after.includes(home) ? home : leaving(home))) : left),
      learners: after.filter((home) => !left.includes(home)),
      group: from === to ? from : `${from} ${MOVING_TO} ${to}`,
    };
  }

  #listOf(homes: readonly string[]): readonly string[] {
    const name = homes.join(' ');
    const list = this.#lists.get(name) ?? homes;
    this.#lists.set(name, list);
    return list;
  }
}

/** The group of these keys once they have moved. */
export function groupAfter({ group }: Arc): string {
  return group.slice(group.lastIndexOf(MOVING_TO) + 1).trimStart();
}

/** Arcs of which both are home replicas. */
export function sharedBy(one: string, other: string): (arc: Arc) => boolean {
  return ({ homes }) => homes.includes(one) && homes.includes(other);
}

/** Whether this node has these keys, also to give them up, or learns them. */
export function keeps(arc: Arc, node: string): boolean {
  return hasSeat(arc, node) || arc.learners.includes(node);
}

/**
 * Rule 18i: who is left of these home replicas, and the seats of the lost ones. Where too few are left for a majority, so many
 * seats go that all who are left have to agree: what any one of them remembers is found.
 */
function remaining(homes: readonly string[], lost: readonly string[]): readonly string[] {
  const left = homes.filter((home) => !lost.includes(home));
  const gone = homes.filter((home) => lost.includes(home)).map((home) => `${home} (lost)`);
  if (gone.length === 0) return homes;
  const isOverruled = left.length > 0 && left.length < majority(homes.length);
  return [...left, ...(isOverruled ? gone.slice(0, Math.max(0, left.length - 2)) : gone)];
}

/** Whether this node has given its copy of these keys up, and others are still learning them. */
export function isLeaving({ homes }: Arc, node: string): boolean {
  return homes.includes(leaving(node));
}

/** Whether this node votes for these keys, or does again if their move is called off. */
export function hasSeat(arc: Arc, node: string): boolean {
  return arc.homes.includes(node) || isLeaving(arc, node);
}

/** No node has such a name. */
function leaving(home: string): string {
  return `${home} (leaving)`;
}

function namesOf(nodes: readonly string[]): readonly string[] {
  return [...new Set(nodes)].sort();
}

function groupName(homes: readonly string[]): string {
  return homes.toSorted().join(' ');
}

/** The virtual nodes of one set of members. */
interface Circle {
  readonly replicas: number;
  readonly ends: Uint32Array;
  /** The node that placed each. */
  readonly owners: readonly string[];
}

function circleOf({ nodes, replicas }: Membership, virtualNodes: number): Circle {
  const names = namesOf(nodes);
  const points = placePoints(names, virtualNodes);
  return {
    replicas: Math.min(replicas, names.length),
    ends: Uint32Array.from(points, (point) => point.at),
    owners: points.map((point) => point.node),
  };
}

function homesAt({ replicas, ends, owners }: Circle, end: number): readonly string[] {
  const start = placeOf(ends, end);
  const homes: string[] = [];
  for (let i = 0; homes.length < replicas; i += 1) {
    const node = owners[(start + i) % owners.length]!;
    if (!homes.includes(node)) homes.push(node);
  }
  return homes;
}

/** The first end at or after a place on the ring; the first one of all comes after the last. */
function placeOf(ends: Uint32Array, at: number): number {
  // Ends are hashes, and so spread evenly: it is near where it would be if they were equally far apart.
  let place = Math.floor((at / 2 ** 32) * ends.length);
  while (place > 0 && ends[place - 1]! >= at) place -= 1;
  while (place < ends.length && ends[place]! < at) place += 1;
  return place === ends.length ? 0 : place;
}

interface Point {
  readonly at: number;
  readonly node: string;
}

function placePoints(nodes: readonly string[], virtualNodes: number): Point[] {
  const points = nodes.flatMap((node) =>
    Array.from({ length: virtualNodes }, (_, index) => ({ at: hashText(`${node}#${index}`), node })),
  );
  return points.sort((a, b) => a.at - b.at || (a.node < b.node ? -1 : 1));
}
