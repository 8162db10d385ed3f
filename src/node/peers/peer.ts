/** Connection and liveness state of one peer. */
import { PeerLiveness } from '../../core/peers/peer-liveness.js';
import { TransferProgress } from '../../core/peers/transfer-progress.js';
import type { LinkEnd } from '../../ports/peers.js';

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
  lastHeardMs: number;
  resetAtMs: number;
}

export function newPeer(id: string, nowMs: number): Peer {
  return {
    id,
    liveness: new PeerLiveness(nowMs),
    progress: new TransferProgress(),
    linkUp: false,
    end: undefined,
    votes: false,
    isFull: false,
    coldUntilMs: -Infinity,
    lastHeardMs: -Infinity,
    resetAtMs: -Infinity,
  };
}
