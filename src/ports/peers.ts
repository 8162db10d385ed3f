import type { Micros, ProcessId } from '../core/register/ballot.js';
import type { MemberAddress } from '../core/members/layout.js';
import type { LogMark } from '../core/members/log-mark.js';
import type {
  AcceptMessage,
  PeerReply,
  PrepareMessage,
  ReadMessage,
  WriteMessage,
} from '../core/register/peer-message.js';
import type { PackedFollows } from './codecs.js';
import type { RepairReply, RepairRequest } from '../core/repair/repair-message.js';
import type { Reply, Request } from '../core/request.js';

/** Requests carry the epochs they were made under; a replica refuses others (PROTOCOL.md, "per replica"). */
export interface Epochs {
  readonly policy: number;
  readonly config: number;
}

/**
 * A batch on a link. All messages of a frame are of one kind, so that each field is one column.
 * `bulk` frames hold large values and travel on a second stream.
 */
export type RequestFrame =
  | (FrameHead & { readonly kind: 'prepare'; readonly messages: readonly PrepareMessage[] })
  | (FrameHead & { readonly kind: 'accept'; readonly messages: readonly AcceptMessage[] })
  | WholeFrame
  | (FrameHead & { readonly kind: 'read'; readonly messages: readonly ReadMessage[] })
  | (FrameHead & { readonly kind: 'forward'; readonly messages: readonly Request[] })
  | (FrameHead & { readonly kind: 'repair'; readonly messages: readonly RepairRequest[] });

/** Writes by the owner of their keys, one round for all of them. */
export interface FollowFrame extends FrameHead, PackedFollows {
  readonly kind: 'follow';
}

/** Reads: are these still the accepted ballots? */
interface CompareFrame extends FrameHead {
  readonly kind: 'compare';
  readonly messages: readonly ReadMessage[];
}

/** Latency writes, each under its own ballot. */
interface WriteFrame extends FrameHead {
  readonly kind: 'write';
  readonly messages: readonly WriteMessage[];
}

/** A frame that is answered as a whole ({@link AgreedFrame}). */
export type WholeFrame = FollowFrame | CompareFrame | WriteFrame;

interface FrameHead {
  /** Chosen by the sender; replies name it. */
  readonly id: number;
  readonly bulk: boolean;
  readonly epochs: Epochs;
}

export interface Heartbeat {
  readonly kind: 'heartbeat';
  /** The asker's monotonic clock, given back unchanged. */
  readonly sentMs: number;
}

export type ReplyFrame =
  | AgreedFrame
  /** The same answer for these messages of frame `to`; null: for all of them. */
  | {
      readonly kind: 'uniform';
      readonly to: number;
      readonly bulk: boolean;
      readonly indexes: readonly number[] | null;
      readonly reply: 'accepted' | 'same';
    }
  /** One answer for each of these messages. */
  | {
      readonly kind: 'replies';
      readonly to: number;
      readonly bulk: boolean;
      readonly indexes: readonly number[];
      readonly replies: readonly PeerReply[];
    }
  | {
      readonly kind: 'forwarded';
      readonly to: number;
      readonly bulk: boolean;
      readonly indexes: readonly number[];
      readonly replies: readonly Reply[];
    }
  | {
      readonly kind: 'repaired';
      readonly to: number;
      readonly bulk: boolean;
      readonly indexes: readonly number[];
      readonly replies: readonly RepairReply[];
    }
  /** `users`: the epoch of what the node knows of them. */
  | { readonly kind: 'heartbeat'; readonly sentMs: number; readonly clock: Micros; readonly users: number };

/**
 * The answer to a frame as a whole: this replica holds, durably, what the frame names, but for these of its messages. It
 * says nothing about them: each is asked for by itself.
 */
export interface AgreedFrame {
  readonly kind: 'agreed';
  readonly to: number;
  readonly bulk: boolean;
  readonly exceptions: readonly number[];
}

/**
 * Frames between the nodes of a cluster. Each node opens a link to every other one: its requests go out on
 * that link and the answers come back on it. A frame is delivered at most once and may be lost with its link. With each
 * goes the position of its sender's log ({@link LinkReceiver.position}).
 */
export interface PeerTransport {
  start(receiver: LinkReceiver): void;
  /** The nodes of the cluster from now on; links to others end. */
  know(members: Readonly<{ [node: string]: MemberAddress }>): void;
  /** Sends to the links this node opened. Encoded once for all of `to`; dropped for those that are not up. */
  send(to: readonly string[], frame: RequestFrame | Heartbeat): void;
  /** Bytes accepted by `send` that the peer's stream has not taken yet. */
  queuedBytes(peer: string): number;
  /** Drops the link to a peer and dials again: for one that is open but silent. */
  reset(peer: string): void;
  stop(): Promise<void>;
}

/** The process at the other end of a link. */
export interface LinkEnd {
  readonly process: ProcessId;
  /** The node's log, as that process found it when it started. */
  readonly log: LogMark;
}

export interface LinkReceiver {
  /** This node's own log, as it says it to whoever it meets. */
  readonly log: LogMark;
  /** Up to where this node's log is durable, when a frame leaves (PROTOCOL.md rule 2a). */
  position(): number;
  /** A process has dialled this node. False: its link is not taken, since a later process of its node is there. */
  met(end: LinkEnd): boolean;
  /** The link that this node opened is up, and this is who answers there. */
  up(end: LinkEnd): void;
  /** The link is gone; whatever was asked on it will not be answered. */
  down(peer: string, reason: string): void;
  /** An answer on a link this node opened. */
  answered(from: ProcessId, position: number, frame: ReplyFrame): void;
  /** A request on a link that a peer opened; `respond` sends on that link, and does nothing once it is gone. */
  asked(from: ProcessId, position: number, frame: RequestFrame | Heartbeat, respond: (frame: ReplyFrame) => void): void;
}
