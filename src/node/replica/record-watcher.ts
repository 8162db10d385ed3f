import type { Ballot } from '../../core/register/ballot.js';
import type { AcceptMessage } from '../../core/register/peer-message.js';
import type { ReplicaRecord } from '../../core/register/register.js';
import type { State } from '../../core/register/state.js';
import type { SummaryChange } from '../../ports/store.js';

/** Observes a replica's record changes. All methods are called synchronously. */
export interface RecordWatcher {
  /** Called when a record changes, before the change is durable. */
  changed(change: RecordChange): void;
  /**
   * Called instead of `changed` for a change that needs no conflict check: a write from the node that owns the key,
   * which builds on the previous state, or the deletion of a key that has moved.
   */
  ownerWriteApplied(step: RecordStep): void;
  /** Called when a last-writer-wins write arrives that is older than the local record. */
  late(message: AcceptMessage, record: ReplicaRecord): void;
  /** Called when any write arrives that the replica already has, or rejects for a higher ballot. */
  reordered?(message: AcceptMessage): void;
  /** Called when the store returns a damaged record. */
  damaged?(key: string): void;
  /** Asks the other replicas for a copy of a damaged record, and calls `done` whether or not one replaced it. */
  fetchCopy?(key: string, done: () => void): void;
  /** Called once per commit, which holds exactly the changes reported since the last call. */
  summarize?(): SummaryChange | undefined;
}

export interface RecordStep {
  readonly key: string;
  /**
   * The previous record's ballot, and whether it had a value or a pending write. Its other fields are omitted, because
   * their memory may have been overwritten.
   */
  readonly before: Pick<ReplicaRecord, 'accepted'> & {
    readonly state: Pick<State, 'hasValue' | 'hasPendingWrite'> | null;
  };
  readonly after: ReplicaRecord;
  /** The node that sent the write and therefore has it too. For a local write, this node. */
  readonly from: string;
}

export interface RecordChange extends RecordStep {
  readonly before: ReplicaRecord;
  /**
   * The ballot of the record that this write replaced on the coordinating node. Undefined if the write arrived
   * indirectly, such as through repair.
   */
  readonly base: Ballot | undefined;
}
