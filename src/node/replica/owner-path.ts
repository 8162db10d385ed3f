/**
 * Applies writes from a key's owner, the node that may skip the Paxos prepare phase for that key (docs/protocol.md rule
 * 6). Each replica computes the new state from the operation, and appends the batch of operations to its write-ahead
 * log.
 */
import { isDamaged, replayOnDamaged } from '../../core/register/damaged-record.js';
import { sameBallot, successor, type Ballot, type ProcessId } from '../../core/register/ballot.js';
import {
  applyOwnerWrite,
  CHECKED_BY_OWNER,
  ownerBallot,
  type OwnerWriteContext,
  type AppliedOwnerWrite,
  type OwnerWriteMessage,
  type OwnerWriteOptions,
} from '../../core/register/owner-path.js';
import {
  hasComputedWrite,
  isLockOrRelease,
  isTentative,
  readsState,
  type Operation,
} from '../../core/register/operation.js';
import type { ReplicaRecord } from '../../core/register/register.js';
import { isRecentBallot } from '../../core/register/write-order.js';
import type { OwnerWriteCodec, OwnerWrites, PackedOwnerWrites } from '../../ports/codecs.js';
import type { FrameReplay } from '../../ports/store.js';
import type { CachedRecord } from '../records/record-table.js';
import type { SpacePolicy } from './space-policy.js';
import { newRecord, type GroupCommit, type NewRecord } from './group-commit.js';
import type { RecordLoader } from './record-loader.js';
import type { RecordStep } from './record-watcher.js';
import type { HistoryTable } from './history-table.js';
import { needsHistory } from '../../core/register/op-history.js';
import { recordedEntries, writesValue } from '../../core/register/mutation.js';

interface OwnerPathDeps {
  readonly self: ProcessId;
  readonly registers: RecordLoader;
  readonly commit: GroupCommit;
  readonly histories: HistoryTable;
  readonly ownerWriteCodec: OwnerWriteCodec;
  /** Decides what may be stored when the disk is full. If omitted, no write is refused for lack of space. */
  readonly space?: Pick<SpacePolicy, 'mayAccept'> | undefined;
  /** Stops the node if replacing the record would violate an invariant. */
  readonly assertVote: (key: string, before: ReplicaRecord, after: ReplicaRecord) => void;
  /** Called synchronously with each updated record. */
  readonly ownerWriteApplied: (step: RecordStep) => void;
}

/** The result of applying an operation to a key that this process owns. */
export interface OwnWrite extends AppliedOwnerWrite {
  /** The record's accepted ballot before the write. */
  readonly parent: Ballot;
  readonly dropped: OwnerWriteMessage['dropped'];
  readonly change: OwnerChange;
}

interface OwnerChange extends NewRecord {
  /** Whether the log holds the operation instead of the resulting record. */
  readonly isFramed: boolean;
}

export class OwnerPath {
  constructor(private readonly deps: OwnerPathDeps) {}

  /**
   * Applies an operation in memory to a key that this process owns (may write without a prepare phase). To make it
   * durable, pass it to {@link sent} before the next commit. Returns undefined if the operation cannot be applied this
   * way.
   */
  own(key: string, terms: OwnerWriteOptions, context: OwnerWriteContext): OwnWrite | undefined {
    const entry = this.#cachedBaseRecord(key, terms.operation);
    if (entry === undefined || isDamaged(entry.record) || ownerBallot(entry.record, terms) === undefined)
      return undefined;
    const { accepted: parent } = entry.record;
    const { retained } = entry.record.state!;
    // A key starts to retain outcomes with a full state (rule 20i).
    if (retained === null && terms.retention !== undefined) return undefined;
    const dropped = retained === null ? undefined : terms.retention?.droppable(key, retained);
    const history = isBeforeWindow(entry.record, terms.operation) ? this.deps.histories.at(key, parent) : undefined;
    const ownerWriteApplied = applyOwnerWrite(entry.record, terms.operation, context, dropped, history);
    if (ownerWriteApplied === undefined || !this.#hasSpace(key, entry.record, ownerWriteApplied.record))
      return undefined;
    const { record, outcome } = ownerWriteApplied;
    const needsRecentBallot = terms.ordersByTime === true && writesValue(outcome);
    if (needsRecentBallot && !isRecentBallot(parent, terms.operation, context.now)) return undefined;
    return {
      record,
      outcome,
      parent,
      dropped,
      change: this.#replace(key, entry.record, ownerWriteApplied, this.deps.self.node, terms.operation, context),
    };
  }

  /** Encodes the operations applied by {@link own} as one frame and adds it, with its changes, to the next commit. */
  sent(ownerWrites: OwnerWrites, changes: readonly OwnerChange[]): PackedOwnerWrites {
    const packed = this.pack(ownerWrites);
    this.#logFrame(ownerWrites, packed.packed, changes);
    return packed;
  }

  /** Logs the encoded operations, except those whose records are logged instead. `changes` has one per message. */
  #logFrame({ context, messages }: OwnerWrites, bytes: Uint8Array, changes: readonly OwnerChange[]): void {
    const { commit, ownerWriteCodec } = this.deps;
    const isFramed = (_: unknown, index: number): boolean => changes[index]!.isFramed;
    if (messages.every(isFramed)) return commit.addFrame({ bytes, changes });
    const framed = messages.filter(isFramed);
    if (framed.length > 0)
      commit.addFrame({
        bytes: ownerWriteCodec.pack({ context, messages: framed }),
        changes: changes.filter(isFramed),
      });
  }

  pack(ownerWrites: OwnerWrites): PackedOwnerWrites {
    return {
      context: ownerWrites.context,
      messages: ownerWrites.messages,
      packed: this.deps.ownerWriteCodec.pack(ownerWrites),
    };
  }

  /** Calls back before the next commit is written. */
  beforeCommit(run: () => void): void {
    this.deps.commit.beforeWrite(run);
  }

  /**
   * Applies a batch of writes from the node that owns their keys. `done` receives the indexes of the writes that could
   * not be applied, for which the sender must send the whole record.
   */
  applyOwnerWrites(
    { context, messages, packed }: PackedOwnerWrites,
    from: string,
    done: (exceptions: readonly number[]) => void,
  ): void {
    const exceptions: number[] = [];
    const changes: OwnerChange[] = [];
    const applied: OwnerWriteMessage[] = [];
    let left = 1;
    const finish = (): void => {
      left -= 1;
      if (left === 0) done(exceptions);
    };
    for (let index = 0; index < messages.length; index += 1) {
      const message = messages[index]!;
      const { key } = message;
      const entry = this.#cachedBaseRecord(key, message.operation);
      const change = entry === undefined ? undefined : this.#tryApplyMessage(entry, message, context, from);
      if (change !== undefined) {
        changes.push(change);
        applied.push(message);
      } else if (entry !== undefined) {
        if (!isAlreadyApplied(entry.record, message)) exceptions.push(index);
      } else {
        left += 1;
        this.deps.registers.fetch(key, (fetched) => {
          if (!this.#applyAfterLoad(fetched, message, context, from)) exceptions.push(index);
          finish();
        });
      }
    }
    if (applied.length > 0) {
      const bytes =
        applied.length === messages.length ? packed : this.deps.ownerWriteCodec.pack({ context, messages: applied });
      this.#logFrame({ context, messages: applied }, bytes, changes);
    }
    finish();
  }

  /**
   * Returns the cached record that the operation will replace. For an unconditional or tentative write, its bytes are
   * borrowed instead of copied, because the new record keeps no reference to them.
   */
  #cachedBaseRecord(key: string, { mutation }: Operation): CachedRecord | undefined {
    return this.deps.registers.cached(key, readsState(mutation) && !isTentative(mutation) ? 'full' : 'lent');
  }

  /**
   * Applies a replicated write whose record had to be read from disk. The rest of its batch is already queued for the
   * WAL, so the resulting record is logged separately.
   */
  #applyAfterLoad(entry: CachedRecord, message: OwnerWriteMessage, context: OwnerWriteContext, from: string): boolean {
    const change = this.#tryApplyMessage(entry, message, context, from);
    if (change !== undefined) this.deps.commit.add(change);
    return change !== undefined || isAlreadyApplied(entry.record, message);
  }

  #tryApplyMessage(
    entry: CachedRecord,
    message: OwnerWriteMessage,
    context: OwnerWriteContext,
    from: string,
  ): OwnerChange | undefined {
    const { key, parent, operation } = message;
    if (!sameBallot(entry.record.accepted, parent)) return undefined;
    if (isDamaged(entry.record)) return undefined;
    // The owner may reply as soon as a majority has accepted, so each of them must retain the outcome (rule 20j).
    if (operation.retention !== undefined && message.dropped !== undefined && entry.record.state?.retained === null)
      return undefined;
    const ownerWriteApplied = applyOwnerWrite(entry.record, operation, context, message.dropped, CHECKED_BY_OWNER);
    if (ownerWriteApplied === undefined || !this.#hasSpace(key, entry.record, ownerWriteApplied.record))
      return undefined;
    return this.#replace(key, entry.record, ownerWriteApplied, from, operation, context);
  }

  #hasSpace(key: string, before: ReplicaRecord, after: ReplicaRecord): boolean {
    return this.deps.space?.mayAccept(key, before.state, after.state!) ?? true;
  }

  #replace(
    key: string,
    before: ReplicaRecord,
    { record: after, outcome }: AppliedOwnerWrite,
    from: string,
    operation: Operation,
    { now }: OwnerWriteContext,
  ): OwnerChange {
    this.deps.assertVote(key, before, after);
    // The cache overwrites the bytes of `before`.
    if (needsHistory(after.state, now))
      this.deps.histories.extend(key, before, after, recordedEntries([operation], [outcome]), now);
    const change = Object.assign(newRecord(key, before, after), { isFramed: isLoggedInFrame(before, operation) });
    if (change.isFramed) this.deps.commit.addFramed(change);
    else this.deps.commit.add(change);
    this.deps.ownerWriteApplied({ key, before, after, from });
    return change;
  }
}

/** An operation whose replay needs the key's history or value is logged as the resulting record (rules 14b and 26c). */
function isLoggedInFrame(before: ReplicaRecord, operation: Operation): boolean {
  const { mutation } = operation;
  if (mutation.kind === 'increment' || hasComputedWrite(mutation)) return false;
  return isLockOrRelease(mutation) || !isBeforeWindow(before, operation);
}

function isBeforeWindow({ state }: ReplicaRecord, { id }: Operation): boolean {
  return id.time <= state!.windowFloor;
}

/** Whether the message has already been applied. The network may deliver a frame twice. */
function isAlreadyApplied({ accepted }: ReplicaRecord, { parent }: OwnerWriteMessage): boolean {
  return sameBallot(accepted, successor(parent));
}

/** Replays logged frames during recovery, skipping operations whose record is already newer. */
export function createFrameReplay(codec: OwnerWriteCodec): FrameReplay {
  return {
    keysOf: (bytes) => codec.unpack(bytes).messages.map(({ key }) => key),
    replay: (bytes, recordOf) => {
      const { context, messages } = codec.unpack(bytes);
      const made = new Map<string, ReplicaRecord>();
      for (const { key, parent, operation, dropped } of messages) {
        const record = made.get(key) ?? recordOf(key);
        if (record === undefined || !sameBallot(record.accepted, parent)) continue;
        const after = isDamaged(record)
          ? replayOnDamaged(record, operation, context)
          : applyOwnerWrite(record, operation, context, dropped)?.record;
        if (after !== undefined) made.set(key, after);
      }
      return Array.from(made, ([key, record]) => ({ key, record }));
    },
  };
}
