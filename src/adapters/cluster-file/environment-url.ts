/** Reads the default connection string from the environment. */
import { clientAddress } from '../../core/cluster-file/topology.js';
import { invalidArgument } from '../../core/errors.js';
import { readClusterFile } from './cluster-file.js';
import { clusterPath } from './cluster-path.js';
import { addressesIn } from './connection-string.js';

export function environmentUrl(): string | undefined {
  return process.env['FULCRUM_URL']?.trim() || undefined;
}

/** Throws INVALID_ARGUMENT if FULCRUM_URL and FULCRUM_CLUSTER are both set, unless the file lists the URL's nodes. */
export async function requireOneCluster(): Promise<void> {
  const [url, path] = [environmentUrl(), process.env['FULCRUM_CLUSTER']];
  if (url === undefined || !path) return;
  const nodes = (await readClusterFile(clusterPath(path)))?.topology.nodes ?? [];
  const listed = nodes.flatMap((node) => [node.address, clientAddress(node)]);
  if (addressesIn(url).every((address) => listed.includes(address))) return;
  throw invalidArgument(
    'FULCRUM_URL and FULCRUM_CLUSTER may name different clusters, because the cluster file is missing or does not ' +
      'list every address of the URL. No connection was attempted. Unset one of them.',
  );
}
