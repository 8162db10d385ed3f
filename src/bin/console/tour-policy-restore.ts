/**
 * Restores the policy after an interrupted guided tour. While a tour runs, tour.json next to the cluster file holds the
 * original policy; `fulcrum up` checks for that file at startup.
 */
import { readFileSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { writeFileAtomic } from '../../adapters/disk/private-files.js';
import type { ClusterFile } from '../../adapters/cluster-file/cluster-file.js';
import { clientCredentials } from '../../adapters/cluster-file/tls-files.js';
import { messageOf } from '../../core/errors.js';
import type { SavedPolicy } from '../../console/ports.js';
import { isPolicy, type Policy } from '../../core/policy.js';
import type { Output } from '../terminal/output.js';
import { createAdminOperations } from './admin-operations.js';

export function createSavedPolicyStore(cluster: ClusterFile): SavedPolicy {
  const file = savedPolicyPath(cluster);
  return {
    write: (policy) => writeFileAtomic(file, `${JSON.stringify({ policy })}\n`),
    clear: () => rm(file, { force: true }),
  };
}

/** Restores the saved policy, if any. The nodes must be ready. A failure is printed and retried at the next start. */
export async function restorePolicyAfterTour(cluster: ClusterFile, output: Pick<Output, 'note'>): Promise<void> {
  const before = readSavedPolicy(cluster);
  if (before === undefined) return;
  const operator = createAdminOperations(cluster.topology.nodes, await clientCredentials(cluster));
  try {
    const { policy } = await operator.policy();
    if (policy !== before) await operator.changePolicy(before);
    await createSavedPolicyStore(cluster).clear();
    if (policy !== before) output.note(`An interrupted guided tour left the policy at ${policy}. Restored ${before}.`);
  } catch (error) {
    const why = messageOf(error);
    output.note(`Could not restore policy ${before} after an interrupted guided tour: ${why}`);
  } finally {
    await operator.close();
  }
}

function readSavedPolicy(cluster: ClusterFile): Policy | undefined {
  try {
    const { policy } = JSON.parse(readFileSync(savedPolicyPath(cluster), 'utf8')) as { readonly policy?: unknown };
    return isPolicy(policy) ? policy : undefined;
  } catch {
    return undefined;
  }
}

function savedPolicyPath(cluster: ClusterFile): string {
  return join(dirname(cluster.file), 'tour.json');
}
