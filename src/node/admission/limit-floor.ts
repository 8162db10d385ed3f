/**
 * Scales the floor of a node's limits on work in flight. The floor rises when requests are slow for a reason that more
 * of them do not make worse: the distance to the replicas, or any wait while the event loop has time to spare. For
 * writes, it falls while the event loop is too slow for the timeouts of the writes, as after a restart.
 */
import type { PeerLinks } from '../peers/peer-links.js';

/** Property 1: the floor grows by its own size for each such part of a round trip. */
const ROUND_TRIP_PER_FLOOR_MS = 25;
/** Property 1: an event loop that works for less than this share of the time has time to spare. */
const SPARE_UTILIZATION = 0.5;
/** Property 2: the utilization is remembered for several ticks, because busy nodes take turns to wait for each other. */
const PEAK_DECAY = 0.8;
/** Property 2: the maximum bounds the writes in flight when it is the disk or another node that is saturated. */
const SCALE = { min: 1 / 4, max: 4 };

export class LimitFloor {
  /** The round-trip time to the farthest peer, without any queueing. */
  roundTripMs = 0;
  #scale: number;
  #peakUtilization: number;
  /** The most lag that the latest writes can afford, and the same for those that have started since `adapt`. */
  #lagMaxMs = Infinity;
  #nextLagMaxMs = Infinity;

  /** @param hasRestarted - if so, clients may be waiting, and arrive before any lag has been measured */
  constructor(
    private readonly links: PeerLinks,
    hasRestarted = false,
  ) {
    this.#scale = hasRestarted ? SCALE.min : 1;
    this.#peakUtilization = hasRestarted ? 1 : 0;
  }

  get scale(): number {
    return Math.max(this.#scale, Math.min(1, this.#scale) + this.roundTripMs / ROUND_TRIP_PER_FLOOR_MS);
  }

  get hasTimeToSpare(): boolean {
    return this.#peakUtilization < SPARE_UTILIZATION;
  }

  /**
   * The distance rises only with steady round trips, which the node's own work does not explain. Otherwise overload
   * would raise the floor, and so increase itself.
   */
  measureDistance(): void {
    const { clocks, peers } = this.links;
    const distanceMs = (id: string): number => {
      const baseMs = clocks.baseRoundTripMs(id);
      return clocks.isRoundTripSteady(id) && this.hasTimeToSpare ? baseMs : Math.min(baseMs, this.roundTripMs);
    };
    this.roundTripMs = Math.max(
      0,
      ...peers.filter(({ id }) => this.links.reachable(id)).map(({ id }) => distanceMs(id)),
    );
  }

  /**
   * Property 2: a write could end unknown if each of its steps takes longer than `stepMs`. Property 1: the floor falls
   * for no other reason, because one node or kind of request that starts less leaves the capacity to the others.
   */
  writeStarted(stepMs: number): void {
    this.#nextLagMaxMs = Math.min(this.#nextLagMaxMs, stepMs);
  }

  /**
   * @param lagMs - how late the timer that calls this has run
   * @param utilization - the share of the time since the last call for which the event loop has worked
   */
  adapt(lagMs: number, utilization: number, load: 'queued' | 'high' | 'low'): void {
    const scale = this.#scale;
    if (this.#nextLagMaxMs < Infinity) [this.#lagMaxMs, this.#nextLagMaxMs] = [this.#nextLagMaxMs, Infinity];
    this.#peakUtilization = Math.max(utilization, PEAK_DECAY * this.#peakUtilization);
    if (!this.hasTimeToSpare && lagMs > this.#lagMaxMs) this.#scale = Math.max(SCALE.min, scale / 2);
    else if (scale < 1) this.#scale = Math.min(1, scale + SCALE.min / 4);
    else if (!this.hasTimeToSpare || load === 'low') this.#scale = Math.max(1, scale / 2);
    else if (load === 'queued') this.#scale = Math.min(SCALE.max, 2 * scale);
  }
}
