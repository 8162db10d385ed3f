/** Chooses each key's record from the copies in several data folders, and decides whether a newer one may be lost. */
import { ALL_KEYS, LAST_KEY, SpanSet, textKey, type ByteKey, type KeySpan } from '../../adapters/salvage/byte-keys.js';
import { majority } from '../../core/level.js';
import { compareBallots, isNoBallot } from '../../core/register/ballot.js';
import type { ReplicaRecord } from '../../core/register/register.js';
import { Ring, type Membership } from '../../core/placement/ring.js';
import type { PersistentMetadata } from '../../node/replica/persistent-metadata.js';
import { acceptedBallotOf, type SalvagedCopy } from './salvaged-copy.js';

export interface SalvageSource {
  readonly node: string;
  readonly metadata: PersistentMetadata;
  /** The keys of which the folder may have lost a record without a trace. */
  readonly gaps: SpanSet;
  /** The last readable position of its WAL. */
  readonly position: number;
}

export interface ChosenRecord {
  readonly record: ReplicaRecord | undefined;
  /** Whether a write that a majority acknowledged may be newer than the record. */
  readonly isInDoubt: boolean;
  /** Whether some folder names a record of the key that cannot be read. */
  readonly hasUnread: boolean;
}

export function membershipIn({ membershipConfig, members }: PersistentMetadata): Membership | undefined {
  return membershipConfig.layout ?? members;
}

export class ReplicaVote {
  /**
   * The newest membership that is readable in any folder. If there is none, a key's record is trusted only if its copy
   * in every folder is certain.
   */
  readonly membership: Membership | undefined;
  /**
   * For each folder, the reason why its data may be stale even where its files are intact, or undefined if there is
   * none.
   */
  readonly outdated: readonly (string | undefined)[];
  readonly #sources: readonly SalvageSource[];
  readonly #ring: Ring | undefined;

  constructor(sources: readonly SalvageSource[]) {
    const byEpoch = sources
      .map(({ metadata }) => metadata)
      .sort((a, b) => b.membershipConfig.epoch - a.membershipConfig.epoch);
    this.#sources = sources;
    this.membership = byEpoch.map(membershipIn).find((one) => one !== undefined);
    this.#ring = this.membership && new Ring({ ...this.membership, move: null });
    this.outdated = sources.map((source) => whyOutdated(source, sources, byEpoch[0]!));
  }

  /**
   * Chooses the newest usable record of a key. `found` has one entry per folder: the folder's copy, or undefined if the
   * key was not found in that folder.
   */
  choose(key: ByteKey, found: readonly (SalvagedCopy | undefined)[]): ChosenRecord {
    const replicas = this.#ring?.replicasOf(textKey(key));
    const copies = found.map(
      (copy, index): SalvagedCopy => copy ?? { isCertain: !this.#sources[index]!.gaps.has(key) },
    );
    const certain = copies.map(({ isCertain }, index) => isCertain && this.#countsTowardsQuorum(index, replicas));
    const hasQuorum = this.#hasQuorum(certain, replicas);
    const usable = copies.filter(({ isCertain, isUnlinked }) => isCertain || !(isUnlinked === true && hasQuorum));
    const best = usable.reduce<SalvagedCopy>(
      (a, b) => (compareBallots(acceptedBallotOf(b), acceptedBallotOf(a)) > 0 ? b : a),
      EMPTY_COPY,
    );
    const accepted = acceptedBallotOf(best);
    const hasUnread = copies.some(({ unread }) => unread !== undefined);
    const isBehind = copies.some(({ unread }) => unread !== undefined && compareBallots(unread, accepted) > 0);
    const isConfirmed = copies.some(
      (copy, index) => certain[index]! && !isNoBallot(copy.unread ?? acceptedBallotOf(copy)),
    );
    if (isConfirmed || isNoBallot(accepted))
      return { record: best.record, isInDoubt: !hasQuorum || isBehind, hasUnread };
    // Only unreliable copies have this key. If its ballot is at or below a reliable replica's ballot floor, the key was
    // deleted and its tombstone was garbage-collected (docs/protocol.md rule 17).
    const isCollected = this.#sources.some(
      ({ metadata }, index) => certain[index]! && compareBallots(accepted, metadata.floor) <= 0,
    );
    if (hasQuorum && isCollected && !isBehind) return { record: undefined, isInDoubt: false, hasUnread };
    return { record: best.record, isInDoubt: true, hasUnread };
  }

  /** The ranges in which keys may be missing without a trace. */
  get doubtfulSpans(): readonly KeySpan[] {
    const isInDoubt = (key: ByteKey): boolean =>
      (this.#ring?.userReplicaSets ?? [undefined]).some((replicas) => {
        const certain = this.#sources.map(
          ({ gaps }, index) => !gaps.has(key) && this.#countsTowardsQuorum(index, replicas),
        );
        return !this.#hasQuorum(certain, replicas);
      });
    const spans = [ALL_KEYS, ...this.#sources.flatMap(({ gaps }) => gaps.spans)];
    const borders = [...new Set(spans.flatMap(({ from, to }) => [from, to]))].sort();
    return new SpanSet(
      borders.flatMap((from, index): KeySpan[] => {
        if (from === LAST_KEY) return [];
        if (isInDoubt(`${from}\0`)) return [{ from, to: borders[index + 1]! }];
        return isInDoubt(from) ? [{ from, to: from }] : [];
      }),
    ).spans;
  }

  #countsTowardsQuorum(index: number, replicas: readonly string[] | undefined): boolean {
    return this.outdated[index] === undefined && (replicas?.includes(this.#sources[index]!.node) ?? true);
  }

  /** Whether every majority of the replicas includes a node that is certain of the key. */
  #hasQuorum(certain: readonly boolean[], replicas: readonly string[] | undefined): boolean {
    if (replicas === undefined) return certain.every(Boolean);
    const nodes = new Set(this.#sources.filter((_, index) => certain[index]).map(({ node }) => node));
    return nodes.size > replicas.length - majority(replicas.length);
  }
}

const EMPTY_COPY: SalvagedCopy = { isCertain: false };

/** Returns why a stopped node's data may be stale, or undefined if it passes the checks of docs/protocol.md rule 2c. */
function whyOutdated(
  source: SalvageSource,
  all: readonly SalvageSource[],
  newest: PersistentMetadata,
): string | undefined {
  const { node, position, metadata } = source;
  const { log, lossEvidence, members } = metadata;
  if (log === undefined) return undefined;
  if ((newest.membershipConfig.logs[node] ?? log) !== log) return 'the cluster has since replaced this data';
  if (lossEvidence !== undefined || members === undefined) return 'the node had not finished copying its data';
  const knowsBetter = all.find(
    ({ metadata: { heard } }) => heard[node]?.log === log && heard[node].position > position,
  );
  return knowsBetter && `${knowsBetter.node} has seen later entries of its write-ahead log`;
}
