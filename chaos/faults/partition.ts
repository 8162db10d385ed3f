/** Nothing gets through in the stated directions; connections stay open, as they do when packets are lost. */
import { CLIENTS, isSamePair, type Pair } from '../network.js';
import type { DirectionSight } from './path-probe.js';
import { pairsFault } from './link-faults.js';
import { credentialsOf, newLabel, type ChaosTarget, type Fault } from './fault.js';
import { parsePartition } from './partition-expression.js';

/** How long nothing must come through, while the nodes answer when they are asked directly. */
const SILENCE_MS = 400;

/** Throws INVALID_ARGUMENT for an expression that is none; see partition-expression.ts. */
export function partition(target: ChaosTarget, expression: string, label = newLabel('partition')): Fault {
  const cuts = cutsOf(target, expression);
  return pairsFault(target, cuts, {
    description: `partition ${expression}`,
    label,
    toxic: { type: 'timeout', attributes: { timeout: 0 } },
    look: { timeoutMs: SILENCE_MS },
    missing: (sight, cut) => problemOf(target, cuts, cut, sight),
  });
}

/** Throws INVALID_ARGUMENT. */
export function cutsOf({ network }: ChaosTarget, expression: string): Pair[] {
  return parsePartition(expression, { nodes: network.nodes, clients: CLIENTS });
}

async function problemOf(
  target: ChaosTarget,
  cuts: readonly Pair[],
  cut: Pair,
  sight: DirectionSight,
): Promise<string | undefined> {
  const { from, to } = cut;
  if (sight.asked?.roundTripMs !== undefined) return `${to} answers ${from}`;
  if (sight.answered?.firstFrameMs !== undefined) return `${to} hears ${from}`;
  const isBothWays = cuts.some((other) => isSamePair(other, { from: to, to: from }));
  return isBothWays ? undefined : oneWayProblem(target, cut, sight);
}

/**
 * The other direction must be open, unless another fault closes it. With TLS, and in another store, a server says nothing
 * before it has heard something, so that nothing can be seen of it: the proxy's word has to do.
 */
async function oneWayProblem(
  target: ChaosTarget,
  { from, to }: Pair,
  sight: DirectionSight,
): Promise<string | undefined> {
  if (credentialsOf(target).tls !== undefined || target.look !== undefined) return undefined;
  if (sight.asked === undefined || sight.asked.firstFrameMs !== undefined) return undefined;
  const hurt = await target.network.toxics();
  const isHurt = hurt.some((toxic) => isSamePair(toxic, { from: to, to: from }));
  return isHurt ? undefined : `${from} does not hear ${to} either`;
}
