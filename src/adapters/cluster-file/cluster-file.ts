/** Reads and writes the cluster file, which describes the topology in JSON. */
import { readFileSync } from 'node:fs';
import { mkdir } from 'node:fs/promises';
import { dirname, resolve } from 'node:path';
import type { NodeTopology, Topology } from '../../core/cluster-file/topology.js';
import { formatTopology, parseClusterFile } from './cluster-json.js';
import { invalidArgument, messageOf } from '../../core/errors.js';
import { decodeText, readText } from '../disk/text-files.js';
import { writeUserFile } from '../disk/user-files.js';
import { clusterSecret } from './cluster-secret.js';

export const CLUSTER_FILE = 'cluster.json';

/** A topology and the absolute path of the file it came from. */
export interface ClusterFile {
  readonly file: string;
  readonly topology: Topology;
}

/** Returns undefined if the file does not exist. Throws INVALID_ARGUMENT if it is unreadable or invalid. */
export async function readClusterFile(path: string): Promise<ClusterFile | undefined> {
  const file = resolve(path);
  const text = await readTextIfExists(file);
  return text === undefined ? undefined : { file, topology: parseClusterFile(text, file) };
}

function readTextIfExists(file: string): Promise<string | undefined> {
  return readText(file).catch((error: unknown) => {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return undefined;
    throw invalidArgument(`The cluster file ${file} cannot be read: ${messageOf(error)}`, error);
  });
}

/** Rereads the cluster file. Returns the previous topology if the file is unreadable or invalid. */
export function reloadTopology({ file, topology }: ClusterFile): Topology {
  try {
    return parseClusterFile(decodeText(readFileSync(file)), file);
  } catch {
    return topology;
  }
}

/** Writes the cluster file, keeping its comments, and creates the cluster secret if it is missing. */
export async function writeClusterFile(path: string, topology: Topology): Promise<ClusterFile> {
  const file = resolve(path);
  await mkdir(dirname(file), { recursive: true, mode: 0o700 });
  const previous = await readTextIfExists(file);
  await writeUserFile(file, formatTopology(topology, previous));
  await clusterSecret(file);
  return { file, topology };
}

/** The absolute data folder of a node. */
export function folderOf(cluster: ClusterFile, node: NodeTopology): string {
  return resolve(dirname(cluster.file), node.folder);
}
