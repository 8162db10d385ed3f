/** Requests a membership change (join, decommission, replication factor or zones) and waits for the rebalance. */
import { FulcrumError, quoteCause, quoteThrown, type ErrorCode } from '../../core/errors.js';
import type { LayoutChange } from '../../core/members/rebalance-plan.js';
import type { MemberReport } from '../../ports/admin.js';
import type { Clock } from '../../ports/clock.js';
import { latestReport, type Members, type NodeStatus } from './members.js';
import { describeWait } from './member-change-wait.js';
import { sameZones } from '../../core/placement/zones.js';

/** How long the request is retried: enough for a node to restart, without hanging on a cluster that has no majority. */
const SUBMIT_TIMEOUT_MS = 30_000;
/** Transient errors, caused by a node crash, a brief loss of quorum, or a concurrent membership change. */
const TRANSIENT_CODES: readonly ErrorCode[] = ['UNAVAILABLE', 'TIMEOUT', 'OUTCOME_UNKNOWN'];

/** The initial polling interval, which grows to the maximum below. */
const POLL_MIN_MS = 200;
const POLL_MAX_MS = 1_000;

/** The combined member status from all nodes, and the newest membership configuration among them. */
export interface MembershipStatus {
  readonly members: Members;
  readonly latest: MemberReport;
}

export interface MemberChangeDeps {
  readonly clock: Clock;
  /** Returns true once the admin client is closed, which ends the wait. */
  readonly isClosed: () => boolean;
  readonly status: () => Promise<readonly NodeStatus[]>;
  /** Submits the change to one of these nodes. */
  readonly ask: (nodes: readonly NodeStatus[]) => Promise<void>;
  readonly fetchMembers: () => Promise<MembershipStatus>;
  /** Receives the reason for each further attempt or poll. */
  readonly onWaiting?: ((reason: string) => void) | undefined;
}

/** Submits the change and resolves when rebalancing has finished. See `Admin.changeMembers` for the errors. */
export async function runMemberChange(
  cluster: MemberChangeDeps,
  change: LayoutChange,
  timeoutMs: number,
  onProgress?: (done: number) => void,
): Promise<Members> {
  const { clock } = cluster;
  const beganMs = clock.monotonicMs();
  const before = await submitChange(cluster, beganMs + Math.min(timeoutMs, SUBMIT_TIMEOUT_MS));
  for (let [max, looks] = [0, 0]; ; looks += 1) {
    // Tolerate failed polls, because nodes may be briefly unreachable.
    let failure: unknown;
    const seen = await cluster.fetchMembers().catch((error: unknown) => void (failure = error));
    if (seen?.members.wanted === null) {
      if (isChangeApplied(change, seen.latest)) return seen.members;
      // The membership lacks the requested change. If its epoch has advanced, another request reverted the change;
      // otherwise the change has not propagated yet.
      if (seen.latest.epoch > before.epoch) throw changeRevertedError(seen.latest);
    } else if (seen !== undefined) {
      max = Math.max(max, seen.members.left);
      onProgress?.(1 - seen.members.left / max);
      cluster.onWaiting?.(describeWait(seen.members.nodes, seen.latest, seen.members.wanted));
    } else cluster.onWaiting?.('Waiting for any node to report its status.');
    if (clock.monotonicMs() > beganMs + timeoutMs)
      throw seen === undefined ? progressUnknownError(timeoutMs, failure) : rebalanceTimeoutError(timeoutMs);
    await pause(cluster, looks);
  }
}

/** Retries the change, which is idempotent, until a node accepts it. Returns the previous membership configuration. */
async function submitChange(cluster: MemberChangeDeps, endMs: number): Promise<MemberReport> {
  const { clock, status, ask } = cluster;
  // Fail immediately if no node responds at the start: the addresses are wrong or the cluster is not running.
  let nodes = await status();
  let failure: FulcrumError | undefined;
  for (let asks = 0; ; asks += 1) {
    try {
      if (asks > 0) nodes = await status();
      await ask(nodes);
      return latestReport(nodes)!.members;
    } catch (error) {
      if (!(error instanceof FulcrumError)) throw error;
      // If an earlier attempt may have been accepted, a later refusal leaves the outcome unknown.
      if (!TRANSIENT_CODES.includes(error.code)) throw failure?.definite === false ? retryRefusedError(error) : error;
      if (failure?.definite !== false || !error.definite) failure = error;
      if (clock.monotonicMs() >= endMs) throw failure;
      cluster.onWaiting?.(`Waiting for a node to accept the change: ${quoteCause(error)}.`);
    }
    await pause(cluster, asks);
  }
}

/** Sleeps between polls, longer as `times` grows. Throws ABORTED if the admin client was closed. */
async function pause({ clock, isClosed }: MemberChangeDeps, times: number): Promise<void> {
  await new Promise<void>((resolve) => clock.setTimer(Math.min(POLL_MIN_MS * 1.1 ** times, POLL_MAX_MS), resolve));
  if (!isClosed()) return;
  const message =
    'The admin client was closed. If the change was accepted, it continues. Repeat the request to follow it.';
  throw new FulcrumError({ code: 'ABORTED', message, definite: false, retryable: true });
}

function isChangeApplied(change: LayoutChange, { nodes, replicas, zones }: MemberReport): boolean {
  if (change.kind === 'zones') return sameZones(nodes, zones, { ...zones, ...change.zones });
  if (change.kind === 'replicas') return replicas === change.replicas;
  return nodes.includes(change.node) === (change.kind === 'add');
}

function changeRevertedError({ nodes, replicas }: MemberReport): FulcrumError {
  const now = `the nodes are ${nodes.join(', ')}, and the replication factor is ${replicas}`;
  const message = `Another request reverted this membership change: ${now}. Repeat the request if you still want the change.`;
  return new FulcrumError({ code: 'CONDITION_FAILED', message, definite: true, retryable: false });
}

function retryRefusedError(refusal: FulcrumError): FulcrumError {
  const message =
    `The membership change may have been accepted: a node did not confirm it, and the retry was refused: ${quoteCause(refusal)}. ` +
    'Check the result with "fulcrum members".';
  return new FulcrumError({ code: 'OUTCOME_UNKNOWN', message, definite: false, retryable: false }, { cause: refusal });
}

function rebalanceTimeoutError(timeoutMs: number): FulcrumError {
  const message = `Rebalancing has not finished after ${timeoutMs} ms and continues in the background. Repeat the request to follow it.`;
  return new FulcrumError({ code: 'TIMEOUT', message, definite: false, retryable: true });
}

function progressUnknownError(timeoutMs: number, cause: unknown): FulcrumError {
  const message = `The change was accepted, but its progress after ${timeoutMs} ms is unknown: ${quoteThrown(cause)}. Check the nodes, then repeat the request to follow it.`;
  return new FulcrumError({ code: 'TIMEOUT', message, definite: false, retryable: true }, { cause });
}
