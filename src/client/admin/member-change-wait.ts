/** Explains what an unfinished membership change is waiting for. */
import { REMOVAL_WAIT_MS } from '../../core/defaults.js';
import { hasMajoritiesWithout } from '../../core/members/data-loss-estimate.js';
import type { Membership } from '../../core/placement/ring.js';
import type { Member } from './members.js';

export function describeWait(
  nodes: readonly Pick<Member, 'id' | 'state' | 'reason'>[],
  current: Membership & { readonly lost: readonly string[] },
  wanted: Membership,
): string {
  const down = nodes.filter(({ state }) => state === 'down').map(({ id }) => id);
  const names = down.join(', ');
  if (!hasMajoritiesWithout(current, down))
    return `Waiting for a majority, which is missing without ${names} (down). Start the nodes, or see "fulcrum members --accept-loss" if their disks are lost.`;
  const notVoting = nodes.find(({ reason }) => reason !== '');
  if (notVoting !== undefined) return `Waiting for ${notVoting.id}: ${notVoting.reason}.`;
  // A membership change does not wait for nodes that have lost their vote (docs/protocol.md rule 18j).
  const awaited = down.filter((id) => !current.lost.includes(id));
  const staying = awaited.filter((id) => wanted.nodes.includes(id));
  const removed = current.nodes.filter((id) => !wanted.nodes.includes(id));
  const onlyRemovesDead =
    removed.length > 0 &&
    removed.every((id) => down.includes(id)) &&
    wanted.nodes.every((id) => current.nodes.includes(id)) &&
    wanted.replicas === current.replicas;
  if (staying.length > 0 && !onlyRemovesDead)
    return `Waiting for ${staying.join(', ')} (down). Start each node, or remove it with "fulcrum remove".`;
  // A single dead node does not delay its own removal.
  if (staying.length === 0 && awaited.length <= 1)
    return 'Waiting for the nodes to copy and compare the keys that move.';
  return `Waiting up to ${REMOVAL_WAIT_MS / 1_000} s for ${awaited.join(', ')} (down), and then for the other nodes to copy the keys.`;
}
