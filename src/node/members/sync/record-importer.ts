/** Fetches a peer's records and merges them into the local replica, as far as the disk has space. */
import { ANTI_ENTROPY_CONCURRENCY, ANTI_ENTROPY_KEYS, LINK_QUEUE_BYTES_MAX } from '../../../core/defaults.js';
import type { Ballot } from '../../../core/register/ballot.js';
import type { ReplicaRecord } from '../../../core/register/register.js';
import {
  isWellFormedRecord,
  mergeForCatchUp,
  type StreamedRecord,
  type TransferredRecord,
} from '../../../core/register/replica-catch-up.js';
import { forEachLimited } from '../../../core/util/for-each-limited.js';
import type { MembershipContext } from '../context.js';
import { requestFromPeer } from '../../requests/peer-request.js';
import type { SyncDone } from './sync-task.js';

export interface ImportRule {
  readonly merge: typeof mergeForCatchUp;
  /** Whether the record may use the disk reserve (docs/protocol.md rule 29d). */
  readonly usesReserve: boolean;
}

export class RecordImporter {
  /** The number of records fetched from peers since startup. */
  count = 0;
  /** Set when a record is left out for lack of disk space. */
  lacksSpace = false;
  #bytes = 0;

  constructor(private readonly context: MembershipContext) {}

  /**
   * Number of concurrent fetches, chosen so that records of average size fill at most half of a link's queue, and a
   * small part of the disk's headroom. The disk level does not count records in flight.
   */
  get concurrency(): number {
    const bytesMax = Math.min(LINK_QUEUE_BYTES_MAX / 2, this.context.space.headroomBytes / 8);
    const fitting = (bytesMax * this.count) / Math.max(this.#bytes, 1);
    return Math.min(ANTI_ENTROPY_KEYS, Math.max(ANTI_ENTROPY_CONCURRENCY, Math.floor(fitting)));
  }

  /** Asks for the peer's own record or, if `settled`, for the one that a majority of the voters agrees on. */
  fetch(peer: string, key: string, settled: boolean, done: (record: TransferredRecord | undefined) => void): void {
    requestFromPeer(this.context, peer, { kind: 'record', key, settled }, 'record', (reply) =>
      done(reply !== undefined && isWellFormedRecord(reply) ? reply : undefined),
    );
  }

  /** `done` receives false if the disk has no space for the record. */
  store(key: string, record: TransferredRecord, rule: ImportRule, done: SyncDone): void {
    const { replica, space } = this.context;
    this.count += 1;
    this.#bytes += record.state?.size ?? 0;
    let fits = true;
    const merge = (before: ReplicaRecord, floor: Ballot): ReplicaRecord => {
      const after = rule.merge(before, record, floor);
      fits = space[rule.usesReserve ? 'mayLearn' : 'mayCopy'](key, before.state, after.state);
      if (fits) return after;
      this.count -= 1;
      this.lacksSpace = true;
      return before;
    };
    replica.learn(rule.merge === mergeForCatchUp ? 'vote' : 'learn', key, merge, () => done(fits));
  }

  /** Writes the new keys that `mayCreate` allows in bulk, and merges the other records one by one. */
  storePage(
    page: readonly StreamedRecord[],
    mayCreate: (key: string) => boolean,
    ruleFor: (key: string) => ImportRule,
    done: () => void,
  ): void {
    const merge = (record: StreamedRecord, merged: () => void): void =>
      this.store(record.key, record, ruleFor(record.key), merged);
    this.context.replica.bulk.write(page, mayCreate, (others) => {
      this.count += page.length - others.length;
      this.#bytes += stateBytesOf(page) - stateBytesOf(others);
      forEachLimited(others, Infinity, merge, done);
    });
  }
}

function stateBytesOf(records: readonly TransferredRecord[]): number {
  return records.reduce((sum, { state }) => sum + (state?.size ?? 0), 0);
}
