/** What a node knows of another one. */
import { PeerLiveness } from '../../core/peers/peer-liveness.js';
import type { LinkEnd } from '../../ports/peers.js';

export interface Peer {
  readonly id: string;
  linkUp: boolean;
  readonly liveness: PeerLiveness;
  /** The latest process of that node. */
  end: LinkEnd | undefined;
  /** Whether it takes part; others are only asked in the background. */
  votes: boolean;
  /** Until when it is spared for having started anew, in monotonic milliseconds; Infinity: it does not take part yet. */
  coldUntilMs: number;
  lastHeardMs: number;
  resetAtMs: number;
}

export function newPeer(id: string, nowMs: number): Peer {
  return {
    id,
    liveness: new PeerLiveness(nowMs),
    linkUp: false,
    end: undefined,
    votes: false,
    coldUntilMs: -Infinity,
    lastHeardMs: -Infinity,
    resetAtMs: -Infinity,
  };
}
