import type { Command } from 'commander';
import type { ClusterFile } from '../../adapters/cluster-file/cluster-file.js';
import { withStartAdvice } from '../../core/cluster-file/start-advice.js';
import { disagreementLines, policyAgreement } from '../../core/live/policy-agreement.js';
import { mergedSlowNode, slowNodeLines } from '../../core/live/slow-node-report.js';
import { addConnectionOptions, type NodesOptions } from '../arguments.js';
import { latestPolicyStatus } from '../cluster/cluster-report.js';
import { locateCluster, locateNodes, preferLocalCluster, usesClusterFile } from '../cluster/locate-cluster.js';
import { bestConnected, missingLinksOf, statusOfMembers } from '../cluster/member-status.js';
import type { ProcessStatus } from '../cluster/node-status.js';
import type { ClusterStatus } from '../cluster/remote-status.js';
import { example, commandAction } from '../program.js';
import { damageLines } from '../terminal/damage-lines.js';
import { diskLines } from '../terminal/disk-lines.js';
import { expiryWarnings } from '../cluster/expiry-warnings.js';
import { EXIT, type ExitCode } from '../terminal/exit-codes.js';
import type { Output, Style } from '../terminal/output.js';
import { textTable } from '../terminal/text-table.js';
import { zoneLines } from '../terminal/zone-lines.js';
import type { NodeTopology } from '../../core/cluster-file/topology.js';
import { TRANSACTION_LINES, transactionStatusOf } from '../cluster/transaction-status.js';

const EXIT_CODES_OF_STATUS = `
This command overrides the general exit codes:
  0  every member is ready and reaches all others
  1  only some members are ready, or a link is missing
  3  no node is ready`;

const UNKNOWN = 'unknown';
/** The columns that only the node itself can fill. */
const REPORTED_COLUMNS: readonly ((node: ProcessStatus, style: Style) => string)[] = [
  formatReachablePeers,
  formatNodePolicy,
  formatRepairStatus,
  formatHintCounts,
  ({ repair }) => String(repair?.conflicts ?? UNKNOWN),
];

export function setup(command: Command): void {
  addConnectionOptions(command)
    .addHelpText('after', EXIT_CODES_OF_STATUS)
    .addHelpText('after', example('status', 'status --nodes db1:7401 --json', 'status && echo all is well'))
    .action(commandAction(status));
}

async function status(given: NodesOptions, output: Output): Promise<ExitCode> {
  const options = preferLocalCluster(given, output);
  const cluster = usesClusterFile(options) ? await locateCluster(options) : undefined;
  const { name, members, reports } = await clusterStatus(cluster, options, output);
  const replicas = members?.replicas ?? null;
  const missingLinks = missingLinksOf(reports);
  const { zones } = bestConnected(reports);
  const nodes = reports.map(({ zones: _zones, transactions: _transactions, slowNode: _slowNode, ...node }) => ({
    ...node,
    zone: zoneOf(zones, node.id),
  }));
  const running = reports.filter(({ state }) => state === 'up');
  const transactions = running.length === 0 ? null : transactionStatusOf(running.map((node) => node.transactions));
  const survivesZoneLoss = zones?.every(({ survivesLoss }) => survivesLoss);
  const policyState = latestPolicyStatus(nodes.map(({ policy }) => policy));
  const { policy, epoch, settled } = policyState ?? { policy: null, epoch: null, settled: null };
  const agreement = policyAgreement(nodes.map((node) => [node.id, node.policy?.policy]));
  const slowNode = mergedSlowNode(reports.map((node) => [node.id, node.slowNode]));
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
      missingLinks,
      slowNode: slowNode ?? null,
      zones,
      survivesZoneLoss,
      transactions,
    },
    `${output.style.bold(name)}  ${policyText(policy, settled, agreement.policyDiffers, output.style)}, ${replicasText(replicas)}`,
    table(nodes, slowNode?.node, output.style),
    ...missingLinks.map(({ from, to }) => output.style.warning(`${from} cannot reach ${to}`)),
    ...[...disagreementLines(agreement), ...slowNodeLines(slowNode)].map((line) => output.style.warning(line)),
    ...diskLines(nodes, output.style),
    ...damageLines(nodes, output.style),
    ...zoneLines(zones, output.style),
    ...(transactions === 'enabled' || transactions === 'disabled' ? [TRANSACTION_LINES[transactions]] : []),
  );
  if (cluster !== undefined) warnAboutZones(cluster, bestConnected(reports), output);
  await printNotes(reports, options, output);
  return exitCodeFor(reports);
}

async function printNotes(nodes: readonly ProcessStatus[], options: NodesOptions, output: Output): Promise<void> {
  const client = await locateNodes(options).catch(() => undefined);
  for (const warning of expiryWarnings(nodes, client?.tls, Date.now())) output.warning(warning);
  for (const { id, state, ready, reason } of nodes)
    if (state === 'starting' || (state === 'up' && !ready && reason)) output.note(`${id}: ${reason}`);
  if (nodes.every(({ state }) => state === 'down'))
    output.note(`${withStartAdvice('No node of the cluster answers', nodes)}.`);
}

function exitCodeFor(nodes: readonly ProcessStatus[]): ExitCode {
  if (!nodes.some(({ ready }) => ready)) return EXIT.failed;
  return nodes.every(({ ready }) => ready) && missingLinksOf(nodes).length === 0 ? EXIT.done : EXIT.notFound;
}

function replicasText(replicas: number | null): string {
  return replicas === null ? 'replica count unknown' : `${replicas} replicas of each key`;
}

function policyText(policy: string | null, isSettled: boolean | null, differs: boolean, { warning }: Style): string {
  const claim = isSettled === false ? warning(' (change in progress: see fulcrum policy)') : '';
  return `${differs ? warning('mixed policies') : (policy ?? 'policy unknown')}${claim}`;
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
  return statusOfMembers(cluster);
}

/** Warns of zones in the cluster file that are not in effect. */
function warnAboutZones(cluster: ClusterFile, { zones, state }: ProcessStatus, output: Output): void {
  const isPending = ({ id, zone }: NodeTopology): boolean =>
    zone !== undefined && (zones === undefined || zone !== (zoneOf(zones, id) ?? zone));
  if (state === 'up' && cluster.topology.nodes.some(isPending))
    output.warning('The zones in the cluster file are not in effect. Apply them with: npx fulcrum zones --apply');
}

function zoneOf(zones: ProcessStatus['zones'], id: string): string | undefined {
  return zones?.find((zone) => zone.nodes.includes(id))?.zone;
}

function table(
  nodes: readonly (ProcessStatus & Pick<NodeTopology, 'zone'>)[],
  slowId: string | undefined,
  style: Style,
): string {
  const hasZones = nodes.some(({ zone }) => zone !== undefined);
  const rows = nodes.map((node) => [
    node.id,
    ...(hasZones ? [node.zone ?? '-'] : []),
    formatNodeState(node, style) + (node.id === slowId ? style.warning(', slow') : ''),
    node.address,
    node.http,
    String(node.pid ?? UNKNOWN),
    ...REPORTED_COLUMNS.map((format) => (node.state === 'up' ? format(node, style) : UNKNOWN)),
  ]);
  const head = ['state', 'gRPC', 'HTTP', 'pid', 'reaches', 'policy', 'repair', 'hints', 'conflicts'];
  return textTable(['node', ...(hasZones ? ['zone'] : []), ...head], rows, style);
}

function formatNodeState(node: ProcessStatus, style: Style): string {
  if (node.ready) return style.good('ready');
  if (node.state === 'starting') return style.warning(node.state);
  if (node.state !== 'up') return style.bad(node.state);
  if (node.phase === 'asking') return style.warning('waiting');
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
