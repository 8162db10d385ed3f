/** Network partitions. Data is dropped while connections stay open, as with packet loss. */
import { isSameLink, type DirectedLink } from '../network.js';
import type { LinkProbeResult } from './connectivity-probe.js';
import { faultOnLinks } from './link-faults.js';
import { credentialsOf, newLabel, type ChaosTarget, type Fault } from './fault.js';
import { parsePartition } from './partition-expression.js';

/** A cut is confirmed if the link is silent for this long while the nodes respond to direct probes. */
const SILENCE_MS = 400;

/** Returns a partition fault, such as `n1 | n2 n3`. Throws INVALID_ARGUMENT if the expression is malformed. */
export function partition(target: ChaosTarget, expression: string, label = newLabel('partition')): Fault {
  const cuts = cutsOf(target, expression);
  return faultOnLinks(target, cuts, {
    description: `partition ${expression}`,
    label,
    toxic: { type: 'timeout', attributes: { timeout: 0 } },
    look: { timeoutMs: SILENCE_MS },
    missing: (probeResult, cut) => problemOf(target, cuts, cut, probeResult),
  });
}

/** Returns the directed links that the expression cuts. Throws INVALID_ARGUMENT if it is malformed. */
export function cutsOf({ network }: ChaosTarget, expression: string): DirectedLink[] {
  return parsePartition(expression, network.parties);
}

async function problemOf(
  target: ChaosTarget,
  cuts: readonly DirectedLink[],
  cut: DirectedLink,
  probeResult: LinkProbeResult,
): Promise<string | undefined> {
  const { from, to } = cut;
  if (probeResult.asked?.roundTripMs !== undefined) return `${to} still responds to ${from}`;
  if (probeResult.answered?.firstFrameMs !== undefined) return `${to} still receives data from ${from}`;
  const isBothWays = cuts.some((other) => isSameLink(other, { from: to, to: from }));
  return isBothWays ? undefined : oneWayProblem(target, cut, probeResult);
}

/**
 * Checks that the reverse direction of a one-way cut is open, unless another fault affects it. Skipped for TLS and
 * Cassandra, because those servers send nothing until they receive data.
 */
async function oneWayProblem(
  target: ChaosTarget,
  { from, to }: DirectedLink,
  probeResult: LinkProbeResult,
): Promise<string | undefined> {
  if (credentialsOf(target).tls !== undefined || target.look !== undefined) return undefined;
  if (probeResult.asked === undefined || probeResult.asked.firstFrameMs !== undefined) return undefined;
  const toxics = await target.network.toxics();
  const isAffected = toxics.some((toxic) => target.network.affects(toxic, { from: to, to: from }));
  return isAffected ? undefined : `the reverse direction, ${to} > ${from}, is also blocked`;
}
