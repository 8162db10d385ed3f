/**
 * The local replica (the Paxos acceptor). It applies the rules in src/core/register/register.ts to this node's records,
 * and replies only once the result is durable (docs/protocol.md rule 3).
 */
import {
  compareBallots,
  isNoBallot,
  maxBallot,
  NO_BALLOT,
  sameBallot,
  type Ballot,
  type Micros,
  type ProcessId,
} from '../../core/register/ballot.js';
import { failInvariant } from '../../core/invariants.js';
import { DAMAGED_RECORD_REPLY, isDamaged } from '../../core/register/damaged-record.js';
import { lwwState } from '../../core/register/mutation.js';
import type { Operation } from '../../core/register/operation.js';
import { floorAfterPurge } from '../../core/repair/tombstone-gc.js';
import {
  ACCEPTED,
  SAME,
  type AcceptMessage,
  type PeerMessage,
  type PeerReply,
  type PrepareMessage,
  type ReadMessage,
  type WriteMessage,
} from '../../core/register/peer-message.js';
import {
  accept,
  raiseToFloor,
  emptyRecord,
  highestBallotOf,
  prepare,
  type ReplicaRecord,
  type ReplicaContext,
} from '../../core/register/register.js';
import {
  recordLogFields,
  floorViolation,
  recordViolation,
  type ChangeCause,
} from '../../core/register/record-invariants.js';
import type { GetRequest } from '../../core/requests/request.js';
import type { MetadataChange, StoreBatch, LoggedStore } from '../../ports/store.js';
import { floorEntry } from './persistent-metadata.js';
import { BulkWriter } from './bulk-writer.js';
import { CREATED_KEYS_MAX, CreatedKeys } from './created-keys.js';
import { GroupCommit, newRecord } from './group-commit.js';
import { BallotLoader } from './ballot-loader.js';
import { RangeLoader } from './range-loader.js';
import { OwnerPath } from './owner-path.js';
import { RecordTable, type CachedRecord } from '../records/record-table.js';
import type { RecordStep, RecordWatcher } from './record-watcher.js';
import { RecordLoader } from './record-loader.js';
import { NO_SPACE, type SpacePolicy } from './space-policy.js';
import type { ReplySink } from '../peers/pending-replies.js';
import { CLOCK_BOUND_MS } from '../../core/defaults.js';
import type { Clock } from '../../ports/clock.js';
import { KeyOrderCache } from './key-order-cache.js';
import { HistoryTable } from './history-table.js';
import { RowCache } from './row-cache.js';
import type { Log } from '../../ports/log.js';
import type { OwnerWriteCodec, RecordCodec, RecordReadMode } from '../../ports/codecs.js';
import type { Random } from '../../ports/random.js';

interface ReplicaOptions {
  readonly self: ProcessId;
  readonly clock: Clock;
  readonly store: LoggedStore;
  readonly log: Log;
  readonly random: Random;
  readonly cacheBytesMax: number;
  /** How many created keys the replica remembers for scans. Only tests set it. */
  readonly createdKeysMax?: number | undefined;
  readonly historyEntriesMax?: number | undefined;
  readonly memoryScale?: number | undefined;
  readonly ownerWriteCodec: OwnerWriteCodec;
  readonly recordCodec: RecordCodec;
  /**
   * The highest ballot of any purged tombstone. Keys without a record reject older ballots, so a delayed write cannot
   * resurrect a deleted key.
   */
  readonly floor: Ballot;
  /** Returns a metadata entry to piggyback on the next commit. */
  readonly piggyback: () => MetadataChange | undefined;
  /** Decides what may be stored when the disk is full. If omitted, no write is refused for lack of space. */
  readonly space?: Pick<SpacePolicy, 'mayAccept' | 'mayPromise'> | undefined;
  readonly onFatal: (error: Error) => void;
}

/** The memory for the key order of scanned ranges, relative to the record cache. It is part of the JavaScript heap. */
const KEY_ORDER_SHARE = 1 / 8;
const KEY_ORDER_BYTES_MAX = 256 * 1024 * 1024;
/** Decoded rows are objects that the garbage collector must trace, so their cache stays small. */
const ROW_CACHE_SHARE = 1 / 8;
const ROW_CACHE_BYTES_MAX = 64 * 1024 * 1024;
const HISTORY_BYTES_MAX = 32 * 1024 * 1024;

/** Creates the caches that serve repeated scans, in proportion to the record cache. */
function createScanCaches(cacheBytesMax: number): { readonly order: KeyOrderCache; readonly rows: RowCache } {
  return {
    order: new KeyOrderCache(Math.min(cacheBytesMax * KEY_ORDER_SHARE, KEY_ORDER_BYTES_MAX)),
    rows: new RowCache(Math.min(cacheBytesMax * ROW_CACHE_SHARE, ROW_CACHE_BYTES_MAX)),
  };
}

/**
 * Supplies the current time and minimum ballot to the Paxos acceptor rules. It uses getters, so the clock is read only
 * if a rule needs it.
 */
class AcceptorContext implements ReplicaContext {
  readonly clockBound = CLOCK_BOUND_MS * 1_000;

  constructor(
    private readonly clock: Clock,
    private readonly floorNow: () => Ballot,
  ) {}

  get now(): Micros {
    return this.clock.physicalMicros();
  }

  get floor(): Ballot {
    return this.floorNow();
  }
}

export class Replica {
  readonly #options: ReplicaOptions;
  readonly #recordLoader: RecordLoader;
  readonly #ballots: BallotLoader;
  readonly #commit: GroupCommit;
  /**
   * The ballot floor: the minimum ballot for keys without a record. It never decreases (`floor-never-decreases`), and
   * is at least the ballot of every purged record (`floor-covers-purged-record`).
   */
  #floor: Ballot;
  #watcher!: RecordWatcher;
  /** Number of client reads and writes served in batches for other coordinators. */
  served = 0;
  /**
   * Applies writes from a key's owner, the node (possibly this one) that may skip the Paxos prepare phase for that key.
   */
  readonly ownerPath: OwnerPath;
  readonly ranges: RangeLoader;
  readonly bulk: BulkWriter;
  readonly created: CreatedKeys;
  readonly histories: HistoryTable;
  readonly #context: ReplicaContext;

  constructor(options: ReplicaOptions) {
    this.#options = options;
    this.#floor = options.floor;
    this.created = new CreatedKeys(options.createdKeysMax ?? Math.ceil(CREATED_KEYS_MAX * (options.memoryScale ?? 1)));
    this.histories = new HistoryTable(HISTORY_BYTES_MAX * (options.memoryScale ?? 1), options.historyEntriesMax);
    const cache = new RecordTable(options.cacheBytesMax, options.recordCodec, options.random.unit() * 2 ** 32);
    const onDamaged = (key: string): void => this.#watcher.damaged?.(key);
    this.#recordLoader = new RecordLoader({ ...options, cache, onDamaged }, () => emptyRecord(this.#floor));
    this.#ballots = new BallotLoader({ ...options, records: this.#recordLoader });
    const { order, rows } = createScanCaches(options.cacheBytesMax);
    this.ranges = new RangeLoader({ ...options, cache, order, rows, loader: this.#recordLoader });
    const onDurable = (batch: StoreBatch): void => {
      order.committed(batch);
      rows.committed(batch);
    };
    this.#commit = new GroupCommit({
      ...options,
      cache,
      created: this.created,
      onDurable,
      floor: () => this.#floor,
      summarize: () => this.#watcher.summarize?.(),
    });
    const ownerWriteApplied = (step: RecordStep): void => this.#watcher.ownerWriteApplied(step);
    this.ownerPath = new OwnerPath({
      ...options,
      registers: this.#recordLoader,
      commit: this.#commit,
      histories: this.histories,
      assertVote: (key, before, after) => this.#assertChange('vote', key, before, after),
      ownerWriteApplied,
    });
    this.bulk = new BulkWriter({
      ...options,
      node: options.self.node,
      loader: this.#recordLoader,
      commit: this.#commit,
      floor: () => this.#floor,
      watcher: () => this.#watcher,
    });
    this.#context = new AcceptorContext(options.clock, () => this.#floor);
  }

  /** Sets the observer of record changes. Must be called before the first request. */
  watchedBy(watcher: RecordWatcher): void {
    this.#watcher = watcher;
  }

  stats() {
    const { commits, recordsCommitted } = this.#commit;
    const { hits, misses, bytes } = this.#recordLoader;
    return { commits, recordsCommitted, cacheHits: hits, cacheMisses: misses, cachedBytes: bytes };
  }

  whenIdle(run: () => void): void {
    this.#commit.whenIdle(run);
  }

  /** Writes a metadata entry in the same commit as the records changed in this event loop iteration. */
  writeMetadata(change: MetadataChange): void {
    this.#commit.addMetadata(change);
  }

  /** Calls `run` once all record and metadata changes made so far are durable. */
  whenWritten(run: () => void): void {
    this.#commit.whenWritten(run);
  }

  /** Handles a prepare, accept or read from a local or remote coordinator. Replies once the result is durable. */
  handle(message: PeerMessage, sink: ReplySink, token: number, from = this.#options.self.node): void {
    const entry = this.#recordLoader.cached(message.key);
    if (entry !== undefined) this.#handle(entry, message, sink, token, from);
    else if (message.kind === 'read' && !isNoBallot(message.known))
      this.compare(message, (same, isDurable) => {
        if (same && isDurable) sink.onReply(token, this.#options.self.node, SAME);
        else this.#recordLoader.load(message.key, (loaded) => this.#handle(loaded, message, sink, token, from));
      });
    else this.#recordLoader.fetch(message.key, (fetched) => this.#handle(fetched, message, sink, token, from));
  }

  #handle(entry: CachedRecord, message: PeerMessage, sink: ReplySink, token: number, from: string): void {
    const reply = this.#apply(message, entry, from);
    if (reply !== DAMAGED_RECORD_REPLY || message.kind !== 'read') return this.#answer(entry, reply, sink, token);
    this.#fetchIntactCopy(message.key, () =>
      this.#recordLoader.load(message.key, (later) =>
        this.#answer(later, this.#apply(message, later, from), sink, token),
      ),
    );
  }

  /**
   * Purges a tombstone if its ballot still equals `accepted`. The same commit raises the minimum ballot for keys
   * without a record, so delayed writes cannot resurrect the key (docs/protocol.md rule 17). Calls `done` once that is
   * durable.
   */
  collect(key: string, accepted: Ballot, olderThan: Micros, done: (removed: boolean) => void): void {
    this.#recordLoader.load(key, (entry) => {
      const floor = floorAfterPurge(entry.record, accepted, olderThan);
      if (floor === undefined) return done(false);
      this.#setBallotFloor(maxBallot(this.#floor, floor));
      this.#change('purge', key, entry, emptyRecord(this.#floor), this.#options.self.node);
      this.#commit.whenDurable(entry.commit, () => {
        done(true);
      });
    });
  }

  /**
   * Passes the latest local record to `use`, durable or not. No other change can happen while `use` runs
   * (docs/protocol.md rule 6a).
   */
  newest(key: string, use: (record: ReplicaRecord) => void, reading?: RecordReadMode): void {
    this.#recordLoader.load(key, (entry) => use(entry.record), reading);
  }

  /**
   * Replaces a record during catch-up or rebalancing. `cause` selects the invariants that the change must keep. Calls
   * `done` once the record is durable.
   */
  learn(
    cause: ChangeCause,
    key: string,
    change: (record: ReplicaRecord, floor: Ballot) => ReplicaRecord,
    done: () => void,
  ): void {
    this.#recordLoader.load(key, (entry) => {
      const after = change(entry.record, this.#floor);
      if (after !== entry.record) this.#change(cause, key, entry, after, this.#options.self.node);
      this.#commit.whenDurable(entry.commit, done);
    });
  }

  get floor(): Ballot {
    return this.#floor;
  }

  /**
   * Raises the minimum ballot for keys without a record to a peer's value, so that this replica also rejects delayed
   * writes to keys whose tombstones the peer purged.
   */
  raiseFloor(floor: Ballot): void {
    if (compareBallots(floor, this.#floor) > 0) this.#setBallotFloor(floor);
  }

  #setBallotFloor(floor: Ballot): void {
    const invariant = floorViolation(this.#floor, floor);
    if (invariant !== undefined) failInvariant(this.#options.onFatal, invariant, { before: this.#floor, after: floor });
    this.#floor = floor;
    this.#commit.addMetadata(floorEntry(floor));
  }

  /** Passes the current record to `use` once it is durable. */
  durable(key: string, use: (record: ReplicaRecord) => void): void {
    this.#recordLoader.load(key, (entry) => {
      const { record } = entry;
      if (entry.commit === 0) use(record);
      else
        this.#commit.whenDurable(entry.commit, () => {
          use(record);
        });
    });
  }

  /** Like {@link durable}, but waits for one attempt to replace a damaged record. The record may still be damaged. */
  readable(key: string, use: (record: ReplicaRecord) => void): void {
    this.durable(key, (record) =>
      isDamaged(record) ? this.#fetchIntactCopy(key, () => this.durable(key, use)) : use(record),
    );
  }

  #fetchIntactCopy(key: string, run: () => void): void {
    if (this.#watcher.fetchCopy === undefined) run();
    else this.#watcher.fetchCopy(key, run);
  }

  /** Stores the record again unless it is damaged in memory too. Calls `done` once that is durable. */
  rewrite(key: string, done: (wasIntact: boolean) => void): void {
    this.#recordLoader.load(key, ({ record }) => {
      if (isDamaged(record)) return done(false);
      this.#commit.whenDurable(this.#commit.add({ ...newRecord(key, record, record), keepsValue: true }), () =>
        done(true),
      );
    });
  }

  /** Reports whether `known` is the locally accepted ballot, and whether the local record is durable. */
  compare(message: ReadMessage, done: (same: boolean, isDurable: boolean) => void): void {
    this.#ballots.loadForRead(message, (accepted, commit) => done(sameBallot(accepted, message.known), commit === 0));
  }

  /** Passes the current accepted ballot to `use` once it is durable. */
  accepted(key: string, use: (accepted: Ballot) => void): void {
    this.#ballots.load(key, (accepted, commit) => this.#commit.whenDurable(commit, () => use(accepted)));
  }

  /**
   * Applies a last-writer-wins write that this node coordinates. Returns the previously accepted ballot, or undefined
   * if the record is not cached or the write is rejected.
   */
  applyLwwWrite(key: string, operation: Operation): Ballot | undefined {
    const entry = this.#recordLoader.cached(key);
    if (entry === undefined || compareBallots(highestBallotOf(entry.record), operation.id) >= 0) return undefined;
    const { accepted: base } = entry.record;
    const message = { kind: 'write', key, operation, base } as const;
    return this.#write(entry, message, this.#options.self.node) ? base : undefined;
  }

  /** Applies a last-writer-wins write from another coordinator (docs/protocol.md rule 11). */
  write(message: WriteMessage, from: string, done: (taken: boolean, isDurable: boolean) => void): void {
    this.#recordLoader.load(message.key, (entry) => {
      done(this.#write(entry, message, from), entry.commit === 0);
    });
  }

  /** Promises the ballot of a claim that this node makes, if the key's record is cached and allows it (rule 27a). */
  promise(key: string, ballot: Ballot): boolean {
    const entry = this.#recordLoader.cached(key);
    const reply = entry && this.#prepare(entry, { kind: 'prepare', key, ballot }, this.#options.self.node);
    return reply?.kind === 'promised';
  }

  /** Accepts a claim if a promise from this replica would have led to the same state (rule 27b). */
  acceptClaim(message: AcceptMessage, from: string, done: (taken: boolean, isDurable: boolean) => void): void {
    this.#recordLoader.load(message.key, (entry) => {
      const isDuplicate = sameBallot(entry.record.accepted, message.ballot);
      const mayAccept = isDuplicate || this.#hasNothingNewer(entry.record, message);
      done(mayAccept && this.#accept(entry, message, from) === ACCEPTED, entry.commit === 0);
    });
  }

  #hasNothingNewer(record: ReplicaRecord, { state, base }: AcceptMessage): boolean {
    if (base !== undefined) return compareBallots(record.accepted, base) <= 0;
    return record.state === null && Math.max(record.maxOpTime, this.#floor.time) <= state.windowFloor;
  }

  #write(entry: CachedRecord, { key, operation, base }: WriteMessage, from: string): boolean {
    const state = lwwState(operation);
    return this.#accept(entry, { kind: 'accept', key, ballot: operation.id, state, base }, from) === ACCEPTED;
  }

  /** Returns the record if it is cached, durable and intact, decoding only the parts that this read needs. */
  cachedDurable({ key, after, includesState }: GetRequest): ReplicaRecord | undefined {
    const entry = this.#recordLoader.cached(key, after === undefined && includesState !== true ? 'windowless' : 'full');
    return entry?.commit === 0 && !isDamaged(entry.record) ? entry.record : undefined;
  }

  /** Whether a read of the key would have to wait for a disk sync. */
  awaitsDisk(key: string): boolean {
    return (this.#recordLoader.cached(key, 'windowless')?.commit ?? 0) > 0;
  }

  get syncMs(): number {
    return this.#commit.syncMs;
  }

  /** Returns the key's newest record, which may not be durable yet, if it is cached and intact. */
  cachedNewest(key: string): ReplicaRecord | undefined {
    const record = this.#recordLoader.cached(key, 'full')?.record;
    return isDamaged(record) ? undefined : record;
  }

  #apply(message: PeerMessage, entry: CachedRecord, from: string): PeerReply {
    switch (message.kind) {
      case 'accept':
        return this.#accept(entry, message, from);
      case 'prepare':
        // A damaged state never leaves the node, so only the local coordinator gets a promise (rule 28a).
        return isDamaged(entry.record) && from !== this.#options.self.node
          ? DAMAGED_RECORD_REPLY
          : this.#prepare(entry, message, from);
      case 'read': {
        const { accepted, state } = entry.record;
        if (sameBallot(accepted, message.known)) return SAME;
        return isDamaged(entry.record) ? DAMAGED_RECORD_REPLY : { kind: 'found', accepted, state };
      }
    }
  }

  #accept(entry: CachedRecord, message: AcceptMessage, from: string): PeerReply {
    const { key, ballot, state, skewEvidence, base } = message;
    const result = accept(entry.record, ballot, state, this.#context, skewEvidence);
    if (result.kind === 'changed') {
      if (this.#options.space?.mayAccept(key, entry.record.state, state) === false) return NO_SPACE;
      if (message.history !== undefined)
        this.histories.accepted(message, entry.record, result.record, this.#context.now);
      this.#change('vote', key, entry, result.record, from, base);
      return ACCEPTED;
    }
    if (result.kind === 'unchanged' || result.kind === 'nack') this.#watcher.reordered?.(message);
    if (result.kind === 'unchanged') return ACCEPTED;
    // A rejected write can be a conflict only if it was made without reading an earlier value. Other rejected writes
    // are retried by their coordinator, so they are not lost.
    const isAlone = base !== undefined && (state.blind || isNoBallot(base));
    if (result.kind === 'nack' && isAlone && compareBallots(result.accepted, ballot) > 0)
      this.#watcher.late(message, entry.record);
    if (result.kind === 'alarm')
      this.#options.log.error(
        { key, ballot, reason: result.reason },
        'rejected an accept that violates the replication protocol',
      );
    return result;
  }

  #prepare(entry: CachedRecord, message: PrepareMessage, from: string): PeerReply {
    const { key, ballot, skewEvidence } = message;
    const before = raiseToFloor(entry.record, this.#floor);
    const result = prepare(before, ballot, this.#context, skewEvidence);
    if (result.kind !== 'changed') return result;
    if (this.#options.space?.mayPromise(key, before.state) === false) return NO_SPACE;
    this.#change('vote', key, entry, result.record, from);
    const { accepted, state, maxOpTime } = before;
    const floor = state === null ? this.#floor : NO_BALLOT;
    const { node, incarnation } = this.#options.self;
    const promise = { kind: 'promised', accepted, state, maxOpTime, incarnation, floor } as const;
    const history = from === node ? undefined : this.histories.forPromise(message, before, this.#context.now);
    return history === undefined ? promise : { ...promise, history };
  }

  #change(
    cause: ChangeCause,
    key: string,
    entry: CachedRecord,
    after: ReplicaRecord,
    from: string,
    base?: Ballot,
  ): void {
    const before = entry.record;
    this.#assertChange(cause, key, before, after);
    entry.record = after;
    entry.commit = this.#commit.add(newRecord(key, before, after));
    this.#watcher.changed({ key, before, after, from, base });
  }

  #assertChange(cause: ChangeCause, key: string, before: ReplicaRecord, after: ReplicaRecord): void {
    const floor = this.#floor;
    const invariant = recordViolation(cause, before, after, floor);
    if (invariant !== undefined)
      failInvariant(this.#options.onFatal, invariant, {
        cause,
        key,
        before: recordLogFields(before),
        after: recordLogFields(after),
        floor,
      });
  }

  #answer(entry: CachedRecord, reply: PeerReply, sink: ReplySink, token: number): void {
    const { node } = this.#options.self;
    // A rejection for a key without a record may reveal the minimum ballot for such keys (the floor). That ballot may
    // not be on disk yet, so wait for all pending writes.
    const mayReportFloor = reply.kind === 'nack' && isNoBallot(reply.accepted);
    if (entry.commit === 0 && !mayReportFloor) return sink.onReply(token, node, reply);
    const answer = (): void => {
      sink.onReply(token, node, reply);
    };
    if (mayReportFloor) this.#commit.whenWritten(answer);
    else this.#commit.whenDurable(entry.commit, answer);
  }
}
