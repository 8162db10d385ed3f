/**
 * Decides whether a node is ready, which in a rolling restart means that the next node may be stopped. A majority is
 * not enough for that, because the next node may be part of it. After its start, a node therefore also waits until it
 * and each running peer count each other as reachable voters.
 */
import { RECONNECT_BACKOFF_MAX_MS, SUSPECT_AFTER_MS } from '../core/defaults.js';
import { majority } from '../core/level.js';
import type { NodeState } from '../core/live/node-stats.js';
import { MEMBERSHIP_KEY } from '../core/placement/ring.js';
import type { LoggedStore } from '../ports/store.js';
import type { Peer } from './peers/peer.js';
import type { CoordinatorContext } from './requests/coordinator-context.js';

/** A peer without a link in either direction for this long is taken to be down. */
const DOWN_AFTER_MS = RECONNECT_BACKOFF_MAX_MS + SUSPECT_AFTER_MS;
/** Ends the wait for a peer whose link keeps failing, or works in one direction only. */
const WAIT_MAX_MS = 10_000;

export class Readiness {
  #becameVoterAtMs = Infinity;
  /** Stays set, so that a node does not become unready because a peer stops. */
  #isPeerWaitOver = false;

  /** @param acceptsRequests - whether the node votes, has loaded the user list and is not stopping */
  constructor(
    private readonly context: CoordinatorContext,
    private readonly store: LoggedStore,
    private readonly acceptsRequests: () => boolean,
  ) {}

  /** Whether the node accepts requests and reaches a majority of the nodes. */
  get canServe(): boolean {
    const { ring, links, self } = this.context;
    const nodes = ring.replicasOf(MEMBERSHIP_KEY);
    const reachable = nodes.filter((id) => id === self.node || links.reachable(id)).length;
    return this.acceptsRequests() && reachable >= majority(nodes.length);
  }

  get state(): Pick<NodeState, 'ready' | 'notReadyReason'> {
    if (this.store.stall !== undefined) return { ready: false, notReadyReason: this.store.stall };
    if (!this.canServe) return { ready: false };
    if (this.#isPeerWaitOver) return { ready: true };
    const { links, clock, log } = this.context;
    const nowMs = clock.monotonicMs();
    const peers = links.peers.filter((peer) => this.#isWaitingForPeer(peer, nowMs)).map(({ id }) => id);
    if (peers.length > 0 && nowMs < this.#becameVoterAtMs + WAIT_MAX_MS)
      return { ready: false, notReadyReason: `the node is waiting for links to and from ${peers.join(', ')}` };
    if (peers.length > 0) log.warn({ peers }, 'The node is ready without working links to and from some running peers');
    this.#isPeerWaitOver = true;
    return { ready: true };
  }

  /** Called when the node becomes a voter. */
  voted(): void {
    this.#becameVoterAtMs = this.context.clock.monotonicMs();
  }

  #isWaitingForPeer(peer: Readonly<Peer>, nowMs: number): boolean {
    const { id, view, firstCallMs, lastCallMs, lastHeardMs } = peer;
    if (!peer.linkUp)
      return (
        nowMs <
        Math.max(lastHeardMs + DOWN_AFTER_MS, lastCallMs + DOWN_AFTER_MS, this.#becameVoterAtMs + SUSPECT_AFTER_MS)
      );
    // A peer that does not vote yet is not ready itself, and will wait for this node.
    if (view?.votes === false) return false;
    return !(view?.reachesCaller === true && this.context.links.reachable(id) && firstCallMs <= nowMs);
  }
}
