/** Applies a membership change, waits for the rebalance and updates the cluster file. */
import { latestReport } from '../../client/admin/members.js';
import { majority } from '../../core/level.js';
import type { ChangeMembersOptions, MemberChange, Members } from '../../index.js';
import type { NodesOptions } from '../arguments.js';
import { startProgress } from '../terminal/progress.js';
import { createWaitReporter } from '../terminal/wait-notice.js';
import { withAdmin } from './with-connection.js';
import type { Output } from '../terminal/output.js';
import { recordChange } from './cluster-file-update.js';

/** Applies a membership change and resolves when rebalancing is complete. `title` labels the progress bar. */
export function changeMembers(
  title: string,
  change: MemberChange,
  options: NodesOptions,
  output: Output,
  { checkLinks }: Pick<ChangeMembersOptions, 'checkLinks'> = {},
): Promise<Members> {
  return withAdmin(options, async (admin) => {
    // Asked first, because a removed node stops answering.
    const before = latestReport(await admin.status())!.members;
    const progress = startProgress(title, 100, '%');
    const onProgress = (done: number): void => progress.update(Math.floor(done * 100));
    const members = await admin
      .changeMembers(change, { checkLinks, onProgress, onWaiting: createWaitReporter() })
      .finally(() => progress.stop());
    await recordChange(change, { ...before, replicas: members.replicas }, options, output);
    const warning = faultToleranceWarning(members);
    if (warning !== undefined) output.warning(warning);
    return members;
  });
}

/** Returns a warning if the failure of one more node could leave keys without a majority. */
export function faultToleranceWarning({ replicas, nodes }: Members): string | undefined {
  const down = nodes.filter(({ state }) => state === 'down').map(({ id }) => id);
  if (replicas - down.length > majority(replicas)) return undefined;
  if (replicas > majority(replicas))
    return `The cluster may tolerate no further node failure. Start or remove ${down.join(', ')}.`;
  const remedy = nodes.length < 3 ? 'Add nodes until it has three.' : 'Run: npx fulcrum replicas 3';
  return `The cluster tolerates no node failure, because each key has fewer than three replicas. ${remedy}`;
}
