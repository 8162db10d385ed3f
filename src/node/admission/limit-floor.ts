/**
 * Scales the floor of a node's limits on work in flight. The floor rises when requests are slow for a reason that more
 * of them do not make worse: the distance to the replicas, or a wait for the disk while the event loops have time to
 * spare. It falls while the event loops are very slow, as after a restart.
 */
import type { PeerLinks } from '../peers/peer-links.js';

/** Property 1: the floor grows by its own size for each such part of a round trip. */
const ROUND_TRIP_PER_FLOOR_MS = 25;
/** Property 1: event loops that run timers and answer heartbeats within this time are not saturated. */
const IDLE_LAG_MS = 4;
/** Property 2: event loops with more lag than this would not finish the usual floor of requests in time. */
const SLOW_LAG_MS = 50;
/** Property 2: the lag is remembered for several ticks, because a busy node's lag varies. */
const PEAK_LAG_DECAY = 0.8;
/** Property 2: the maximum bounds the writes in flight when it is the disk that is saturated. */
const LAG_SCALE = { min: 1 / 4, max: 16 };

export class LimitFloor {
  /** The round-trip time to the farthest peer, without any queueing. */
  roundTripMs = 0;
  #lagScale: number;
  #peakLagMs = 0;
  #usedMeasurements: readonly unknown[] = [];

  /** @param hasRestarted - if so, clients may be waiting, and arrive before any lag has been measured */
  constructor(
    private readonly links: PeerLinks,
    hasRestarted = false,
  ) {
    this.#lagScale = hasRestarted ? LAG_SCALE.min : 1;
  }

  get scale(): number {
    return Math.max(this.#lagScale, Math.min(1, this.#lagScale) + this.roundTripMs / ROUND_TRIP_PER_FLOOR_MS);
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
    this.roundTripMs = Math.max(0, ...this.#peers.map(distanceMs));
  }

  /** @param lagMs - how late the timer that calls this has run */
  adapt(lagMs: number, load: 'queued' | 'high' | 'low'): void {
    const { clocks } = this.links;
    const peers = this.#peers;
    const peerLagMs = (id: string): number =>
      ((clocks.measured(id)?.roundTripMs ?? 0) - clocks.baseRoundTripMs(id)) / 2;
    const worstLagMs = Math.max(lagMs, ...peers.map(peerLagMs));
    const scale = this.#lagScale;
    this.#peakLagMs = Math.max(lagMs, PEAK_LAG_DECAY * this.#peakLagMs);
    // A blocked peer shows its lag only afterwards, so each step up needs a new heartbeat reply from every peer.
    const isFresh = peers.every((id) => !this.#usedMeasurements.includes(clocks.measured(id)));
    if (worstLagMs > SLOW_LAG_MS) this.#lagScale = Math.max(LAG_SCALE.min, scale / 2);
    else if (scale > 1 && (worstLagMs > IDLE_LAG_MS || load === 'low')) this.#lagScale = Math.max(1, scale / 2);
    else if (!isFresh) return;
    else if (scale < 1) this.#lagScale = Math.min(1, scale + LAG_SCALE.min / 4);
    else if (worstLagMs <= IDLE_LAG_MS && load === 'queued') this.#lagScale = Math.min(LAG_SCALE.max, 2 * this.scale);
    this.#usedMeasurements = peers.map((id) => clocks.measured(id));
  }

  reset(): void {
    this.#peakLagMs = 0;
    this.#lagScale = Math.min(1, this.#lagScale);
  }

  get #peers(): string[] {
    return this.links.peers.map(({ id }) => id).filter((id) => this.links.reachable(id));
  }
}
