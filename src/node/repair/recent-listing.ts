/**
 * Compares Merkle leaves by their recently changed keys alone (docs/protocol.md rule 16). Each replica subtracts those
 * keys from its leaf digest. If the remainders are equal, no other key of the leaf differs, and none has to be read.
 * A write during the exchange can only make the remainders differ.
 */
import type { KeyBallot } from '../../core/repair/merkle-comparison.js';
import { DIGEST_WORDS, leafOfHash, leafHashOf } from '../../core/repair/merkle-tree.js';
import { changeHashOf } from '../../core/repair/recent-changes.js';
import type { RepairReply, RepairRequest } from '../../core/repair/repair-message.js';
import type { RepairContext } from './context.js';
import { forEachLimited } from '../../core/util/for-each-limited.js';
import type { MerkleIndex } from './merkle-index.js';
import { requestFromPeer } from '../requests/peer-request.js';

type RecentRequest = Extract<RepairRequest, { readonly kind: 'recent' }>;

interface ListingDeps {
  readonly context: Pick<RepairContext, 'clock' | 'replica' | 'links'>;
  readonly trees: MerkleIndex;
  readonly peer: string;
}

/** Both replicas' ballots for keys that include every difference in some leaves. */
export interface Listing {
  readonly ours: readonly KeyBallot[];
  readonly theirs: readonly KeyBallot[];
  /** The leaves that differ in other keys too. None of their keys is listed. */
  readonly unresolved: readonly number[];
  /** The larger of the numbers of keys that the two replicas read. */
  readonly keysRead: number;
}

/** Lists the keys that either replica changed last. Passes undefined if the peer or the tree is unavailable. */
export function listRecent(
  { context, trees, peer }: ListingDeps,
  { group, leaves, depth }: Pick<RecentRequest, 'group' | 'leaves' | 'depth'>,
  done: (listing: Listing | undefined) => void,
): void {
  const hashes = trees.recent.hashesOf(leaves, depth);
  requestFromPeer(context, peer, { kind: 'recent', group, leaves, depth, hashes }, 'recent', (reply) => {
    if (reply === undefined) return done(undefined);
    const unnamed = new Set(hashes);
    for (const { key } of reply.keys) unnamed.delete(changeHashOf(key));
    keysWithHashes(trees, group, unnamed, (onlyOurs) => {
      const ours = [...onlyOurs];
      const read = ({ key }: KeyBallot, next: () => void): void =>
        context.replica.accepted(key, (accepted) => {
          ours.push({ key, accepted });
          next();
        });
      forEachLimited(reply.keys, Infinity, read, () => {
        const remainders = remaindersOf(trees, group, leaves, ours);
        if (remainders?.length !== reply.remainders.length) return done(undefined);
        const differs = (at: number): boolean => remainders[at] !== reply.remainders[at];
        const unresolved = new Set(
          leaves.filter((_, at) => differs(at * DIGEST_WORDS) || differs(at * DIGEST_WORDS + 1)),
        );
        const isResolved = ({ key }: KeyBallot): boolean => !unresolved.has(leafOfHash(leafHashOf(key)));
        done({
          ours: ours.filter(isResolved),
          theirs: reply.keys.filter(isResolved),
          unresolved: [...unresolved],
          keysRead: ours.length,
        });
      });
    });
  });
}

export function answerRecent(
  trees: MerkleIndex,
  { group, leaves, depth, hashes }: RecentRequest,
  done: (reply: RepairReply) => void,
): void {
  keysWithHashes(trees, group, new Set([...hashes, ...trees.recent.hashesOf(leaves, depth)]), (keys) => {
    const remainders = remaindersOf(trees, group, leaves, keys);
    if (remainders === undefined)
      done({ kind: 'declined', reason: 'this node does not have the requested Merkle tree' });
    else done({ kind: 'recent', keys, remainders });
  });
}

function keysWithHashes(
  trees: MerkleIndex,
  group: string,
  hashes: ReadonlySet<number>,
  done: (keys: readonly KeyBallot[]) => void,
): void {
  trees.keysOf(group, [...new Set(Array.from(hashes, leafOfHash))], done, (key) => hashes.has(changeHashOf(key)));
}

function remaindersOf(
  { forest }: MerkleIndex,
  group: string,
  leaves: readonly number[],
  keys: readonly KeyBallot[],
): Uint32Array | undefined {
  return forest.isComplete ? forest.tree(group)?.leavesWithout(leaves, keys) : undefined;
}
