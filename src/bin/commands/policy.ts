import type { Command } from 'commander';
import type { Policy, PolicyState } from '../../core/policy.js';
import { disagreementLines, policyAgreement, unreachedText } from '../../core/live/policy-agreement.js';
import type { Admin, NodeReport, NodeStatus, PolicyStep } from '../../index.js';
import { addConnectionOptions, parsePolicy, type NodesOptions } from '../arguments.js';
import { policyStatusFromReport, latestPolicyStatus } from '../cluster/cluster-report.js';
import { withAdmin } from '../cluster/with-connection.js';
import { updateClusterFile } from '../cluster/cluster-file-update.js';
import { example, commandAction } from '../program.js';
import type { Output } from '../terminal/output.js';
import { startProgress } from '../terminal/progress.js';
import { createWaitReporter } from '../terminal/wait-notice.js';
import { textTable } from '../terminal/text-table.js';

const HELP_DETAILS = `
A weaker policy takes effect immediately, on every side of a partition that this
command reaches. It names the other nodes. A stronger policy requires every node,
and receipts report its guarantee only after all divergent keys are reconciled
("settled"). The change continues if you press Ctrl-C; repeat the command to see
its progress.`;

export function setup(command: Command): void {
  addConnectionOptions(
    command.argument('[policy]', 'new consistency policy: PC/EC, PC/EL, PA/EC or PA/EL', parsePolicy),
  )
    .addHelpText('after', HELP_DETAILS)
    .addHelpText('after', example('policy', 'policy PA/EC', 'policy PC/EC --json'))
    .action(commandAction(policy));
}

async function policy(wanted: Policy | undefined, options: NodesOptions, output: Output): Promise<void> {
  return withAdmin(options, async (admin) => {
    const before = policyOf(await admin.status());
    const last = wanted === undefined ? undefined : await applyPolicy(admin, wanted);
    // The file's policy is for `up` and for new nodes. Existing nodes store theirs.
    if (wanted !== undefined)
      await updateClusterFile(options, output, ({ topology }) => ({ ...topology, policy: wanted }));
    const nodes = await admin.status();
    const agreement = policyAgreement(nodes.map(({ id, report }) => [id, report?.policy]));
    const document = { ...policyOf(nodes), ...agreement, nodes: nodes.map(rowOf) };
    const details = [table(nodes, output), ...disagreementLines(agreement).map((line) => output.style.warning(line))];
    if (last === undefined) return output.result(document, headline(document, output), ...details);
    const { keys: keysSettled, waitingFor: missing } = last;
    output.result(
      { ...document, before: before.policy, keysSettled, missing },
      describePolicyChange(before.policy, last, nodes),
      ...(missing.length > 0 ? [output.style.warning(unreachedText(missing))] : []),
      ...details,
    );
  });
}

function describePolicyChange(
  before: Policy,
  { policy: now, keys, waitingFor }: PolicyStep,
  nodes: readonly NodeStatus[],
): string {
  const text = before === now ? `The policy is ${now}` : `The policy changed from ${before} to ${now}`;
  const reached = nodes.filter(({ id }) => !waitingFor.includes(id)).length;
  const where = waitingFor.length > 0 ? ` on ${reached} of ${nodes.length} nodes` : '';
  return `${text}${where}${keys > 0 ? `; ${keys} divergent copies were reconciled` : ''}.`;
}

/** Returns the cluster's policy status. At least one node must have responded. */
function policyOf(nodes: readonly NodeStatus[]): PolicyState {
  return latestPolicyStatus(nodes.map(({ report }) => report && policyStatusFromReport(report)))!;
}

async function applyPolicy(admin: Admin, wanted: Policy): Promise<PolicyStep> {
  const progress = startProgress(`policy ${wanted}`, 100, '%');
  const onWaiting = createWaitReporter();
  const onStep = ({ settledShare, waitingFor }: PolicyStep): void => {
    progress.update(settledShare * 100);
    onWaiting(waitingFor.length === 0 ? '' : `Waiting for ${waitingFor.join(', ')} to apply the policy.`);
  };
  try {
    return await admin.changePolicy(wanted, { onStep });
  } finally {
    progress.stop();
  }
}

function headline({ policy: now, epoch, settled }: PolicyState, { style }: Output): string {
  const claim = settled ? '' : style.warning(', not settled yet: receipts still report the weaker guarantee');
  return `${style.bold(now)}  epoch ${epoch}${claim}`;
}

function rowOf({ id, report }: NodeStatus) {
  if (report === undefined) return { id, answers: false };
  return { id, answers: true, ...policyStatusFromReport(report), settlingProgress: report.settlingProgress };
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
