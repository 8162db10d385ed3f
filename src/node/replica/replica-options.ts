/** The dependencies and settings of the local replica. */
import type { Ballot, ProcessId } from '../../core/register/ballot.js';
import type { Clock } from '../../ports/clock.js';
import type { Log } from '../../ports/log.js';
import type { OwnerWriteCodec, RecordCodec } from '../../ports/codecs.js';
import type { Random } from '../../ports/random.js';
import type { LoggedStore, MetadataChange } from '../../ports/store.js';
import type { SpacePolicy } from './space-policy.js';

export interface ReplicaOptions {
  readonly self: ProcessId;
  readonly clock: Clock;
  readonly store: LoggedStore;
  readonly log: Log;
  readonly random: Random;
  readonly cacheBytesMax: number;
  /** How many created keys the replica remembers for scans. Only tests set it. */
  readonly createdKeysMax?: number | undefined;
  readonly ownerWriteCodec: OwnerWriteCodec;
  readonly recordCodec: RecordCodec;
  /**
   * The highest ballot of any purged tombstone. Keys without a record reject older ballots, so a delayed write cannot
   * resurrect a deleted key.
   */
  readonly floor: Ballot;
  /** Returns a metadata entry to piggyback on the next commit. */
  readonly piggyback: () => MetadataChange | undefined;
  /** Without it, the disk is never full. */
  readonly space?: Pick<SpacePolicy, 'mayAccept' | 'mayPromise'> | undefined;
  readonly onFatal: (error: Error) => void;
}
