/** Sends a policy change to every side of a partition. A node passes a change on only to the peers that it reaches. */
import { FulcrumError } from '../../core/errors.js';
import type { Policy } from '../../core/policy.js';
import type { AdminCalls, NodeReport, PolicyStep } from '../../ports/admin.js';
import type { Clock } from '../../ports/clock.js';
import type { NodeStatus } from './members.js';

/**
 * The timeout for sending the new policy to another side of a network partition. It is short because those nodes only
 * announce the policy and need not repair any keys.
 */
const PARTITION_SIDE_TIMEOUT_MS = 15_000;

interface PolicyChangeDeps {
  readonly clock: Clock;
  status(): Promise<readonly NodeStatus[]>;
  callsTo(address: string): AdminCalls;
}

interface Responder extends NodeStatus {
  readonly report: NodeReport;
}

/** Returns the last step of the change. Its `waitingFor` names the nodes that are not known to have the policy. */
export async function runPolicyChange(
  cluster: PolicyChangeDeps,
  policy: Policy,
  timeoutMs: number,
  onStep: ((step: PolicyStep) => void) | undefined,
): Promise<PolicyStep> {
  let nodes = await cluster.status();
  const endMs = cluster.clock.monotonicMs() + timeoutMs;
  const first = respondersOf(nodes)[0]!;
  const last = await cluster.callsTo(first.address).changePolicy(policy, timeoutMs, onStep);
  if (last.phase !== 'done') throw policyRefusedError(last);

  const asked = new Set([first.id]);
  const confirmed = new Set([first.id]);
  // A later epoch with another policy belongs to a concurrent change, which must not be overwritten.
  const isBehind = ({ id, report }: Responder): boolean =>
    !asked.has(id) && report.policy !== policy && report.policyEpoch <= first.report.policyEpoch;
  for (;;) {
    // The policy has changed by now, so a failure only leaves nodes unconfirmed.
    nodes = await cluster.status().catch(() => nodes.map((node) => ({ ...node, report: undefined })));
    const next = respondersOf(nodes).find(isBehind);
    const leftMs = Math.min(PARTITION_SIDE_TIMEOUT_MS, Math.floor(endMs - cluster.clock.monotonicMs()));
    if (next === undefined || leftMs <= 0) return { ...last, waitingFor: unconfirmedNodeIds(nodes, policy, confirmed) };
    asked.add(next.id);
    const step = await cluster
      .callsTo(next.address)
      .changePolicy(policy, leftMs)
      .catch(() => undefined);
    if (step?.phase === 'done') confirmed.add(next.id);
  }
}

/**
 * Returns the nodes that responded, in the order in which to ask them. Only voters accept a change. The highest epoch
 * comes first, because that node's policy would replace the others when the partition heals.
 */
function respondersOf(nodes: readonly NodeStatus[]): Responder[] {
  const votes = ({ members }: NodeReport): number => Number(members.phase === 'voting');
  return nodes
    .filter((node): node is Responder => node.report !== undefined)
    .sort(
      ({ report: a }, { report: b }) =>
        votes(b) - votes(a) || b.policyEpoch - a.policyEpoch || Number(b.ready) - Number(a.ready),
    );
}

/**
 * Returns the nodes that are not known to have the new policy. An unreachable node is assumed to have the policy if one
 * of its connected peers does.
 */
function unconfirmedNodeIds(nodes: readonly NodeStatus[], policy: Policy, confirmed: ReadonlySet<string>): string[] {
  const hasPolicy = ({ id, report }: NodeStatus): boolean =>
    report === undefined
      ? confirmed.has(id) || nodes.some((peer) => peer.report?.policy === policy && peer.report.reachable.includes(id))
      : report.policy === policy;
  return nodes.filter((node) => !hasPolicy(node)).map(({ id }) => id);
}

function policyRefusedError({ policy, reason, waitingFor }: PolicyStep): FulcrumError {
  const message = `The policy stays ${policy}: ${reason}.`;
  const details = { code: 'UNAVAILABLE', message, definite: true, retryable: true } as const;
  return new FulcrumError(waitingFor.length === 0 ? details : { ...details, missing: waitingFor });
}
