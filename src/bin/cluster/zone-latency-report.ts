/** Describes the simulated latency between zones for `fulcrum up` and `fulcrum chaos status`. */
import type { Network } from '../../../chaos/network.js';
import { CLIENTS } from '../../../chaos/link-endpoints.js';

export interface ZoneLatencyReport {
  /** The zone of the clients that use the cluster's usual addresses. */
  readonly clientZone: string;
  /** The added round-trip time for each pair of zones, with keys such as `eu:us`. */
  readonly roundTripMs: Readonly<Record<string, number>>;
}

/** Returns undefined if the cluster has no zones or no proxies. */
export function zoneLatencyOf(network: Network | undefined): ZoneLatencyReport | undefined {
  const clientZone = network?.zoneOf(CLIENTS);
  if (network === undefined || clientZone === undefined) return undefined;
  const { zones } = network.parties;
  const nodeIn = (zone: string): string => network.nodes.find((id) => network.zoneOf(id) === zone)!;
  const pairs = zones.flatMap((one, index) =>
    zones.slice(index + 1).map((other) => [`${one}:${other}`, network.baselineMs(nodeIn(one), nodeIn(other))] as const),
  );
  return { clientZone, roundTripMs: Object.fromEntries(pairs) };
}

/** Formats the report of a cluster that has zones. */
export function zoneLatencyLines(report: ZoneLatencyReport | undefined): string[] {
  if (report === undefined) return ['  No latency is added between zones, because the cluster runs without proxies.'];
  const pairs = Object.entries(report.roundTripMs);
  if (pairs.every(([, ms]) => ms === 0)) return ['  No latency is added between zones; `up --zone-latency` sets it.'];
  return [
    `  Round trips between zones: ${pairs.map(([pair, ms]) => `${pair} ${ms} ms`).join(', ')}`,
    `  Clients are in zone ${report.clientZone}. To read from its replicas: connect({ zone: '${report.clientZone}' })`,
  ];
}
