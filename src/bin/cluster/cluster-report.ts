/** The cluster summary that `fulcrum up` prints. */
import { readinessAt } from '../../../cluster/processes/readiness.js';
import { folderOf, type ClusterFile } from '../../adapters/cluster-file/cluster-file.js';
import { clientAddress } from '../../core/cluster-file/topology.js';
import type { Policy, PolicyState } from '../../core/policy.js';
import type { NodeReadiness } from '../../edge/status/readiness.js';
import type { NodeReport } from '../../ports/admin.js';
import type { Output } from '../terminal/output.js';
import { shortPath, textTable } from '../terminal/text-table.js';

export type ClusterReport = Awaited<ReturnType<typeof buildClusterReport>>;

/** Builds the cluster summary. The policy comes from the nodes, because the cluster file may be out of date. */
export async function buildClusterReport(
  cluster: ClusterFile,
  pids: ReadonlyMap<string, number>,
  wanted: Policy | undefined,
  output: Output,
) {
  const { name, replicas, nodes, insecure = false } = cluster.topology;
  const said = await Promise.all(nodes.map(({ http }) => readinessAt<NodeReadiness>(http)));
  const { policy } =
    latestPolicyStatus(said.map((one) => (one?.cluster === name ? one.stand : undefined))) ?? cluster.topology;
  if (wanted !== undefined && wanted !== policy)
    output.note(
      `The policy is ${policy}: it was changed while the cluster ran. Change it with: npx fulcrum policy ${wanted}`,
    );
  const rows = nodes.map((node) => ({
    id: node.id,
    zone: node.zone,
    address: clientAddress(node),
    http: node.http,
    pid: pids.get(node.id) ?? 0,
    folder: folderOf(cluster, node),
  }));
  return { name, policy, replicas, insecure, file: cluster.file, nodes: rows };
}

/**
 * Returns the newest consistency policy that any node reports, or undefined if no node responded. `settled` is true
 * only if every responding node has finished applying its latest policy change.
 */
export function latestPolicyStatus(policyStates: readonly (PolicyState | undefined)[]): PolicyState | undefined {
  const known = policyStates.filter((policyState) => policyState !== undefined);
  if (known.length === 0) return undefined;
  const { policy, epoch } = known.reduce((a, b) => (b.epoch > a.epoch ? b : a));
  return { policy, epoch, settled: known.every(({ settled }) => settled) };
}

/** Extracts the policy status from a node's report. */
export function policyStatusFromReport({
  policy,
  policyEpoch: epoch,
  policySettled: settled,
}: NodeReport): PolicyState {
  return { policy, epoch, settled };
}

export function nodeTable({ nodes }: ClusterReport, { style }: Output): string {
  const ifZoned = (cell = ''): string[] => (nodes.some(({ zone }) => zone !== undefined) ? [cell] : []);
  const rows = nodes.map(({ id, zone, address, http, pid, folder }) => [
    id,
    ...ifZoned(zone),
    address,
    http,
    String(pid),
    shortPath(folder),
  ]);
  return textTable(['node', ...ifZoned('zone'), 'gRPC', 'HTTP', 'pid', 'data'], rows, style);
}
