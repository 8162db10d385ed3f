import type { Ballot } from '../../core/register/ballot.js';
import type { AcceptMessage } from '../../core/register/peer-message.js';
import type { ReplicaRecord } from '../../core/register/register.js';
import type { State } from '../../core/register/state.js';

/** Observes a replica's record changes. All methods are called synchronously. */
export interface RecordWatcher {
  /** Called when a record changes, before the change is durable. */
  changed(change: RecordChange): void;
  /** Like `changed`, for an owner-path write, which builds on the previous state and so cannot be a conflict. */
  followed(step: RecordStep): void;
  /** Called when a last-writer-wins write arrives that is older than the local record. */
  late(message: AcceptMessage, record: ReplicaRecord): void;
}

export interface RecordStep {
  readonly key: string;
  /** The previous record, without its value and operation window, whose memory may have been overwritten. */
  readonly before: Pick<ReplicaRecord, 'accepted'> & { readonly state: Pick<State, 'hasValue'> | null };
  readonly after: ReplicaRecord;
  /** The node that sent the write and therefore has it too. For a local write, this node. */
  readonly from: string;
}

export interface RecordChange extends RecordStep {
  readonly before: ReplicaRecord;
  /** The ballot that the write replaced on its coordinator. Set only if the write came directly from there. */
  readonly base: Ballot | undefined;
}
