/**
 * Raises the floor of a node's limit on work in flight when requests are slow for a reason that more of them do not
 * make worse: the distance to the replicas, or waits for locks and disk syncs while the event loops have time to spare.
 */
import type { PeerLinks } from '../peers/peer-links.js';

/** Round-trip times are rounded down to a multiple of this, so that a busy peer does not seem distant. */
const DISTANCE_STEP_MS = 20;
/** The floor grows by its own size for each such part of a round trip. */
const ROUND_TRIP_PER_FLOOR_MS = 25;
/** Event loops that run timers and answer heartbeats within this time are not saturated. */
const IDLE_LAG_MS = 4;
const IDLE_GROWTH = 2;
const IDLE_SCALE_MAX = 16;

export class LimitFloor {
  /** The round-trip time to the farthest peer, without any queueing. */
  roundTripMs = 0;
  #idleScale = 1;
  #usedMeasurements: readonly unknown[] = [];

  constructor(private readonly links: PeerLinks) {}

  get scale(): number {
    return Math.max(this.#idleScale, 1 + this.roundTripMs / ROUND_TRIP_PER_FLOOR_MS);
  }

  measureDistance(): void {
    const farthestMs = Math.max(0, ...this.#peers.map((id) => this.links.clocks.baseRoundTripMs(id)));
    this.roundTripMs = Math.floor(farthestMs / DISTANCE_STEP_MS) * DISTANCE_STEP_MS;
  }

  /** @param lagMs - how late the timer that calls this has run */
  adapt(lagMs: number, load: 'queued' | 'high' | 'low'): void {
    const { clocks } = this.links;
    const peerLagMs = (id: string): number =>
      ((clocks.measured(id)?.roundTripMs ?? 0) - clocks.baseRoundTripMs(id)) / 2;
    const peers = this.#peers;
    if (load === 'low' || Math.max(lagMs, ...peers.map(peerLagMs)) > IDLE_LAG_MS)
      this.#idleScale = Math.max(1, this.#idleScale / IDLE_GROWTH);
    // A blocked peer shows its lag only afterwards, so each step needs a new heartbeat reply from every peer.
    else if (load === 'queued' && peers.every((id) => !this.#usedMeasurements.includes(clocks.measured(id))))
      this.#idleScale = Math.min(IDLE_SCALE_MAX, this.scale * IDLE_GROWTH);
    else if (load === 'queued') return;
    this.#usedMeasurements = peers.map((id) => clocks.measured(id));
  }

  reset(): void {
    this.#idleScale = 1;
  }

  get #peers(): string[] {
    return this.links.peers.map(({ id }) => id).filter((id) => this.links.reachable(id));
  }
}
