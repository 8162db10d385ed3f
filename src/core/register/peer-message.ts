/** The per-key requests and replies that replicas exchange. */
import type { Ballot, Micros } from './ballot.js';
import type { EncodedHistory } from './op-history.js';
import type { Operation } from './operation.js';
import type { Alarm, ClockSkew, Nack, SkewEvidence } from './register.js';
import type { State } from './state.js';

export type PeerMessage = PrepareMessage | AcceptMessage | ReadMessage;

export interface PrepareMessage {
  readonly kind: 'prepare';
  readonly key: string;
  readonly ballot: Ballot;
  readonly skewEvidence?: SkewEvidence | undefined;
  /** The ballot whose history the coordinator has, so that a promise need not send it (rule 14b). */
  readonly history?: Ballot | undefined;
}

export interface AcceptMessage {
  readonly kind: 'accept';
  readonly key: string;
  readonly ballot: Ballot;
  readonly state: State;
  readonly skewEvidence?: SkewEvidence | undefined;
  /** The ballot of the state that the coordinator based this write on. */
  readonly base?: Ballot | undefined;
  /** The history of the proposed state (docs/protocol.md rule 14b). */
  readonly history?: EncodedHistory | undefined;
}

/** A last-writer-wins write. The replica derives the state from the operation (docs/protocol.md rule 11). */
export interface WriteMessage {
  readonly kind: 'write';
  readonly key: string;
  readonly operation: Operation;
  /** The coordinator's accepted ballot when it received the write. Used only to detect conflicts. */
  readonly base: Ballot;
}

export interface ReadMessage {
  readonly kind: 'read';
  readonly key: string;
  /** The coordinator's accepted ballot. A replica with the same ballot replies `same` and omits the value. */
  readonly known: Ballot;
}

export type PeerReply =
  | PromiseReply
  | AcceptedReply
  | SameBallotReply
  | FoundReply
  | Nack
  | ClockSkew
  | Alarm
  | RefusedReply;

/** A replica's reply, or a marker that the replica is unreachable. */
export type ReplyOrUnreachable = PeerReply | { readonly kind: 'unreachable' };

/** A successful reply to a prepare, with the replica's accepted state (docs/protocol.md rule 4). */
export interface PromiseReply {
  readonly kind: 'promised';
  readonly accepted: Ballot;
  readonly state: State | null;
  readonly maxOpTime: Micros;
  readonly incarnation: string;
  /**
   * An upper bound on the ballots of the tombstones that the replica has purged. NO_BALLOT if it has a state for this
   * key.
   */
  readonly floor: Ballot;
  /** The history of the accepted state (rule 14b). */
  readonly history?: EncodedHistory | undefined;
}

/** A successful reply to an accept request: the replica has synced the proposed state to disk. */
interface AcceptedReply {
  readonly kind: 'accepted';
}

/** A read reply: the replica's durable ballot equals the coordinator's. */
interface SameBallotReply {
  readonly kind: 'same';
}

/** A read reply: the replica's durable state, whose ballot differs from the coordinator's. */
interface FoundReply {
  readonly kind: 'found';
  readonly accepted: Ballot;
  readonly state: State | null;
}

/**
 * The replica ignored the message: its disk is full (OVERLOADED), its record is damaged (UNAVAILABLE) or its epoch
 * differs.
 */
interface RefusedReply {
  readonly kind: 'refused';
  readonly code: 'OVERLOADED' | 'STALE_EPOCH' | 'UNAVAILABLE';
}

export const ACCEPTED: AcceptedReply = Object.freeze({ kind: 'accepted' });
export const SAME: SameBallotReply = Object.freeze({ kind: 'same' });
