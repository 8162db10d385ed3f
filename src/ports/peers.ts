import type { Micros, ProcessId } from '../core/register/ballot.js';
import type { MemberAddress } from '../core/members/rebalance-plan.js';
import type { SlowNode } from '../core/peers/slow-node.js';
import type { WalPosition } from '../core/members/wal-position.js';
import type {
  AcceptMessage,
  PeerReply,
  PrepareMessage,
  ReadMessage,
  WriteMessage,
} from '../core/register/peer-message.js';
import type { PackedOwnerWrites } from './codecs.js';
import type { BackgroundMessage, RepairReply } from '../core/repair/repair-message.js';
import type { Reply, Request } from '../core/requests/request.js';

/**
 * The sender's policy and membership epochs, which let a replica reject stale requests (docs/protocol.md rules 18 and
 * 19).
 */
export interface Epochs {
  readonly policy: number;
  readonly config: number;
}

/**
 * A batch of requests to a peer. All its messages have the same kind, so that they can be encoded in columns. `bulk`
 * frames hold large values and use a second stream.
 */
export type RequestFrame =
  | (FrameHead & { readonly kind: 'prepare'; readonly messages: readonly PrepareMessage[] })
  | (FrameHead & { readonly kind: 'accept'; readonly messages: readonly AcceptMessage[] })
  | SingleReplyFrame
  | (FrameHead & { readonly kind: 'read'; readonly messages: readonly ReadMessage[] })
  | (FrameHead & { readonly kind: 'forward'; readonly messages: readonly Request[] })
  | (FrameHead & { readonly kind: 'repair'; readonly messages: readonly BackgroundMessage[] });

/** A batch of consensus writes that skip the prepare round and are replicated in one round trip. */
export interface OwnerWriteFrame extends FrameHead, PackedOwnerWrites {
  readonly kind: 'ownerWrite';
}

/** A batch of reads that only checks whether the replica has the same accepted ballots. */
interface CompareFrame extends FrameHead {
  readonly kind: 'compare';
  readonly messages: readonly ReadMessage[];
}

/** A batch of claims, which a replica accepts only if it has no state after their `base` (docs/protocol.md rule 27). */
interface ClaimFrame extends FrameHead {
  readonly kind: 'claim';
  readonly messages: readonly AcceptMessage[];
}

/** A batch of last-writer-wins writes. */
interface WriteFrame extends FrameHead {
  readonly kind: 'write';
  readonly messages: readonly WriteMessage[];
}

/** A batch that gets a single reply ({@link BatchAckFrame}) instead of one per message. */
export type SingleReplyFrame = OwnerWriteFrame | CompareFrame | WriteFrame | ClaimFrame;

interface FrameHead {
  /** The frame id, chosen by the sender and returned as `to` in replies. */
  readonly id: number;
  readonly bulk: boolean;
  readonly epochs: Epochs;
}

export interface Heartbeat {
  readonly kind: 'heartbeat';
  /** The sender's monotonic time, echoed in the reply to measure the round trip. */
  readonly sentMs: number;
  /** Set while the sender's disk is full. */
  readonly isFull?: true;
  /** Set once the sender is stopping, so that it gets no more forwarded requests. */
  readonly isStopping?: true;
  /** The peer that the sender finds slow. */
  readonly suspect?: SlowNode;
}

/** What a node measures about itself. */
export interface NodeLoad {
  /** How late its last heartbeat timer ran. */
  readonly lagMs: number;
  /** The duration of a WAL sync that has just ended, or the age of one that has not. */
  readonly syncMs: number;
  /** The share of the time for which its event loop works. */
  readonly utilization: number;
  readonly callsPerSecond: number;
}

/** What a node knows about the sender of a heartbeat. */
export interface PeerView {
  /** Whether the responder itself is a voter. */
  readonly votes: boolean;
  /** Whether the responder counts the sender as a reachable voter. */
  readonly reachesCaller: boolean;
  /** Whether the responder knows that the sender is stopping, and has the replies to its earlier requests. */
  readonly hasReleasedCaller: boolean;
}

/** The reply to a heartbeat. */
export interface HeartbeatReply {
  readonly kind: 'heartbeat';
  readonly sentMs: number;
  readonly clock: Micros;
  /** The version number of the responder's user list. */
  readonly users: number;
  readonly view?: PeerView;
  readonly load?: NodeLoad;
}

export type ReplyFrame =
  | BatchAckFrame
  /** One reply shared by the messages at `indexes` in frame `to`, or by all of them if `indexes` is null. */
  | {
      readonly kind: 'uniform';
      readonly to: number;
      readonly bulk: boolean;
      readonly indexes: readonly number[] | null;
      readonly reply: 'accepted' | 'same';
    }
  /** One reply for each message listed in `indexes`. */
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
  | HeartbeatReply;

/**
 * Confirms that the replica durably holds every state in a batch, except for the messages listed in `exceptions`. The
 * coordinator retries those individually.
 */
export interface BatchAckFrame {
  readonly kind: 'agreed';
  readonly to: number;
  readonly bulk: boolean;
  readonly exceptions: readonly number[];
}

/**
 * The transport between nodes. Each node opens a link to every peer, on which it sends requests and receives replies. A
 * frame is delivered at most once, and carries its sender's WAL position ({@link LinkReceiver.position}).
 */
export interface PeerTransport {
  start(receiver: LinkReceiver): void;
  /** Sets the cluster's members, and closes links to any other node. */
  setPeers(members: Readonly<{ [node: string]: MemberAddress }>): void;
  /** Encodes the frame once and sends it to each peer in `to`. Peers whose link is down are skipped. */
  send(to: readonly string[], frame: RequestFrame | Heartbeat): void;
  /** Returns the bytes waiting in the send queue for this peer. */
  queuedBytes(peer: string): number;
  /** Reconnects to a peer whose link is open but unresponsive. */
  reset(peer: string): void;
  stop(): Promise<void>;
}

/** The process at the other end of a link. */
export interface LinkEnd {
  readonly process: ProcessId;
  /** The WAL id and position that the process found at startup. */
  readonly log: WalPosition;
}

/** An authenticated node that calls this one by its cluster name and node id, but is not one of its peers. */
export interface NonMember {
  readonly node: string;
  /** The members of the caller's cluster. */
  readonly members: readonly string[];
  /** When the caller's store was created. Undefined if the caller has never voted, and so belongs to no cluster. */
  readonly createdAtMs: number | undefined;
}

export interface LinkReceiver {
  /** The WAL id and position that this node reports in handshakes. */
  readonly log: WalPosition;
  /** Returns the durable WAL position to attach to an outgoing frame (docs/protocol.md rule 2a). */
  position(): number;
  /** Called for an incoming link. Returns false to reject it because a newer process of that node is known. */
  met(end: LinkEnd): boolean;
  /** Called when an outgoing link is established. */
  up(end: LinkEnd): void;
  /** Called when an outgoing link closes. Its pending requests will get no reply. */
  down(peer: string, reason: string): void;
  /** Returns a test of whether any request sent to the peer before this call still awaits its reply. */
  outstanding(peer: string): () => boolean;
  /** Called repeatedly while a slow frame is moving on an outgoing link, in either direction. */
  progressed?(from: ProcessId): void;
  /** Called for each reply on an outgoing link. */
  answered(from: ProcessId, position: number, frame: ReplyFrame): void;
  /** Called for each request on an incoming link. `respond` does nothing once that link has closed. */
  asked(from: ProcessId, position: number, frame: RequestFrame | Heartbeat, respond: (frame: ReplyFrame) => void): void;
}
