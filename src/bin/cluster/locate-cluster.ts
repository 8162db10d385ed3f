import { existsSync } from 'node:fs';
import { relative } from 'node:path';
import { CLUSTER_FILE, readClusterFile, type ClusterFile } from '../../adapters/cluster-file/cluster-file.js';
import { clusterPath } from '../../adapters/cluster-file/cluster-path.js';
import {
  checkTokenIsProtected,
  isConnectionString,
  readConnectionString,
} from '../../adapters/cluster-file/connection-string.js';
import { environmentUrl } from '../../adapters/cluster-file/environment-url.js';
import { clientCredentials, loadAnyNodeTls, readTls } from '../../adapters/cluster-file/tls-files.js';
import { clientAddress } from '../../core/cluster-file/topology.js';
import { invalidArgument } from '../../core/errors.js';
import type { Credentials, Tls } from '../../ports/tls.js';
import type { ClusterOptions, NodesOptions } from '../arguments.js';
import { Output } from '../terminal/output.js';

export const FOLDER_DEFAULT = '.fulcrum';

let hasWarnedOfTwoFiles = false;

/** Returns the path of the cluster file: from --cluster or FULCRUM_CLUSTER, else in .fulcrum, else in this folder. */
export function clusterFilePath({ cluster }: ClusterOptions): string {
  const path = clusterPath(cluster ?? FOLDER_DEFAULT);
  if (cluster !== undefined || !existsSync(CLUSTER_FILE)) return path;
  if (!existsSync(path)) return CLUSTER_FILE;
  if (!hasWarnedOfTwoFiles)
    new Output(false).warning(`This command uses ${path}. For the other cluster, add --cluster ${CLUSTER_FILE}.`);
  hasWarnedOfTwoFiles = true;
  return path;
}

/** Reads the cluster file. Throws INVALID_ARGUMENT if it is missing. */
export async function locateCluster(options: ClusterOptions): Promise<ClusterFile> {
  const path = clusterFilePath(options);
  const cluster = await readClusterFile(path);
  if (cluster !== undefined) return cluster;
  throw invalidArgument(
    `There is no cluster at ${relative('', path) || path}. ` +
      `Run the command in the folder that holds ${CLUSTER_FILE}, or name the cluster with --cluster FILE or ` +
      '--nodes host:port,… Start a local one with `npx fulcrum up`.',
  );
}

interface ConnectionTarget extends Credentials {
  /** gRPC addresses of the nodes to talk to. */
  readonly nodes: readonly string[];
}

/** Whether the node addresses come from a cluster file rather than --nodes or FULCRUM_URL. */
export function usesClusterFile({ nodes, cluster }: NodesOptions): boolean {
  return nodes === undefined && (cluster !== undefined || environmentUrl() === undefined);
}

/** Selects .fulcrum, if it exists, ahead of FULCRUM_URL. Scripts rely on this order for `status` and `top`. */
export function preferLocalCluster(options: NodesOptions, output: Output): NodesOptions {
  if (options.nodes !== undefined || usesClusterFile(options) || !existsSync(clusterPath(FOLDER_DEFAULT)))
    return options;
  output.warning(
    `This command shows the cluster in ${FOLDER_DEFAULT} and ignores FULCRUM_URL. To use FULCRUM_URL, run it in another folder.`,
  );
  return { ...options, cluster: FOLDER_DEFAULT };
}

/** Resolves the command's options to node addresses and credentials for {@link connect}. */
export async function locateNodes(options: NodesOptions): Promise<ConnectionTarget> {
  const given = await credentialsFromFlags(options);
  if (options.nodes !== undefined) return { nodes: options.nodes, ...given };
  if (!usesClusterFile(options)) {
    const target = { ...(await readConnectionString(environmentUrl()!)), ...given };
    checkTokenIsProtected(target);
    return target;
  }
  const cluster = await locateCluster(options);
  return { nodes: cluster.topology.nodes.map(clientAddress), ...(given ?? (await clientCredentials(cluster))) };
}

/** Returns the nodes to connect to and their credentials, or FULCRUM_URL if it names another kind of database. */
export async function locateStore(options: NodesOptions): Promise<ConnectionTarget | { readonly url: string }> {
  const url = environmentUrl();
  const isNamed = options.nodes !== undefined || options.cluster !== undefined;
  return url && !isNamed && !isConnectionString(url) ? { url } : locateNodes(options);
}

/** Returns the first node certificate found on this machine, if any, for use as a server certificate. */
export async function loadServerTls(options: NodesOptions): Promise<Tls | undefined> {
  if (options.nodes !== undefined) return undefined;
  const cluster = await readClusterFile(
    usesClusterFile(options) ? clusterFilePath(options) : clusterPath(FOLDER_DEFAULT),
  );
  return cluster && loadAnyNodeTls(cluster);
}

/**
 * Loads the files from --tls-ca, --tls-cert and --tls-key. Returns undefined if no TLS option is set, and throws
 * INVALID_ARGUMENT if only some are.
 */
async function credentialsFromFlags({
  tlsCa,
  tlsCert,
  tlsKey,
  tlsName,
}: NodesOptions): Promise<Credentials | undefined> {
  if (tlsCa !== undefined && tlsCert !== undefined && tlsKey !== undefined)
    return { tls: await readTls({ ca: tlsCa, cert: tlsCert, key: tlsKey, name: tlsName }, process.cwd()) };
  const given = { '--tls-ca': tlsCa, '--tls-cert': tlsCert, '--tls-key': tlsKey };
  const missing = Object.entries(given).flatMap(([option, file]) => (file === undefined ? [option] : []));
  if (missing.length === 3 && tlsName === undefined) return undefined;
  const message = `TLS requires --tls-ca, --tls-cert and --tls-key together; ${missing.join(' and ')} ${missing.length === 1 ? 'is' : 'are'} missing.`;
  throw invalidArgument(`${message} No connection was attempted.`);
}
