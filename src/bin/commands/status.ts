import type { Command } from 'commander';
import { readCertificateExpiries, expiryWarnings } from '../../adapters/cluster-file/certificate-files.js';
import type { ClusterFile } from '../../adapters/cluster-file/cluster-file.js';
import { disagreementLines, policyAgreement } from '../../core/live/policy-agreement.js';
import { addConnectionOptions, type NodesOptions } from '../arguments.js';
import { latestPolicyStatus } from '../cluster/cluster-report.js';
import { locateCluster, preferLocalCluster, usesClusterFile } from '../cluster/locate-cluster.js';
import { nodeStatus, type ClusterStatus, type ProcessStatus } from '../cluster/node-status.js';
import { example, commandAction } from '../program.js';
import { damageLines } from '../terminal/damage-lines.js';
import { diskLines } from '../terminal/disk-lines.js';
import { EXIT, type ExitCode } from '../terminal/exit-codes.js';
import type { Output, Style } from '../terminal/output.js';
import { textTable } from '../terminal/text-table.js';
import { zoneLines } from '../terminal/zone-lines.js';
import type { NodeTopology } from '../../core/cluster-file/topology.js';
import { TRANSACTION_LINES, transactionStatusOf } from '../cluster/transaction-status.js';

const EXIT_CODES_OF_STATUS = `
This command overrides the general exit codes:
  0  every node is ready
  1  only some nodes are ready
  3  no node is ready`;

export function setup(command: Command): void {
  addConnectionOptions(command)
    .addHelpText('after', EXIT_CODES_OF_STATUS)
    .addHelpText('after', example('status', 'status --nodes db1:7401 --json', 'status && echo all is well'))
    .action(commandAction(status));
}

async function status(given: NodesOptions, output: Output): Promise<ExitCode> {
  const options = preferLocalCluster(given, output);
  const cluster = usesClusterFile(options) ? await locateCluster(options) : undefined;
  const { name, replicas, reports, policy: configured } = await clusterStatus(cluster, options, output);
  const { zones } = bestConnected(reports);
  const nodes = reports.map(({ zones: _zones, transactions: _transactions, ...node }) => ({
    ...node,
    zone: zoneOf(zones, node.id),
  }));
  const running = reports.filter(({ state }) => state === 'up');
  const transactions = running.length === 0 ? null : transactionStatusOf(running.map((node) => node.transactions));
  const survivesZoneLoss = zones?.every(({ survivesLoss }) => survivesLoss);
  const policyState = latestPolicyStatus(nodes.map(({ policy }) => policy));
  const { policy, epoch, settled } = policyState ?? { policy: configured, epoch: null, settled: null };
  const agreement = policyAgreement(nodes.map((node) => [node.id, node.policy?.policy]));
  output.result(
    {
      name,
      policy,
      policyEpoch: epoch,
      policySettled: settled,
      ...agreement,
      replicas,
      file: cluster?.file ?? null,
      nodes,
      zones,
      survivesZoneLoss,
      transactions,
    },
    `${output.style.bold(name)}  ${policyText(policy, settled, agreement.policyDiffers, output.style)}, ${replicas} replicas of each key`,
    table(nodes, output.style),
    ...disagreementLines(agreement).map((line) => output.style.warning(line)),
    ...diskLines(nodes, output.style),
    ...damageLines(nodes, output.style),
    ...zoneLines(zones, output.style),
    ...(transactions === 'enabled' || transactions === 'disabled' ? [TRANSACTION_LINES[transactions]] : []),
  );
  if (cluster !== undefined) await warnAboutFile(cluster, bestConnected(reports), output);
  for (const { id, state, reason } of nodes) if (state === 'starting') output.note(`${id}: ${reason}`);
  const ready = nodes.filter((node) => node.ready).length;
  if (nodes.every(({ state }) => state === 'down'))
    output.note('No node is running. Start the cluster with: npx fulcrum up');
  return ready === nodes.length ? EXIT.done : ready === 0 ? EXIT.failed : EXIT.notFound;
}

function policyText(policy: string, isSettled: boolean | null, differs: boolean, { warning }: Style): string {
  const claim = isSettled === false ? warning(' (change in progress: see fulcrum policy)') : '';
  return `${differs ? warning('mixed policies') : policy}${claim}`;
}

async function clusterStatus(
  cluster: ClusterFile | undefined,
  options: NodesOptions,
  output: Output,
): Promise<ClusterStatus> {
  // Imported lazily, because gRPC is slow to load.
  if (cluster === undefined) return (await import('../cluster/remote-status.js')).remoteStatus(options);
  if (options.tlsCert !== process.env['FULCRUM_TLS_CERT'])
    output.warning(
      'With a cluster file, status reads /readyz and needs no certificate. Add --nodes to use the TLS flags.',
    );
  const { name, replicas, policy, nodes } = cluster.topology;
  return { name, replicas, policy, reports: await Promise.all(nodes.map((node) => nodeStatus(cluster, node))) };
}

/** Warns of zones in the cluster file that are not in effect, and of certificates that expire soon. */
async function warnAboutFile(cluster: ClusterFile, { zones, state }: ProcessStatus, output: Output): Promise<void> {
  const isPending = ({ id, zone }: NodeTopology): boolean =>
    zone !== undefined && (zones === undefined || zone !== (zoneOf(zones, id) ?? zone));
  if (state === 'up' && cluster.topology.nodes.some(isPending))
    output.warning('The zones in the cluster file are not in effect. Apply them with: npx fulcrum zones --apply');

  for (const warning of expiryWarnings(await readCertificateExpiries(cluster), Date.now())) output.warning(warning);
}

function zoneOf(zones: ProcessStatus['zones'], id: string): string | undefined {
  return zones?.find((zone) => zone.nodes.includes(id))?.zone;
}

/** Returns the node that reaches the most peers. In a partition, its view is that of the larger side. */
function bestConnected(nodes: readonly ProcessStatus[]): ProcessStatus {
  const reach = ({ state, peers }: ProcessStatus): number =>
    state === 'up' ? peers.filter(({ reachable }) => reachable).length : -1;
  return nodes.reduce((best, node) => (reach(node) > reach(best) ? node : best));
}

function table(nodes: readonly (ProcessStatus & Pick<NodeTopology, 'zone'>)[], style: Style): string {
  const hasZones = nodes.some(({ zone }) => zone !== undefined);
  const rows = nodes.map((node) => [
    node.id,
    ...(hasZones ? [node.zone ?? '-'] : []),
    formatNodeState(node, style),
    node.address,
    node.http,
    node.pid === null ? '-' : String(node.pid),
    formatReachablePeers(node),
    formatNodePolicy(node, style),
    formatRepairStatus(node, style),
    formatHintCounts(node),
    String(node.repair?.conflicts ?? '-'),
  ]);
  const head = ['state', 'gRPC', 'HTTP', 'pid', 'reaches', 'policy', 'repair', 'hints', 'conflicts'];
  return textTable(['node', ...(hasZones ? ['zone'] : []), ...head], rows, style);
}

function formatNodeState(node: ProcessStatus, style: Style): string {
  if (node.ready) return style.good('ready');
  if (node.state === 'starting') return style.warning(node.state);
  if (node.state !== 'up') return style.bad(node.state);
  return style.warning(node.phase === undefined || node.phase === 'voting' ? 'not ready' : node.phase);
}

function formatReachablePeers(node: ProcessStatus): string {
  const reached = node.peers.filter((peer) => peer.reachable).map((peer) => peer.id);
  return reached.length === 0 ? '-' : reached.join(', ');
}

function formatNodePolicy({ policy: policyState }: ProcessStatus, style: Style): string {
  if (policyState === undefined) return '-';
  const text = `${policyState.policy} epoch ${policyState.epoch}`;
  return policyState.settled ? text : `${text} ${style.warning(`settled ${percent(policyState.settlingProgress)}`)}`;
}

/** Formats the node's anti-entropy status: indexing keys, comparing with a peer, or idle. */
function formatRepairStatus({ repair }: ProcessStatus, style: Style): string {
  if (repair === undefined) return '-';
  if (!repair.treesComplete) return style.warning(`indexing keys (${repair.keysScanned})`);
  const repaired = (repair.mended ?? 0) === 0 ? '' : `, ${repair.mended} keys repaired`;
  return repair.comparing === null ? `idle${repaired}` : `${repair.comparing} ${percent(repair.progress)}${repaired}`;
}

function formatHintCounts({ repair }: ProcessStatus): string {
  if (repair === undefined) return '-';
  const kept = Object.entries(repair.hints).map(([node, hints]) => `${hints} for ${node}`);
  return kept.length === 0 ? '0' : kept.join(', ');
}

function percent(share: number): string {
  return `${Math.floor(share * 100)} %`;
}
