/** Removes all faults from a cluster. */
import { awaitLinks } from '../cluster/processes/readiness.js';
import { setTimeout as sleep } from 'node:timers/promises';
import { HEARTBEAT_MS } from '../src/core/defaults.js';
import { retryableRefusal } from '../src/core/errors.js';
import type { ScrubStep } from '../src/core/live/damage-stats.js';
import { healFlippedBits } from './faults/bit-flips.js';
import { credentialsOf, type ChaosTarget } from './faults/fault.js';
import { healNode } from './faults/node-faults.js';

/** Nodes reconnect within 2 s; the rest is margin for restarts and slow machines. */
const RECONNECT_TIMEOUT_MS = 60_000;
const DISCONNECT_DETECTION_MS = 2 * HEARTBEAT_MS;

/** A cluster to heal. `network` is undefined if it has no proxies. */
type HealTarget = Omit<ChaosTarget, 'network'> & { readonly network: ChaosTarget['network'] | undefined };

/** The result of scrubbing a node that had flipped bits. */
type NodeScrubResult = { readonly node: string } & Pick<ScrubStep, 'damaged' | 'repaired' | 'unrepairedKeys'>;

/**
 * Removes network, clock and disk faults, ends pauses and stutters, and starts stopped nodes. Once all nodes can reach
 * each other, scrubs those that have flipped bits. Throws TIMEOUT if the nodes do not reconnect.
 */
export async function healAllFaults(target: HealTarget): Promise<NodeScrubResult[]> {
  await reconnect(target);
  const scrubbed: NodeScrubResult[] = [];
  for (const node of target.targets) {
    const scrub = await healFlippedBits(target, node);
    if (scrub === undefined) continue;
    const { damaged, repaired, unrepairedKeys } = scrub;
    scrubbed.push({ node: node.id, damaged, repaired, unrepairedKeys });
  }
  return scrubbed;
}

async function reconnect(target: HealTarget): Promise<void> {
  const { network, processes, targets } = target;
  await network?.remove();
  await Promise.all(
    targets.map(async (node) => {
      const { id } = node;
      const state = processes.state(id);
      if (state === 'paused' || (state === 'running' && processes.stutterOf?.(id) !== undefined))
        await processes.resume(id);
      if (state === 'down') await processes.start(id);
      else await healNode(node, credentialsOf(target));
    }),
  );
  const waitOptions = { timeoutMs: RECONNECT_TIMEOUT_MS, all: true } as const;
  if (await awaitLinks(targets, waitOptions)) {
    // Wait and check again: removing a partition closes the affected connections, and a node may still report them as
    // up.
    await sleep(DISCONNECT_DETECTION_MS);
    if (await awaitLinks(targets, waitOptions)) return;
  }
  const message = `All faults were removed, but not every node reaches every other one after ${RECONNECT_TIMEOUT_MS} ms. See \`fulcrum status\` and node.log in the data folders.`;
  throw retryableRefusal('TIMEOUT', message);
}
