/** An operator's change of the members, from asking for it until the keys have moved. */
import { causeOnly } from '../core/nested-failure.js';
import { FulcrumError, type ErrorCode } from '../core/errors.js';
import type { LayoutChange } from '../core/members/layout.js';
import type { MemberReport } from '../ports/admin.js';
import type { Clock } from '../ports/clock.js';
import { latestReport, type Members, type NodeStatus } from './members.js';

/** How long a change is asked for again: a node that was killed is back by then, and a cluster without a majority is told. */
const ASKING_MS = 30_000;
/** What a node that dies, a majority that is missing for a moment, or another change at the same time come to. */
const PASSING: readonly ErrorCode[] = ['UNAVAILABLE', 'TIMEOUT', 'OUTCOME_UNKNOWN'];

/** How often the cluster is asked: at first, and once it takes its time. */
const LOOK_MS = 200;
const LOOK_MS_MAX = 1_000;

/** What the nodes tell of the members together, and the latest that one of them knows. */
export interface SeenMembers {
  readonly members: Members;
  readonly latest: MemberReport;
}

export interface ChangingCluster {
  readonly clock: Clock;
  /** Nobody is to wait any more. */
  readonly isClosed: () => boolean;
  readonly status: () => Promise<readonly NodeStatus[]>;
  /** Asks one of these nodes to take the change on. */
  readonly ask: (nodes: readonly NodeStatus[]) => Promise<void>;
  readonly look: () => Promise<SeenMembers>;
}

/** Resolves once the keys have moved; `Admin.changeMembers` says how it rejects. */
export async function changedMembers(
  cluster: ChangingCluster,
  change: LayoutChange,
  timeoutMs: number,
  onProgress?: (done: number) => void,
): Promise<Members> {
  const { clock } = cluster;
  const beganMs = clock.monotonicMs();
  const before = await takenOn(cluster, beganMs + Math.min(timeoutMs, ASKING_MS));
  for (let [most, looks] = [0, 0]; ; looks += 1) {
    // Nodes may be away for a moment.
    let failure: unknown;
    const seen = await cluster.look().catch((error: unknown) => void (failure = error));
    if (seen?.members.wanted === null) {
      if (isMade(change, seen.latest)) return seen.members;
      // Otherwise those who answer have not heard of it yet.
      if (seen.latest.epoch > before.epoch) throw takenBack(seen.latest);
    } else if (seen !== undefined) {
      most = Math.max(most, seen.members.left);
      onProgress?.(1 - seen.members.left / most);
    }
    if (clock.monotonicMs() > beganMs + timeoutMs)
      throw seen === undefined ? progressUnknown(timeoutMs, failure) : stillMoving(timeoutMs);
    await pause(cluster, looks);
  }
}

/** Asks until a node has taken the change on, which is safe since a change made twice is made once. Tells what held before. */
async function takenOn(cluster: ChangingCluster, endMs: number): Promise<MemberReport> {
  const { clock, status, ask } = cluster;
  // Where nobody answers from the start, the addresses are wrong or the cluster does not run: that is said at once.
  let nodes = await status();
  let failure: FulcrumError | undefined;
  for (let asks = 0; ; asks += 1) {
    try {
      if (asks > 0) nodes = await status();
      await ask(nodes);
      return latestReport(nodes)!.members;
    } catch (error) {
      if (!(error instanceof FulcrumError)) throw error;
      // No later refusal undoes what may have been taken on.
      if (!PASSING.includes(error.code)) throw failure?.definite === false ? refusedSince(error) : error;
      if (failure?.definite !== false || !error.definite) failure = error;
      if (clock.monotonicMs() >= endMs) throw failure;
    }
    await pause(cluster, asks);
  }
}

/** `times`: how many there were before; each is a little longer. */
async function pause({ clock, isClosed }: ChangingCluster, times: number): Promise<void> {
  await new Promise<void>((resolve) => clock.setTimer(Math.min(LOOK_MS * 1.1 ** times, LOOK_MS_MAX), resolve));
  if (!isClosed()) return;
  const message = 'The admin was closed; a change that was taken on goes on. Ask for the same again to follow it.';
  throw new FulcrumError({ code: 'ABORTED', message, definite: false, retryable: true });
}

function isMade(change: LayoutChange, { nodes, replicas }: MemberReport): boolean {
  if (change.kind === 'replicas') return replicas === change.replicas;
  return nodes.includes(change.node) === (change.kind === 'add');
}

function takenBack({ nodes, replicas }: MemberReport): FulcrumError {
  const now = `the nodes are ${nodes.join(', ')}, and ${replicas} keep each key`;
  const message = `Somebody has taken this change back meanwhile: ${now}. Ask for it again if it is still wanted.`;
  return new FulcrumError({ code: 'CONDITION_FAILED', message, definite: true, retryable: false });
}

function refusedSince(refusal: FulcrumError): FulcrumError {
  const message =
    `This change may have been taken on: a node did not confirm it. Asked for again, it was refused: ${causeOnly(refusal.message)}. ` +
    'The members of the cluster tell what holds.';
  return new FulcrumError({ code: 'OUTCOME_UNKNOWN', message, definite: false, retryable: false }, { cause: refusal });
}

function stillMoving(timeoutMs: number): FulcrumError {
  const message = `The keys are still moving after ${timeoutMs} ms, and go on moving. Ask for the same again to follow them.`;
  return new FulcrumError({ code: 'TIMEOUT', message, definite: false, retryable: true });
}

function progressUnknown(timeoutMs: number, cause: unknown): FulcrumError {
  const reason = causeOnly(cause instanceof Error ? cause.message : String(cause));
  const message = `The change was accepted, but its progress after ${timeoutMs} ms is unknown: ${reason}. Check the nodes, then repeat the request to follow it.`;
  return new FulcrumError({ code: 'TIMEOUT', message, definite: false, retryable: true }, { cause });
}
