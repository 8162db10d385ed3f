/** The `--zone` option of the commands that read single keys. */
import type { Command } from 'commander';
import type { Client } from '../index.js';
import type { Output } from './terminal/output.js';

export interface ZoneFlag {
  readonly zone?: string | undefined;
}

export function addClientZone(command: Command): Command {
  return command.option('--zone <zone>', 'read from the replicas in this zone when possible');
}

/** Warns if no node is in the zone given with --zone. This is not an error, because the zone's nodes may join later. */
export function warnOfUnknownZone({ cluster }: Client, { zone }: ZoneFlag, output: Output): void {
  const zones = [...new Set(cluster.nodes.flatMap((node) => node.zone ?? []))];
  if (zone === undefined || zones.includes(zone)) return;
  const known = zones.length === 0 ? 'The cluster has no zones.' : `The zones are ${zones.sort().join(', ')}.`;
  output.warning(`No node is in zone ${JSON.stringify(zone)}, so --zone has no effect. ${known}`);
}
