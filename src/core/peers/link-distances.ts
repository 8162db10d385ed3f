/** Separates the distance to a node, which is not slowness, from the rest of a round trip (docs/protocol.md rule 32a). */
import { nodesIn, type Zones } from '../placement/zones.js';

/** Round trips per node from which the lowest recent one is taken: one second of heartbeats under load. */
const ROUND_TRIPS_KEPT = 10;
/** Round trips over a long distance vary by up to half of it. */
const JITTER_FACTOR = 1.5;

export class LinkDistances {
  readonly #recentMs = new Map<string, readonly number[]>();
  readonly #lowestMs = new Map<string, number>();

  add(node: string, roundTripMs: number): void {
    this.#recentMs.set(node, [...this.recentMs(node), roundTripMs].slice(-ROUND_TRIPS_KEPT));
    this.#lowestMs.set(node, Math.min(roundTripMs, this.#lowestMs.get(node) ?? Infinity));
  }

  recentMs(node: string): readonly number[] {
    return this.#recentMs.get(node) ?? [];
  }

  /**
   * Returns how much of a round trip to the node its distance explains, or Infinity before the first one. The distance
   * to another zone is the lowest recent round trip to any of its nodes. Any other is the node's lowest ever.
   */
  explainedMs(node: string, zones: Zones = {}, ownZone?: string): number {
    const zone = zones[node];
    const lowestMs = this.#lowestMs.get(node) ?? Infinity;
    const mates = zone === ownZone ? [] : nodesIn(zone, Object.keys(zones), zones);
    const zoneMs = mates.length === 0 ? 0 : Math.min(...mates.flatMap((id) => this.recentMs(id)));
    return JITTER_FACTOR * Math.max(lowestMs, zoneMs);
  }
}
