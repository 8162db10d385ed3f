/** Recognizes a cluster that empty nodes founded while their earlier cluster still exists (docs/protocol.md rule 31). */
import { majority } from '../../core/level.js';
import { isFoundingConfig } from '../../core/members/membership-config.js';
import type { NonMember } from '../../ports/peers.js';
import type { MemberChanges } from './member-changes.js';
import type { MemberLifecycle } from './member-lifecycle.js';
import type { MembershipRegister } from './membership-register.js';

interface SecondClusterDeps {
  readonly members: MemberLifecycle;
  readonly changes: MemberChanges;
  readonly register: MembershipRegister;
}

/**
 * Calls `onFound` if the caller proves that this node belongs to an earlier cluster. The caller will call again.
 * @param createdAtMs - when this node's store was created
 */
export function checkForEarlierCluster(
  { members: { config }, changes, register }: SecondClusterDeps,
  caller: NonMember,
  createdAtMs: number,
  onFound: () => void,
): void {
  if (caller.createdAtMs === undefined || caller.createdAtMs >= createdAtMs) return;
  const founders = changes.layout.nodes;
  // A cluster that has changed may have removed the caller.
  if (!isFoundingConfig(config) || !founders.every((node) => caller.members.includes(node))) return;
  // If most members have started again with empty disks, the cluster was re-created and the caller is left over.
  if (founders.length >= majority(caller.members.length)) return;
  // This node may only have missed the changes that made the caller a member, so a majority must confirm.
  register.change(
    config,
    (latest) => latest,
    (latest) => {
      if (latest?.epoch === config.epoch) onFound();
    },
  );
}
