/** Reads and writes chaos.json, which identifies the Toxiproxy server of a cluster started with `up --chaos`. */
import { readFileSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { ignoreInGit } from '../src/adapters/disk/git-ignore.js';
import { writeFileAtomic } from '../src/adapters/disk/private-files.js';
import type { ClusterFile } from '../src/adapters/cluster-file/cluster-file.js';
import { processIdentity, isAlive, type ProcessIdentity } from '../cluster/processes/run-file.js';
import { killAndWait } from '../cluster/processes/signals.js';
import { Network } from './network.js';
import type { ChosenToxiproxy, ToxiproxyKind } from './toxiproxy/toxiproxy-choice.js';
import { readZoneSettings, type ZoneSettings } from './zone-settings.js';

const CHAOS_FILE = 'chaos.json';

export interface ChaosFile {
  readonly kind: ToxiproxyKind;
  /** The URL of the Toxiproxy HTTP API. */
  readonly url: string;
  /** The server process, if it was started for this cluster. */
  readonly process?: ProcessIdentity | undefined;
}

export async function writeChaosFile(cluster: ClusterFile, { kind, url, process }: ChosenToxiproxy): Promise<void> {
  const started = process === undefined ? {} : { process: processIdentity(process.pid) };
  await ignoreInGit(dirname(cluster.file), CHAOS_FILE);
  await writeFileAtomic(chaosFilePath(cluster), `${JSON.stringify({ kind, url, ...started })}\n`);
}

/** Reads the cluster's chaos.json. Returns undefined if the cluster has no proxies or the file is unreadable. */
export function readChaosFile(cluster: ClusterFile): ChaosFile | undefined {
  // If no node connects through a proxy, any chaos.json is left over from an earlier start and must be ignored.
  if (cluster.topology.nodes.every(({ dial }) => dial === undefined)) return undefined;
  try {
    return JSON.parse(readFileSync(chaosFilePath(cluster), 'utf8')) as ChaosFile;
  } catch {
    return undefined;
  }
}

/** Attaches to the cluster's proxies. Returns undefined if the cluster has none. */
export async function attachNetwork(cluster: ClusterFile): Promise<Network | undefined> {
  const file = readChaosFile(cluster);
  return file && Network.attach(file.url, cluster.topology, { zones: zonesOf(cluster) });
}

/** Updates the proxies after nodes were added or changed zones. Returns undefined if the cluster has no proxies. */
export async function updateNetwork(cluster: ClusterFile): Promise<Network | undefined> {
  const file = readChaosFile(cluster);
  return file && Network.extend(file.url, cluster.topology, { zones: zonesOf(cluster) });
}

function zonesOf(cluster: ClusterFile): ZoneSettings {
  return readZoneSettings(dirname(cluster.file));
}

/** Cleans up after a stopped cluster: stops its Toxiproxy server, or removes its proxies from a shared one. */
export async function cleanUpProxies(cluster: ClusterFile): Promise<void> {
  const file = readChaosFile(cluster);
  if (file === undefined) return;
  if (file.process !== undefined) {
    if (isAlive(file.process)) await killAndWait(file.process);
  } else {
    const network = await Network.attach(file.url, cluster.topology).catch(() => undefined);
    await network?.close();
  }
  await rm(chaosFilePath(cluster), { force: true });
}

function chaosFilePath(cluster: ClusterFile): string {
  return join(dirname(cluster.file), CHAOS_FILE);
}
