/** Reads and writes zone-latency.json, which keeps a local cluster's simulated geography across restarts. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { zoneNames } from '../cluster/planned-zones.js';
import { writeFileAtomic } from '../src/adapters/disk/private-files.js';
import type { Topology } from '../src/core/cluster-file/topology.js';
import { invalidArgument, messageOf } from '../src/core/errors.js';
import { parseZoneLatency } from './zone-latency.js';

const SETTINGS_FILE_NAME = 'zone-latency.json';

export interface ZoneSettings {
  /** Round-trip times between zones; see {@link parseZoneLatency}. Default: no added latency. */
  readonly latency?: string | undefined;
  /** The zone of clients that do not choose one. Default: the first node's zone. */
  readonly clientZone?: string | undefined;
}

interface WantedZones {
  readonly zones?: readonly string[] | undefined;
  readonly zoneLatency?: string | undefined;
}

/** Returns the settings saved in a cluster's folder, if any. Throws INVALID_ARGUMENT if the file is damaged. */
export function readZoneSettings(folder: string): ZoneSettings {
  const file = join(folder, SETTINGS_FILE_NAME);
  try {
    const { latency, clientZone } = JSON.parse(readFileSync(file, 'utf8')) as ZoneSettings;
    parseZoneLatency(latency ?? '');
    return { latency, clientZone };
  } catch (error) {
    if (['ENOENT', 'ENOTDIR'].includes((error as NodeJS.ErrnoException).code ?? '')) return {};
    throw invalidArgument(`${file} cannot be read: ${messageOf(error)}. Delete it and set the latency again.`, error);
  }
}

/** Combines the requested settings with the saved ones. Throws INVALID_ARGUMENT if they do not fit the topology. */
export function plannedZoneSettings(folder: string, { nodes }: Topology, wanted: WantedZones): ZoneSettings {
  const zones = zoneNames(nodes);
  if (wanted.zoneLatency !== undefined) parseZoneLatency(wanted.zoneLatency, zones);
  const saved = readZoneSettings(folder);
  return {
    latency: wanted.zoneLatency ?? saved.latency,
    clientZone: wanted.zones?.[0] ?? saved.clientZone ?? zones[0],
  };
}

/** Saves the settings, if they add latency. */
export async function writeZoneSettings(folder: string, settings: ZoneSettings): Promise<void> {
  if (settings.latency !== undefined)
    await writeFileAtomic(join(folder, SETTINGS_FILE_NAME), `${JSON.stringify(settings)}\n`);
}
