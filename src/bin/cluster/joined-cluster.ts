/** The cluster file of a node that joins a running cluster: what the others say of themselves, and the node itself. */
import { existsSync } from 'node:fs';
import { connect as dial } from 'node:net';
import { once } from 'node:events';
import { dirname, join, resolve } from 'node:path';
import { portsBeside } from '../../../cluster/processes/ports.js';
import { CERTIFICATE_FILES } from '../../adapters/cluster-file/certificate-files.js';
import { readClusterFile, writeClusterFile, type ClusterFile } from '../../adapters/cluster-file/cluster-file.js';
import { readSecret, SECRET_FILE } from '../../adapters/cluster-file/cluster-secret.js';
import { clientCredentials } from '../../adapters/cluster-file/tls-files.js';
import { latestReport } from '../../client/members.js';
import { formatAddress, type HostPort } from '../../core/cluster-file/address.js';
import { parseTopology, type NodeTopology, type Topology } from '../../core/cluster-file/topology.js';
import { invalidArgument, messageOf, refusedForNow, type FulcrumError } from '../../core/errors.js';
import type { MemberReport } from '../../ports/admin.js';
import { connectAdmin } from '../../index.js';

interface JoinOptions {
  /** Where a node of the cluster is reached. */
  readonly at: HostPort;
  readonly id: string;
  /** Where the others reach the new one; by default the address from which this machine reaches them. */
  readonly host?: string | undefined;
  readonly file: string;
}

/**
 * The cluster file as it was written when the node joined first, or a new one. Throws INVALID_ARGUMENT where something
 * has to be copied first.
 */
export async function joinedCluster({ at, id, host, file }: JoinOptions): Promise<ClusterFile> {
  const path = resolve(file);
  const before = await readClusterFile(path);
  if (before?.topology.nodes.some((node) => node.id === id) === true) return before;
  const tls = existsSync(join(dirname(path), CERTIFICATE_FILES.ca)) ? CERTIFICATE_FILES : undefined;
  if (tls === undefined && (await readSecret(path)) === undefined) throw secretMissing(path);
  const draft = { file: path, topology: { tls } as Topology };
  const admin = await connectAdmin({ nodes: [formatAddress(at)], ...(await clientCredentials(draft)) });
  try {
    const { cluster: name, policy, replicas, members } = latestReport(await admin.status())!;
    const others = othersIn(members);
    const node = await newNode(id, host ?? (await addressTowards(at)), others);
    return await writeClusterFile(path, parseTopology({ name, policy, replicas, tls, nodes: [...others, node] }));
  } finally {
    admin.close();
  }
}

function othersIn({ addresses }: MemberReport): NodeTopology[] {
  return Object.entries(addresses).map(([id, { address, clients, http }]) => ({
    id,
    address,
    ...(clients === address ? {} : { advertise: clients }),
    http,
    folder: id,
  }));
}

async function newNode(id: string, host: string, others: readonly NodeTopology[]): Promise<NodeTopology> {
  const { grpc, http } = await portsBeside(others, host);
  return { id, address: formatAddress({ host, port: grpc }), http: formatAddress({ host, port: http }), folder: id };
}

/** The address of this machine that the node there sees. */
async function addressTowards(at: HostPort): Promise<string> {
  const socket = dial(at);
  try {
    await once(socket, 'connect');
    return socket.localAddress!.replace(/^::ffff:/, '');
  } catch (cause) {
    const message = `No node answers at ${formatAddress(at)}: ${messageOf(cause)}. Nothing was started.`;
    throw refusedForNow('UNAVAILABLE', message, cause);
  } finally {
    socket.destroy();
  }
}

function secretMissing(file: string): FulcrumError {
  const message =
    `The nodes of a cluster know each other by a secret: copy ${SECRET_FILE} of another node into ${dirname(file)}, or its ` +
    'certificates into certs/ there. Nothing was started.';
  return invalidArgument(message);
}
