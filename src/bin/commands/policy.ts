import type { Command } from 'commander';
import { writeClusterFile } from '../../adapters/cluster-file/cluster-file.js';
import type { Policy, PolicyStand } from '../../core/policy.js';
import type { Admin, NodeReport, NodeStatus, PolicyStep } from '../../index.js';
import { addNodes, parsePolicy, type NodesOptions } from '../arguments.js';
import { standIn, standOf } from '../cluster/cluster-report.js';
import { withAdmin } from '../cluster/connected.js';
import { isByClusterFile, locateCluster } from '../cluster/located-cluster.js';
import { example, perform } from '../program.js';
import type { Output } from '../terminal/output.js';
import { startProgress } from '../terminal/progress.js';
import { textTable } from '../terminal/text-table.js';

const LATER = `
A weaker policy holds at once. A stronger one needs every node, and is promised in receipts only once every key whose
copies differ is settled; Ctrl-C ends the waiting, not the change, and the same command follows it again.`;

export function setup(command: Command): void {
  addNodes(command.argument('[policy]', 'PC/EC, PC/EL, PA/EC or PA/EL', parsePolicy))
    .addHelpText('after', LATER)
    .addHelpText('after', example('policy', 'policy PA/EC', 'policy PC/EC --json'))
    .action(perform(policy));
}

async function policy(wanted: Policy | undefined, options: NodesOptions, output: Output): Promise<void> {
  return withAdmin(options, async (admin) => {
    const before = policyOf(await admin.status());
    const last = wanted === undefined ? undefined : await change(admin, wanted);
    if (wanted !== undefined && isByClusterFile(options)) await remember(options, wanted);
    const nodes = await admin.status();
    const document = { ...policyOf(nodes), nodes: nodes.map(rowOf) };
    if (last === undefined) output.result(document, headline(document, output), table(nodes, output));
    else {
      const settled = last.keys > 0 ? `; ${last.keys} copies that differed were settled` : '';
      const said =
        before.policy === last.policy
          ? `The policy is ${last.policy}`
          : `The policy is ${last.policy} now, after ${before.policy}`;
      output.result(
        { ...document, before: before.policy, keysSettled: last.keys },
        `${said}${settled}.`,
        table(nodes, output),
      );
    }
  });
}

/** The policy, where at least one node has answered. */
function policyOf(nodes: readonly NodeStatus[]): PolicyStand {
  return standOf(nodes.map(({ report }) => report && standIn(report)))!;
}

async function change(admin: Admin, wanted: Policy): Promise<PolicyStep> {
  const progress = startProgress(`policy ${wanted}`, 100, '%');
  try {
    return await admin.changePolicy(wanted, { onStep: ({ settledShare }) => progress.update(settledShare * 100) });
  } finally {
    progress.stop();
  }
}

/** Every node remembers its policy; the file says it to whoever starts the cluster again, and to nodes that are new. */
async function remember(options: NodesOptions, wanted: Policy): Promise<void> {
  const { file, topology } = await locateCluster(options);
  if (topology.policy !== wanted) await writeClusterFile(file, { ...topology, policy: wanted });
}

function headline({ policy: now, epoch, settled }: PolicyStand, { style }: Output): string {
  const claim = settled ? '' : style.warning(', not settled yet: receipts do not claim what it promises');
  return `${style.bold(now)}  epoch ${epoch}${claim}`;
}

function rowOf({ id, report }: NodeStatus) {
  if (report === undefined) return { id, answers: false };
  return { id, answers: true, ...standIn(report), settlingProgress: report.settlingProgress };
}

function table(nodes: readonly NodeStatus[], { style }: Output): string {
  const rows = nodes.map(({ id, report }) =>
    report === undefined
      ? [id, style.bad('no answer'), '-', '-']
      : [id, report.policy, String(report.policyEpoch), settledCell(report, style)],
  );
  return textTable(['node', 'policy', 'epoch', 'settled'], rows, style);
}

function settledCell({ policySettled, settlingProgress }: NodeReport, style: Output['style']): string {
  return policySettled ? style.good('yes') : style.warning(`${Math.floor(settlingProgress * 100)} %`);
}
