/**
 * Decides what this node's replica still stores when its disk is full (docs/protocol.md rule 29). To the protocol, a
 * refusal is the same as a lost message.
 */
import { isFull, REPLACEMENT_BYTES_MAX } from '../../core/storage/disk-space.js';
import { isIdempotencyRecordKey, isReservedKey } from '../../core/idempotency/idempotency-record.js';
import { majority } from '../../core/level.js';
import { pendingBytes } from '../../core/register/intent.js';
import type { PeerReply } from '../../core/register/peer-message.js';
import type { State } from '../../core/register/state.js';
import { sameVersion } from '../../core/register/version.js';
import type { Ring } from '../../core/placement/ring.js';
import type { Clock } from '../../ports/clock.js';
import type { DiskSpace } from '../../ports/disk-space.js';
import type { PeerLinks } from '../peers/peer-links.js';

interface SpacePolicyDeps {
  readonly self: string;
  readonly disk: DiskSpace;
  readonly ring: Ring;
  readonly clock: Clock;
  readonly links: Pick<PeerLinks, 'reachable' | 'isUp' | 'isVoter' | 'isFull' | 'announce'>;
}

/**
 * How long a replica whose disk has just filled waits before it leaves writes to the other replicas. Replicas fill at
 * the same rate, so the others may be about to report full disks too.
 */
const PEER_STATUS_WAIT_MS = 250;
/** What a `critical` replica still takes, so that writes that were in flight can be completed by read repair. */
const CRITICAL_ALLOWANCE_BYTES = 2 * 1024 * 1024;

export const NO_SPACE: PeerReply = Object.freeze({ kind: 'refused', code: 'OVERLOADED' });

export class SpacePolicy {
  #fullSinceMs: number | undefined;
  #usedAllowanceBytes = 0;

  constructor(private readonly deps: SpacePolicyDeps) {}

  /** Whether this node's disk is full. Tells the peers at once if that has changed. */
  get isFull(): boolean {
    const { disk, clock, links } = this.deps;
    const isNow = isFull(disk.level);
    if (isNow !== (this.#fullSinceMs !== undefined)) {
      this.#fullSinceMs = isNow ? clock.monotonicMs() : undefined;
      this.#usedAllowanceBytes = 0;
      links.announce();
    }
    return isNow;
  }

  get isCritical(): boolean {
    return this.deps.disk.level === 'critical';
  }

  get headroomBytes(): number {
    return this.deps.disk.headroomBytes;
  }

  /** Whether this node or a reachable peer has a full disk. */
  isFullAt(node: string): boolean {
    return node === this.deps.self ? this.isFull : this.deps.links.isFull(node);
  }

  /** Whether this node is full, and the key's other replicas form a majority that has space. */
  isBypassed(key: string): boolean {
    if (!this.isFull) return false;
    const { self, disk, clock, ring, links } = this.deps;
    if (disk.level === 'full' && clock.monotonicMs() < this.#fullSinceMs! + PEER_STATUS_WAIT_MS) return false;
    const replicas = ring.replicasOf(key);
    const others = replicas.filter((id) => id !== self && links.reachable(id) && !links.isFull(id));
    return others.length >= majority(replicas.length);
  }

  /** Whether the replica may record a promise. A promise creates the key's record, or writes it again. */
  mayPromise(key: string, before: State | null): boolean {
    if (!this.isBypassed(key) || isClusterMetadata(key) || this.#isMembershipChanging) return true;
    return before !== null && this.deps.disk.level === 'full';
  }

  /** Whether the replica may vote for a new state. */
  mayAccept(key: string, before: State | null, after: State): boolean {
    if (!this.isFull || isClusterMetadata(key)) return true;
    if (!this.isBypassed(key)) return this.mayLearn(key, before, after);
    // Tombstone collection needs the tombstone on every replica, even on one that never had the value.
    if (before === null && !holdsData(after)) return this.deps.disk.level === 'full';
    return !addsData(before, after);
  }

  /** Whether the replica may use its reserve for a state that it cannot leave to the other replicas. */
  mayLearn(key: string, before: State | null, after: State | null): boolean {
    if (!this.isFull || this.deps.disk.level === 'full') return true;
    if (after === null || isReservedKey(key) || !addsData(before, after)) return true;
    if (this.#usedAllowanceBytes >= CRITICAL_ALLOWANCE_BYTES) return false;
    this.#usedAllowanceBytes += key.length + after.size;
    return true;
  }

  /** Whether the replica may store a state of a bulk copy, which never uses the reserve. */
  mayCopy(key: string, before: State | null, after: State | null): boolean {
    return !this.isFull || after === null || isClusterMetadata(key) || !addsData(before, after);
  }

  /**
   * Whether a rebalance is running or a connected node is not yet a voter. A full replica must then keep making
   * promises, because a learner needs each replica that it copies from to take part in consensus rounds.
   */
  get #isMembershipChanging(): boolean {
    const { ring, links } = this.deps;
    return ring.isMoving || ring.nodes.some((id) => links.isUp(id) && !links.isVoter(id));
  }
}

export function holdsData(state: State): boolean {
  return state.hasValue || dataBytes(state) > 0;
}

function addsData(before: State | null, after: State): boolean {
  // The repair of a damaged value replaces one that was on the disk.
  if (!holdsData(after) || before?.isDamaged === true) return false;
  if (before === null || !holdsData(before) || dataBytes(after) > dataBytes(before)) return true;
  const isOverwrite = before.intent === null && !sameVersion(before.version, after.version);
  return isOverwrite && after.valueLength > REPLACEMENT_BYTES_MAX;
}

function dataBytes({ valueLength, intent }: State): number {
  return valueLength + (intent === null ? 0 : pendingBytes(intent));
}

/**
 * Whether the key stores the membership configuration, the user list or a transaction slot. The number of such keys is
 * fixed.
 */
export function isClusterMetadata(key: string): boolean {
  return isReservedKey(key) && !isIdempotencyRecordKey(key);
}
