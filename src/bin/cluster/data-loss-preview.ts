/** Previews which data `fulcrum members --accept-loss` would give up if the unavailable nodes were declared lost. */
import { hasMajoritiesWithout, estimateDataLoss } from '../../core/members/data-loss-estimate.js';
import type { Members, Membership } from '../../index.js';
import type { Output } from '../terminal/output.js';

/** Prints which data would be lost by continuing without the unavailable nodes. Does not change the cluster. */
export function printLossPreview(members: Members, placed: Membership, output: Output): void {
  const { lost, left, isProved } = lostAndSurviving(members);
  const loss = estimateDataLoss(placed, lost);
  const known = { accepted: false, lost, left, keysWithoutMajority: loss.still, keysWithoutCopy: loss.gone };
  if (isProved && hasMajoritiesWithout(placed, lost))
    return output.result(known, 'Every key has a majority of its replicas: there is no loss to accept.');
  const [those, these] = [lost.join(', '), left.join(', ')];
  if (isProved && loss.still === 0)
    return output.result(
      known,
      `Every key has a majority of its replicas, but membership changes need a majority of all nodes. Not voting: ${those}.`,
      `If these nodes are permanently lost, stop them and run: npx fulcrum members --accept-loss ${lost.join(',')}`,
    );
  output.result(
    known,
    `${formatPercent(loss.still)} of the keys are unavailable: ${those} ${lost.length === 1 ? 'is' : 'are'} not voting, and a majority is needed to find`,
    'the latest acknowledged write. Waiting loses no data. Restarting one node with its original disk may be enough.',
    '',
    `If the disks are permanently lost, the cluster can continue with the data on ${these}:`,
    `- writes acknowledged by ${those} that had not reached ${these} are lost, and older values may reappear;`,
    `- ${loss.gone === 0 ? 'every key still has a replica' : `${formatPercent(loss.gone)} of the keys have no replica left and are lost`};`,
    ...(isProved
      ? []
      : [`- the data on ${these} cannot be verified either, and may come from a stale copy of the disk;`]),
    '- if a lost node is still running behind a partition, the writes it acknowledges are lost. Stop it first.',
    '',
    `To accept the loss: npx fulcrum members --accept-loss ${lost.join(',')}`,
  );
}

/**
 * Splits the nodes by whether their data counts as lost. Voting nodes survive; if there are none, the first running
 * node does.
 */
function lostAndSurviving({ nodes }: Members): { lost: string[]; left: string[]; isProved: boolean } {
  const voting = nodes.filter(({ state }) => state === 'voting' || state === 'leaving' || state === 'joining');
  const kept = voting.length > 0 ? voting : nodes.filter(({ state }) => state !== 'down').slice(0, 1);
  const others = nodes.filter((node) => !kept.includes(node));
  return { lost: others.map(({ id }) => id), left: kept.map(({ id }) => id), isProved: voting.length > 0 };
}

function formatPercent(part: number): string {
  return `${Math.round(part * 100)} %`;
}
