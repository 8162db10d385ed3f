/**
 * Group commit for the write-ahead log: all changes made while one batch is being synced form the next batch. A record
 * that changes several times in a batch is written once.
 */
import type { Clock } from '../../ports/clock.js';
import { HEARTBEAT_MS } from '../../core/defaults.js';
import { failInvariant } from '../../core/invariants.js';
import { buildsOn, compareBallots, isNoBallot, type Ballot } from '../../core/register/ballot.js';
import type { ReplicaRecord } from '../../core/register/register.js';
import type {
  CopiedPage,
  LoggedStore,
  MetadataChange,
  StoreBatch,
  StoreChange,
  StoreEntry,
  StoreFrame,
  SummaryChange,
} from '../../ports/store.js';
import type { RecordTable } from '../records/record-table.js';
import type { CreatedKeys } from './created-keys.js';
import { NO_VERSION, sameVersion } from '../../core/register/version.js';
import { eventsBetween, supersedes } from '../../core/watch/key-events.js';

interface GroupCommitOptions {
  /** The store, whose WAL position must advance before a commit is acknowledged (`commit-is-in-wal`). */
  readonly store: LoggedStore;
  readonly created: CreatedKeys;
  /** Called with each batch once it is durable, before any reply that waits for it. */
  readonly onDurable?: (batch: StoreBatch) => void;
  /** The record cache, which is updated as soon as a change is added. */
  readonly cache: RecordTable;
  /**
   * Returns the ballot floor: the ballot that keys without a record are treated as having promised. A record with no
   * state and no higher promise is redundant, so it is deleted.
   */
  readonly floor: () => Ballot;
  /** Returns a metadata entry to piggyback on the next commit. It never triggers a commit. */
  readonly piggyback: () => MetadataChange | undefined;
  /** Returns the effect of the next commit on the record summary. */
  readonly summarize?: () => SummaryChange | undefined;
  readonly clock: Clock;
  /**
   * Called on a disk failure or a violated invariant. The node must stop, because it may only reply with durable data.
   */
  readonly onFatal: (error: Error) => void;
}

/** An updated record that is waiting to be committed. */
export interface NewRecord extends StoreChange {
  readonly record: ReplicaRecord;
  readonly overwrites: boolean;
}

export function newRecord(key: string, before: ReplicaRecord, record: ReplicaRecord): NewRecord {
  const overwrites = before.state?.hasValue === true && record.state?.hasValue === true;
  return {
    key,
    record,
    overwrites,
    keepsValue: keepsValue(before, record),
    events: eventsBetween(before.state, record.state),
  };
}

/**
 * Whether the new record leaves the key's value unchanged. A new proposal of the same version counts as a change,
 * because it may be the proposal that commits the version. Taking or releasing a lock does not count.
 */
function keepsValue(before: ReplicaRecord, { state, accepted }: ReplicaRecord): boolean {
  if (state === null) return before.state === null;
  if (before.state === null) return sameVersion(state.version, NO_VERSION);
  if (!sameVersion(before.state.version, state.version) || before.state.hasValue !== state.hasValue) return false;
  return before.state.intent !== null || state.intent !== null || buildsOn(accepted, before.accepted);
}

function combine(first: NewRecord, second: NewRecord): NewRecord {
  const { key, record, overwrites, keepsValue: keeps = false, events = [] } = second;
  return {
    key,
    record,
    overwrites: first.overwrites && overwrites,
    keepsValue: first.keepsValue === true && keeps,
    events: [...(first.events ?? []).filter((event) => !supersedes(events, [event])), ...events],
  };
}

export class GroupCommit {
  /** Sequence number of the next commit. */
  #nextCommitNumber = 1;
  #entries = new Map<string, NewRecord>();
  #metadata: MetadataChange[] = [];
  /** Encoded batches of replicated writes to log in the next commit. */
  #frames: StoreFrame[] = [];
  #framedRecordCount = 0;
  #copiedPages: CopiedPage[] | undefined;
  #beforeWriteCallbacks: (() => void)[] = [];
  #nextCommitWaiters: (() => void)[] = [];
  #writing = false;
  #writeStartedAtMs = 0;
  #lastSync = { ms: 0, endedAtMs: -Infinity };
  #isWriteScheduled = false;
  #failed = false;
  #idleWaiters: (() => void)[] = [];
  commits = 0;
  recordsCommitted = 0;

  constructor(private readonly options: GroupCommitOptions) {}

  /** Updates the cache and queues the record for writing. Returns the number of the commit that will contain it. */
  add(change: NewRecord): number {
    const queued = this.#entries.get(change.key);
    this.#entries.set(change.key, queued === undefined ? change : combine(queued, change));
    this.#applyToCache(change);
    return this.#nextCommitNumber;
  }

  /**
   * Updates the cache with a change that is logged inside a frame (an encoded batch of writes), not as its own record.
   * Pass that frame to `addFrame` before the commit is written.
   */
  addFramed(change: NewRecord): void {
    this.#framedRecordCount += 1;
    // Crash recovery replays individual records after batched writes. If a record is already queued for this key,
    // update it too, or recovery would undo this change.
    if (this.#entries.size > 0 && this.#entries.has(change.key)) this.add(change);
    else this.#applyToCache(change);
  }

  addFrame(frame: StoreFrame): void {
    this.#frames.push(frame);
  }

  /**
   * Queues a page of a bulk copy, which bypasses the cache and does not delay its commit. The index entries that
   * `report` adds are written with the page. Only `done` tells when the page is durable.
   */
  addCopied(records: readonly StoreEntry[], report: () => void, done: () => void): void {
    const first = this.#metadata.length;
    report();
    const metadata: MetadataChange[] = [];
    for (const entry of this.#metadata.splice(first)) (entry.space === 'place' ? metadata : this.#metadata).push(entry);
    const stored = (error: Error | null): void => {
      if (error !== null) return this.#fail(error);
      for (const { key } of records) this.options.created.add(key);
      this.options.onDurable?.({ records, metadata });
      done();
    };
    (this.#copiedPages ??= []).push({ records, metadata, done: stored });
    this.#scheduleWrite();
  }

  /** Calls `run` just before the next commit is written. */
  beforeWrite(run: () => void): void {
    this.#beforeWriteCallbacks.push(run);
  }

  /** Queues a metadata entry, which is written atomically with the records of the next commit. */
  addMetadata(entry: MetadataChange): void {
    this.#metadata.push(entry);
    this.#scheduleWrite();
  }

  /** Calls `run` once everything added so far is durable. */
  whenWritten(run: () => void): void {
    if (this.#hasChanges) this.#nextCommitWaiters.push(run);
    else if (this.#writing) this.#inFlightCommitWaiters.push(run);
    else run();
  }

  /** Calls `run` once the commit is durable: synchronously if it already is, and never if the disk fails. */
  whenDurable(commit: number, run: () => void): void {
    if (commit <= this.options.cache.durable) run();
    else if (commit === this.#nextCommitNumber) this.#nextCommitWaiters.push(run);
    else this.#inFlightCommitWaiters.push(run);
  }

  /** Calls back when nothing is left to write. */
  whenIdle(run: () => void): void {
    if (!this.#hasChanges && !this.#writing) run();
    else this.#idleWaiters.push(run);
  }

  /** The duration of a commit that has ended since about the last heartbeat, or the age of the one in flight. */
  get syncMs(): number {
    const nowMs = this.options.clock.monotonicMs();
    const lastMs = nowMs - this.#lastSync.endedAtMs < HEARTBEAT_MS ? this.#lastSync.ms : 0;
    return Math.max(lastMs, this.#writing ? nowMs - this.#writeStartedAtMs : 0);
  }

  get #hasChanges(): boolean {
    return this.#entries.size + this.#framedRecordCount + this.#metadata.length > 0 || this.#copiedPages !== undefined;
  }

  /** Callbacks waiting for the commit in flight. */
  #inFlightCommitWaiters: (() => void)[] = [];

  #applyToCache({ key, record, overwrites }: NewRecord): void {
    if (!overwrites && (record.state?.hasValue === true || record.state?.hasPendingWrite === true))
      this.options.created.add(key);
    this.options.cache.set(key, record, this.#nextCommitNumber);
    this.#scheduleWrite();
  }

  #scheduleWrite(): void {
    if (this.#isWriteScheduled || this.#writing) return;
    this.#isWriteScheduled = true;
    this.options.clock.defer(this.#write);
  }

  readonly #write = (): void => {
    this.#isWriteScheduled = false;
    if (this.#failed || this.#writing) return;
    const closing = this.#beforeWriteCallbacks;
    this.#beforeWriteCallbacks = [];
    for (const run of closing) run();
    const number = this.#nextCommitNumber;
    const count = this.#entries.size + this.#framedRecordCount;
    const batch = {
      frames: this.#frames,
      records: this.#takeRecords(),
      metadata: this.#metadata,
      copied: this.#copiedPages,
      summary: this.options.summarize?.(),
    };
    const piggyback = this.options.piggyback();
    if (piggyback !== undefined) batch.metadata.push(piggyback);
    this.#nextCommitNumber += 1;
    this.#frames = [];
    this.#framedRecordCount = 0;
    this.#copiedPages = undefined;
    this.#metadata = [];
    this.#inFlightCommitWaiters = this.#nextCommitWaiters;
    this.#nextCommitWaiters = [];
    this.#writing = true;
    this.#writeStartedAtMs = this.options.clock.monotonicMs();
    const { created, store, onFatal } = this.options;
    const { position } = store;
    const createdCount = created.count;
    store.write(batch, (error) => {
      if (error !== null) return this.#fail(error);
      if (store.position <= position)
        failInvariant(onFatal, 'commit-is-in-wal', { before: position, after: store.position });
      created.durable = createdCount;
      this.options.onDurable?.(batch);
      this.#onWritten(number, count);
    });
  };

  #takeRecords(): StoreChange[] {
    if (this.#entries.size === 0) return [];
    const floor = this.options.floor();
    const changes = [...this.#entries.values()];
    this.#entries = new Map();
    return changes.map((change) => (isEmptyRecord(change.record, floor) ? { key: change.key, record: null } : change));
  }

  #onWritten(number: number, records: number): void {
    const endedAtMs = this.options.clock.monotonicMs();
    this.#lastSync = { ms: endedAtMs - this.#writeStartedAtMs, endedAtMs };
    this.commits += 1;
    this.recordsCommitted += records;
    this.options.cache.durable = number;
    this.#writing = false;
    const waiting = this.#inFlightCommitWaiters;
    this.#inFlightCommitWaiters = [];
    for (const run of waiting) run();
    if (this.#hasChanges) this.#scheduleWrite();
    else if (this.#idleWaiters.length > 0) for (const run of this.#idleWaiters.splice(0)) run();
  }

  #fail(error: Error): void {
    if (this.#failed) return;
    this.#failed = true;
    this.options.onFatal(error);
  }
}

/** Whether the record is deleted instead of stored. */
export function isEmptyRecord({ promised, accepted }: ReplicaRecord, floor: Ballot): boolean {
  return isNoBallot(accepted) && compareBallots(promised, floor) <= 0;
}
