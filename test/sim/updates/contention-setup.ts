/** Helpers for the simulations of contended updates and transactions. */
import test, { type ExecutionContext } from 'ava';
import type { Client } from '../../../src/client/client.js';
import { SdkSimulation } from './sdk-simulation.js';

export const NODES = ['n1', 'n2', 'n3'];
/** One node on each of three continents. */
const ROUND_TRIP_MS: Record<string, number> = { 'n1,n2': 80, 'n2,n3': 120, 'n1,n3': 180 };
const distanceMs = (from: string, to: string): number => (ROUND_TRIP_MS[[from, to].sort().join()] ?? 1) / 2;
export const upTo = (count: number): number[] => Array.from({ length: count }, (_, index) => index + 1);

export function scenario(title: string, body: (t: ExecutionContext, simulation: SdkSimulation) => Promise<void>): void {
  test.serial(title, (t) => new SdkSimulation().run((simulation) => body(t, simulation)));
}

/** Separates the nodes, and connects a client next to each node in `places`. */
export function acrossZones(simulation: SdkSimulation, places: string[]): Promise<Client[]> {
  simulation.cluster.network.options.distanceMs = distanceMs;
  return Promise.all(
    places.map((place) =>
      simulation.connect((_request, _direction, node) => distanceMs(place, node), { preferNodes: [place] }),
    ),
  );
}
