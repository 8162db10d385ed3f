/**
 * Raises the floor of a node's limit on work in flight when requests are slow for a reason that more of them do not
 * make worse: the distance to the replicas, or waits for locks and disk syncs while the event loops have time to spare.
 * Lowers it after a restart, when clients may be waiting, and while overloaded event loops are so slow that the nodes
 * could miss each other's heartbeats.
 */
import type { PeerLinks } from '../peers/peer-links.js';

/** Round-trip times are rounded down to a multiple of this, so that a busy peer does not seem distant. */
const DISTANCE_STEP_MS = 20;
/** The floor grows by its own size for each such part of a round trip. */
const ROUND_TRIP_PER_FLOOR_MS = 25;
/** Event loops that run timers and answer heartbeats within this time are not saturated. */
const IDLE_LAG_MS = 4;
/** Above this lag the floor shrinks in proportion, and below it the floor recovers. */
const SLOW_LAG_MS = 100;
const SLOW_SCALE_MIN = 1 / 4;
const SLOW_RECOVERY = 1.1;
/** Slow start: the floor of a restarted node grows by its full size over this much finished work. */
const SLOW_START_COST = 256;
const PEAK_LAG_DECAY = 0.8;
const IDLE_GROWTH = 2;
const IDLE_SCALE_MAX = 16;

export class LimitFloor {
  /** The round-trip time to the farthest peer, without any queueing. */
  roundTripMs = 0;
  #idleScale = 1;
  #slowScale = 1;
  #peakLagMs = 0;
  #startScale: number;
  #usedMeasurements: readonly unknown[] = [];

  constructor(
    private readonly links: PeerLinks,
    hasRestarted: boolean,
  ) {
    this.#startScale = hasRestarted ? SLOW_SCALE_MIN : 1;
  }

  get scale(): number {
    const localScale = Math.min(this.#slowScale, this.#startScale);
    const distanceScale = (this.#slowScale * this.roundTripMs) / ROUND_TRIP_PER_FLOOR_MS;
    return Math.max(localScale * this.#idleScale, localScale + distanceScale);
  }

  get isStarting(): boolean {
    return this.#startScale < 1;
  }

  finished(cost: number): void {
    if (this.isStarting) this.#startScale += cost / SLOW_START_COST;
  }

  /**
   * The distance rises only with steady round trips, which the node's own lag does not explain. Otherwise overload would
   * raise the floor, and so increase itself.
   */
  measureDistance(): void {
    const { clocks } = this.links;
    const distanceMs = (id: string): number => {
      const baseMs = clocks.baseRoundTripMs(id);
      return clocks.isRoundTripSteady(id) && this.#peakLagMs < baseMs / 4 ? baseMs : Math.min(baseMs, this.roundTripMs);
    };
    const farthestMs = Math.max(0, ...this.#peers.map(distanceMs));
    this.roundTripMs = Math.floor(farthestMs / DISTANCE_STEP_MS) * DISTANCE_STEP_MS;
  }

  /** @param lagMs - how late the timer that calls this has run */
  adapt(lagMs: number, load: 'queued' | 'high' | 'low', isOverloaded: boolean): void {
    const { clocks } = this.links;
    const peerLagMs = (id: string): number =>
      ((clocks.measured(id)?.roundTripMs ?? 0) - clocks.baseRoundTripMs(id)) / 2;
    const peers = this.#peers;
    this.#peakLagMs = Math.max(lagMs, PEAK_LAG_DECAY * this.#peakLagMs);
    const worstLagMs = Math.max(lagMs, ...peers.map(peerLagMs));
    const slowScale = this.#slowScale * Math.min(SLOW_RECOVERY, SLOW_LAG_MS / Math.max(1, worstLagMs));
    this.#slowScale = isOverloaded ? Math.min(1, Math.max(SLOW_SCALE_MIN, slowScale)) : 1;
    if (load === 'low' || worstLagMs > IDLE_LAG_MS) this.#idleScale = Math.max(1, this.#idleScale / IDLE_GROWTH);
    // A blocked peer shows its lag only afterwards, so each step needs a new heartbeat reply from every peer.
    else if (load === 'queued' && peers.every((id) => !this.#usedMeasurements.includes(clocks.measured(id))))
      this.#idleScale = Math.min(IDLE_SCALE_MAX, Math.max(this.scale, this.#idleScale) * IDLE_GROWTH);
    else if (load === 'queued') return;
    this.#usedMeasurements = peers.map((id) => clocks.measured(id));
  }

  reset(): void {
    this.#idleScale = 1;
    this.#peakLagMs = 0;
  }

  get #peers(): string[] {
    return this.links.peers.map(({ id }) => id).filter((id) => this.links.reachable(id));
  }
}
