import type { Ballot } from '../../core/register/ballot.js';
import type { AcceptMessage } from '../../core/register/peer-message.js';
import type { Record } from '../../core/register/register.js';
import type { State } from '../../core/register/state.js';

/** Is told of every change in the turn in which it happens. */
export interface RecordWatcher {
  /** A record has changed, and is not durable yet. */
  changed(change: RecordChange): void;
  /** The same, where the owner of a key has gone on from what was there: nothing is in conflict. */
  followed(step: RecordStep): void;
  /** A latency write has come from its coordinator, below what is here. */
  late(message: AcceptMessage, record: Record): void;
}

export interface RecordStep {
  readonly key: string;
  /** Its value and window may have been written over. */
  readonly before: Pick<Record, 'accepted'> & { readonly state: Pick<State, 'hasValue'> | null };
  readonly after: Record;
  /** The node that sent it, which holds it too; this one for its own. */
  readonly from: string;
}

export interface RecordChange extends RecordStep {
  readonly before: Record;
  /** What the coordinator of a latency write held, where the write comes from it. */
  readonly base: Ballot | undefined;
}
