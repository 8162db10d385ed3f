/** Builds the cluster file for `fulcrum node --join` from the running cluster's membership plus the new node. */
import { existsSync } from 'node:fs';
import { connect as dial } from 'node:net';
import { once } from 'node:events';
import { dirname, join, resolve } from 'node:path';
import { claimPort, isInRandomRange, portsForNewNode } from '../../../cluster/processes/ports.js';
import { CERTIFICATE_FILES } from '../../adapters/cluster-file/certificate-files.js';
import { readClusterFile, writeClusterFile, type ClusterFile } from '../../adapters/cluster-file/cluster-file.js';
import { readSecret, SECRET_FILE } from '../../adapters/cluster-file/cluster-secret.js';
import { clientCredentials } from '../../adapters/cluster-file/tls-files.js';
import { latestReport } from '../../client/admin/members.js';
import { formatAddress, type HostPort } from '../../core/cluster-file/address.js';
import { parseTopology, type NodeTopology, type Topology } from '../../core/cluster-file/topology.js';
import { invalidArgument, messageOf, retryableRefusal, type FulcrumError } from '../../core/errors.js';
import type { MemberReport } from '../../ports/admin.js';
import { connectAdmin } from '../../index.js';
import { newNodeZoneProblem } from '../../core/members/requested-membership.js';
import { zoneOf, type Zones } from '../../core/placement/zones.js';

interface JoinOptions {
  /** Address of any existing node. */
  readonly at: HostPort;
  readonly id: string;
  /** Host at which peers reach the new node. Default: the local address of a connection to the existing node. */
  readonly host?: string | undefined;
  readonly zone?: string | undefined;
  readonly file: string;
}

/**
 * Returns the cluster file from an earlier join, or writes a new one. Throws INVALID_ARGUMENT if neither the cluster
 * secret nor certificates have been copied to this machine.
 */
export async function clusterFileForJoin({ at, id, host, zone, file }: JoinOptions): Promise<ClusterFile> {
  const path = resolve(file);
  const before = await readClusterFile(path);
  if (before?.topology.nodes.some((node) => node.id === id) === true) return before;
  const hasCertificates = existsSync(join(dirname(path), CERTIFICATE_FILES.ca));
  const tls = before?.topology.tls ?? (hasCertificates ? CERTIFICATE_FILES : undefined);
  if (tls === undefined && (await readSecret(path)) === undefined) throw missingSecretError(path);
  const draft = { file: path, topology: { tls } as Topology };
  const admin = await connectAdmin({ nodes: [formatAddress(at)], ...(await clientCredentials(draft)) });
  try {
    const { cluster: name, policy, replicas, members } = latestReport(await admin.status())!;
    const zones = (members.goal ?? members).zones && { ...members.zones, ...members.goal?.zones };
    const problem = newNodeZoneProblem(zones, id, zone);
    if (problem !== undefined) throw invalidArgument(`The node cannot join: ${problem}. Nothing was started.`);
    const others = existingNodes(members, zones);
    const node = await newNode(id, host ?? (await localAddressTo(at)), others);
    const joined = parseTopology({ name, policy, replicas, tls, nodes: [...others, { ...node, zone }] });
    return await writeClusterFile(path, before === undefined ? joined : withSettingsOf(before, joined));
  } finally {
    admin.close();
  }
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

function existingNodes({ addresses }: MemberReport, zones: Zones | undefined): NodeTopology[] {
  return Object.entries(addresses).map(([id, { address, clients, http }]) => ({
    id,
    zone: zoneOf(zones, id),
    address,
    ...(clients === address ? {} : { advertise: clients }),
    http,
    folder: id,
  }));
}

async function newNode(id: string, host: string, others: readonly NodeTopology[]): Promise<NodeTopology> {
  // Reserve a port in the randomly assigned range before using it. The port may look free although another starting
  // cluster has reserved it and is about to bind it.
  const { grpc, http } = await portsForNewNode(others, host, (port) => !isInRandomRange(port) || claimPort(port));
  return { id, address: formatAddress({ host, port: grpc }), http: formatAddress({ host, port: http }), folder: id };
}

/** Returns the local IP address that this machine uses to connect to `at`. */
async function localAddressTo(at: HostPort): Promise<string> {
  const socket = dial(at);
  try {
    await once(socket, 'connect');
    return socket.localAddress!.replace(/^::ffff:/, '');
  } catch (cause) {
    const message = `No node answers at ${formatAddress(at)}: ${messageOf(cause)}. Nothing was started.`;
    throw retryableRefusal('UNAVAILABLE', message, cause);
  } finally {
    socket.destroy();
  }
}

function missingSecretError(file: string): FulcrumError {
  const message =
    `Joining requires the cluster's credentials: copy ${SECRET_FILE} from another node into ${dirname(file)}, or copy ` +
    'certificates into certs/ in that folder. Nothing was started.';
  return invalidArgument(message);
}
