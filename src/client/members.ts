/** The members of a cluster, as its nodes tell of them together. */
import type { Layout } from '../core/members/layout.js';
import { Ring, type Membership } from '../core/ring.js';
import { workLeft } from '../core/members/progress.js';
import type { MemberReport, NodeReport } from '../ports/admin.js';
import type { NodeAddress } from '../ports/pipe.js';
import type { FulcrumError } from '../core/errors.js';
import { WIRE_VERSION_MIN } from '../core/wire-version.js';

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
      share: ring.shareOf(id),
      release: report?.release ?? heardOf(id, nodes),
      wireVersion: report === undefined ? 0 : report.wireVersion || WIRE_VERSION_MIN,
    })),
    wanted: goal ?? latest.next,
    left: workLeft(layoutOf(latest), movedBy(nodes, latest)),
    wireVersion: Math.min(...reports.map((report) => report.commonWireVersion || WIRE_VERSION_MIN)),
  };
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
