/** Connection and liveness state of one peer. */
import { PeerLiveness } from '../../core/peers/peer-liveness.js';
import type { SlowNode } from '../../core/peers/slow-node.js';
import { TransferProgress } from '../../core/peers/transfer-progress.js';
import type { Heartbeat, LinkEnd, PeerView } from '../../ports/peers.js';
import { PeerDelays } from './slow-node-detector.js';

/** A period in which this node and a peer reach each other without interruption (docs/protocol.md rule 9). */
export interface Contact {
  /** Whether this node has fetched the peer's newer records in a comparison that began in this period. */
  isCaughtUp: boolean;
}

export interface Peer {
  readonly id: string;
  linkUp: boolean;
  readonly liveness: PeerLiveness;
  readonly progress: TransferProgress;
  /** Identity and startup WAL position of the peer's latest process. */
  end: LinkEnd | undefined;
  /** Whether the peer is a voter. A non-voter receives only background requests. */
  votes: boolean;
  /**
   * Monotonic time at which the peer's warm-up period after a restart ends. Infinity until the restarted peer becomes a
   * voter.
   */
  coldUntilMs: number;
  /** Whether the peer's last heartbeat reported a full disk. */
  isFull: boolean;
  /** The view in the last heartbeat reply on the current link. */
  view: PeerView | undefined;
  contact: Contact | undefined;
  /** When the first and the last heartbeat of the peer's latest process arrived, on its link to this node. */
  firstCallMs: number;
  lastCallMs: number;
  readonly delays: PeerDelays;
  /** The node that the peer's last heartbeat named as slow. */
  suspect: SlowNode | undefined;
  isStopping: boolean;
  /**
   * Set when the peer announces that it is stopping. Returns whether any request sent to the peer before then is still
   * unanswered.
   */
  owesReplies: (() => boolean) | undefined;
  lastHeardMs: number;
  resetAtMs: number;
}

/** The fields that describe one process of the peer, before it has sent anything. */
export const INITIAL_PEER_PROCESS_STATE = {
  votes: false,
  firstCallMs: Infinity,
  lastCallMs: -Infinity,
  suspect: undefined,
  isStopping: false,
  owesReplies: undefined,
} as const;

export function newPeer(id: string, nowMs: number): Peer {
  return {
    id,
    liveness: new PeerLiveness(nowMs),
    progress: new TransferProgress(),
    delays: new PeerDelays(),
    linkUp: false,
    end: undefined,
    isFull: false,
    coldUntilMs: -Infinity,
    view: undefined,
    contact: undefined,
    ...INITIAL_PEER_PROCESS_STATE,
    lastHeardMs: -Infinity,
    resetAtMs: -Infinity,
  };
}

/** Records a heartbeat that the peer has sent on its link to this node. */
export function recordHeartbeat(peer: Peer, { isFull, isStopping, suspect }: Heartbeat, nowMs: number): void {
  peer.isFull = isFull === true;
  peer.firstCallMs = Math.min(peer.firstCallMs, nowMs);
  peer.lastCallMs = nowMs;
  peer.suspect = suspect;
  if (isStopping) peer.isStopping = true;
}
