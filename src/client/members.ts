/** The members of a cluster, as its nodes tell of them together. */
import type { Layout } from '../core/members/layout.js';
import { Ring, type Membership } from '../core/ring.js';
import { workLeft } from '../core/members/progress.js';
import type { MemberReport, NodeReport } from '../ports/admin.js';
import type { NodeAddress } from '../ports/pipe.js';
import type { FulcrumError } from '../core/errors.js';
import { invalidArgument, refusedForNow } from '../core/errors.js';
import { isSaid, WIRE_VERSION_MIN } from '../core/wire-version.js';

/** What one node says of itself, or why it says nothing. */
export interface NodeStatus extends NodeAddress {
  readonly report: NodeReport | undefined;
  readonly problem: FulcrumError | undefined;
}

/**
 * `voting`: it takes part in everything. `joining`: it gets its first keys. `leaving`: others take its keys over. `learning`:
 * what it remembers was in doubt. `starting`: it asks what it has missed. `down`: it does not answer.
 */
export type MemberState = 'voting' | 'joining' | 'leaving' | 'learning' | 'starting' | 'down';

export interface Member {
  readonly id: string;
  /** host:port at which clients reach it. */
  readonly address: string;
  /** host:port of its HTTP server. */
  readonly http: string;
  readonly state: MemberState;
  /** Why it does not vote; empty: it does, or does not answer. */
  readonly reason: string;
  /** Share of its learning that is done, 0 to 1; 0 also where it does not say. */
  readonly learnt: number;
  /** Share of all keys that the node keeps now, 0 to 1. */
  readonly share: number;
  /** Its release of Fulcrum, such as 0.1.0; of one that is down the last that others heard of. Empty: it does not say. */
  readonly release: string;
  /** The highest wire version that it speaks; 0: it does not answer. */
  readonly wireVersion: number;
}

export interface Members {
  /** Home replicas of each key. */
  readonly replicas: number;
  readonly nodes: readonly Member[];
  /** What was asked for and is not reached yet; null: nothing. */
  readonly wanted: Membership | null;
  /** What is left to be done for it, in nodes and copies that come or go. */
  readonly left: number;
  /** What all members speak, as far as they have been heard. It rises by itself with the last node that is upgraded. */
  readonly wireVersion: number;
}

/** Of the node that knows the latest members; undefined: none answers. */
export function latestReport(nodes: readonly NodeStatus[]): NodeReport | undefined {
  const reports = nodes.flatMap(({ report }) => report ?? []);
  return reports.toSorted((one, other) => other.members.epoch - one.members.epoch)[0];
}

/** `latest`: of what these nodes say. */
export function membersOf(nodes: readonly NodeStatus[], latest: MemberReport): Members {
  const { replicas, goal, addresses } = latest;
  const ring = new Ring({ nodes: latest.nodes, replicas });
  const reports = nodes.flatMap(({ report }) => report ?? []);
  return {
    replicas: ring.replicas,
    nodes: nodes.map(({ id, address, report }) => ({
      id,
      address,
      http: addresses[id]?.http ?? '',
      state: stateOf(id, report?.members, latest),
      reason: report?.members.reason ?? '',
      learnt: report?.members.learnt ?? 0,
      share: ring.shareOf(id),
      release: report?.release ?? heardOf(id, nodes),
      wireVersion: report === undefined ? 0 : report.wireVersion || WIRE_VERSION_MIN,
    })),
    wanted: goal ?? latest.next,
    left: workLeft(layoutOf(latest), movedBy(nodes, latest)),
    wireVersion: Math.min(...reports.map((report) => report.commonWireVersion || WIRE_VERSION_MIN)),
  };
}

/**
 * Throws INVALID_ARGUMENT where a node may be of a release that would go on counting lost seats. Lost nodes that are down
 * have no say: whoever has started since their end never hears which version they spoke.
 */
export function checkLossUnderstood({ nodes, wireVersion }: Members, lost: readonly string[]): void {
  if (isSaid('acceptedLoss', wireVersion)) return;
  for (const node of nodes.filter((one) => !isSaid('acceptedLoss', one.wireVersion))) {
    if (node.state !== 'down')
      throw invalidArgument(`A loss can be accepted once ${node.id} is of this release, too. Nothing was changed.`);
    if (!lost.includes(node.id))
      throw invalidArgument(`${node.id} does not answer: wait for it, or accept its loss, too. Nothing was changed.`);
  }
}

/** Throws UNAVAILABLE unless the others that vote are a majority for every key of this node (rule 18b). */
export function checkReplaceable(id: string, nodes: readonly NodeStatus[]): void {
  const ring = new Ring(latestReport(nodes)!.members);
  const others = nodes.filter((node) => node.id !== id);
  const voters = others.filter(({ report }) => report?.members.phase === 'voting').map((node) => node.id);
  if (ring.hasMajorities(id, voters)) return;
  const absent = others.map((node) => node.id).filter((other) => !voters.includes(other));
  const why =
    ring.replicas < 3 ? 'since they have fewer than three replicas' : `until ${absent.join(', ')} can vote again`;
  throw refusedForNow(
    'UNAVAILABLE',
    `${id} keeps its disk: without it some keys have no majority, ${why}. Nothing was changed. ` +
      'Where disks are lost for good: npx fulcrum members --accept-loss',
  );
}

/** The release of a node that does not answer, as another one heard it last. */
function heardOf(id: string, nodes: readonly NodeStatus[]): string {
  return nodes.map(({ report }) => report?.peerReleases[id]).find(Boolean) ?? '';
}

function stateOf(id: string, own: MemberReport | undefined, { nodes, goal, next }: MemberReport): MemberState {
  if (own === undefined) return 'down';
  if (!nodes.includes(id)) return 'joining';
  if (own.phase !== 'voting') return own.phase === 'asking' || own.phase === 'catching up' ? 'starting' : 'learning';
  return (goal ?? next)?.nodes.includes(id) === false ? 'leaving' : 'voting';
}

function layoutOf({ nodes, replicas, addresses, goal, next, isSettling }: MemberReport): Layout {
  return { nodes, replicas, addresses, goal, move: next && { to: next, isSettling } };
}

/** Share of the present step that is done by those who will keep keys after it. */
function movedBy(nodes: readonly NodeStatus[], { epoch, next }: MemberReport): number {
  if (next === null) return 0;
  const moved = next.nodes.map((id) => {
    const own = nodes.find((node) => node.id === id)?.report?.members;
    return own?.epoch === epoch ? own.moved : 0;
  });
  return moved.reduce((sum, one) => sum + one, 0) / moved.length;
}
