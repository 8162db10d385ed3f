/** Estimates the fraction of keys affected if some nodes lose their data. */
import { majority } from '../level.js';
import { Ring, type Membership } from '../placement/ring.js';

interface DataLossEstimate {
  /** The fraction of keys that are unavailable because they have no majority left. */
  readonly still: number;
  /** The fraction of keys with no replica left. */
  readonly gone: number;
}

export function estimateDataLoss(members: Membership, lost: readonly string[]): DataLossEstimate {
  const ring = new Ring({ ...members, move: null, lost: [] });
  const left = (replicas: readonly string[]): number => replicas.filter((replica) => !lost.includes(replica)).length;
  return {
    still: ring.shareWhere((replicas) => left(replicas) < majority(replicas.length)),
    gone: ring.shareWhere((replicas) => left(replicas) === 0),
  };
}

/** Whether every key, including that of the membership configuration, has a majority without these nodes. */
export function hasMajoritiesWithout(members: Membership, absent: readonly string[]): boolean {
  const left = members.nodes.filter((node) => !absent.includes(node));
  return left.length >= majority(members.nodes.length) && estimateDataLoss(members, absent).still === 0;
}
