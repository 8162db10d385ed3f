/** Builds the cluster file for `fulcrum node --join` from the running cluster's membership plus the new node. */
import { existsSync } from 'node:fs';
import { dirname, resolve } from 'node:path';
import { CERTIFICATE_FILES } from '../../adapters/cluster-file/certificate-files.js';
import {
  folderOf,
  readClusterFile,
  writeClusterFile,
  type ClusterFile,
} from '../../adapters/cluster-file/cluster-file.js';
import { readSecret, SECRET_FILE } from '../../adapters/cluster-file/cluster-secret.js';
import { clientCredentials, loadNodeTls } from '../../adapters/cluster-file/tls-files.js';
import { ownerOf } from '../../adapters/disk/data-folder.js';
import { latestReport } from '../../client/admin/members.js';
import { isLoopback } from '../../core/access/insecure-bind.js';
import { formatAddress, hostOf, type HostPort } from '../../core/cluster-file/address.js';
import { parseTopology, zonesIn, type NodeTopology, type Topology } from '../../core/cluster-file/topology.js';
import { invalidArgument, type FulcrumError } from '../../core/errors.js';
import { zoneOf } from '../../core/placement/zones.js';
import { connectAdmin } from '../../index.js';
import { newNodeZoneProblem } from '../../core/members/requested-membership.js';
import { entriesOfMembers } from './cluster-file-update.js';
import { cannotJoin, movedEntry, newEntry } from './join-address.js';

interface JoinOptions {
  /** Address of any existing node. */
  readonly at: HostPort;
  readonly id: string;
  /** Host at which peers reach the new node. Default: see {@link newEntry}. */
  readonly host?: string | undefined;
  readonly zone?: string | undefined;
  readonly file: string;
  readonly insecure?: boolean | undefined;
}

/**
 * Returns the cluster file of a node that has run before, or writes one. Throws INVALID_ARGUMENT if the credentials
 * have not been copied to this machine, or if the node already runs elsewhere.
 */
export async function clusterFileForJoin(options: JoinOptions): Promise<ClusterFile> {
  const { id, host } = options;
  const path = resolve(options.file);
  const before = await readClusterFile(path);
  const listed = before?.topology.nodes.find((node) => node.id === id);
  if (listed !== undefined) {
    if (host === undefined || host === hostOf(listed.address)) return refreshedIfEmpty(before!, listed, options);
    const moved = await movedEntry(listed, host, await loadNodeTls(before!, id));
    return refreshedIfEmpty(await writeClusterFile(path, withNode(before!.topology, moved)), moved, options);
  }
  const running = await runningTopology(path, before?.topology, options);
  const zones = zonesIn(running);
  const zone = zoneOf(zones, id) ?? options.zone;
  const problem = newNodeZoneProblem(zones, id, zone);
  if (problem !== undefined) throw cannotJoin(problem);
  const others = running.nodes.filter((node) => node.id !== id);
  const tls = await loadNodeTls({ file: path, topology: running }, id);
  const joined = withNode(running, { ...(await newEntry(options, others, tls)), zone });
  return writeClusterFile(path, before === undefined ? joined : withSettingsOf(before, joined));
}

/** A node with an empty data folder knows only its cluster file, which must therefore list a current member. */
async function refreshedIfEmpty(before: ClusterFile, self: NodeTopology, options: JoinOptions): Promise<ClusterFile> {
  const { file, topology } = before;
  const listsSeed = topology.nodes.some((node) => [node.address, node.advertise].includes(formatAddress(options.at)));
  if (listsSeed || (await ownerOf(folderOf(before, self))) !== undefined) return before;
  const running = await runningTopology(file, topology, options);
  const isListed = ({ id, address }: NodeTopology): boolean =>
    topology.nodes.some((node) => node.id === id && node.address === address);
  if (running.nodes.some((node) => node.id !== self.id && isListed(node))) return before;
  const zone = zoneOf(zonesIn(running), self.id) ?? self.zone;
  return writeClusterFile(file, withSettingsOf(before, withNode(running, { ...self, dial: undefined, zone })));
}

/** Describes the running cluster, using the credentials that lie beside `file`. */
async function runningTopology(
  file: string,
  configured: Topology | undefined,
  { at, id, insecure = configured?.insecure }: JoinOptions,
): Promise<Topology> {
  const isPresent = (path: string): boolean => existsSync(resolve(dirname(file), path));
  const tls = configured?.tls ?? (isPresent(CERTIFICATE_FILES.ca) ? CERTIFICATE_FILES : undefined);
  const hasClientKey = tls !== undefined && isPresent(tls.client.key);
  if (!hasClientKey && (await readSecret(file)) === undefined) throw missingSecretError(file);
  if (tls === undefined && insecure !== true && !isLoopback(at.host))
    throw cannotJoin(
      `${CERTIFICATE_FILES.ca} is missing. Copy the certificates, or pass --insecure if the cluster has none`,
    );
  const draft = { file, topology: { tls, nodes: [{ id }] } as unknown as Topology };
  // Report a missing node certificate by its own name.
  await loadNodeTls(draft, id);
  const admin = await connectAdmin({ nodes: [formatAddress(at)], ...(await clientCredentials(draft)) });
  const statuses = await admin.status().finally(() => admin.close());
  const sameId = statuses.find(({ report }) => report?.node === id);
  if (sameId !== undefined) throw cannotJoin(`${id} is already running at ${sameId.address}`);
  const { cluster: name, policy, replicas, members } = latestReport(statuses)!;
  return { name, policy, replicas, tls, nodes: entriesOfMembers(members) };
}

/** Adds the node's entry, or replaces that of the member whose place it takes. */
function withNode(topology: Topology, added: NodeTopology): Topology {
  const nodes = new Map([...topology.nodes, added].map((node) => [node.id, node]));
  return parseTopology({ ...topology, nodes: [...nodes.values()] });
}

/**
 * Merges the existing cluster file's settings into the `joined` topology. The members and their addresses always come
 * from `joined`, which describes the running cluster.
 */
export function withSettingsOf({ file, topology: before }: ClusterFile, joined: Topology): Topology {
  if (before.name !== joined.name)
    throw invalidArgument(
      `${file} describes cluster ${before.name}, not ${joined.name}. Nothing was changed. Choose another file with --config.`,
    );
  const isMember = ([id]: [string, string]): boolean => joined.nodes.some((node) => node.id === id);
  const nodes = joined.nodes.map((node) => {
    const known = before.nodes.find(({ id }) => id === node.id);
    const dial = known?.dial && Object.fromEntries(Object.entries(known.dial).filter(isMember));
    return { ...known, ...node, zone: node.zone, dial, folder: known?.folder ?? node.folder };
  });
  return parseTopology({ ...before, ...joined, nodes });
}

function missingSecretError(file: string): FulcrumError {
  const message =
    `Joining requires the cluster's credentials: copy ${SECRET_FILE} from another node into ${dirname(file)}. ` +
    'Nothing was started.';
  return invalidArgument(message);
}
