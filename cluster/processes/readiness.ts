/** Polls /readyz to wait until nodes are ready and connected to their peers. */
import { getJson } from './http-json.js';
import type { NodeChild } from './node-child.js';
import { describeExit, type Exit } from './node-exit.js';
import { logTail } from './node-log.js';
import { waitFor, waitUntil } from './wait.js';

/** How long to wait for a node to start. Generous, because opening a large store after a crash can be slow. */
export const START_TIMEOUT_MS = 60_000;

export interface StartProblem {
  /** The exit status, or undefined if the process is still running but did not become ready. */
  readonly exit: Exit | undefined;
  /** Describes the failure and includes the end of the node's log. */
  readonly message: string;
}

/** The fields of the /readyz response that this module uses. */
export interface Readiness {
  readonly node: string;
  readonly pid: number;
  readonly ready: boolean;
  readonly reason?: string | undefined;
  /** Present until the node has opened its store and its gRPC port. */
  readonly startup?: object | undefined;
  readonly learnt: number;
  readonly peers: readonly { readonly id: string; readonly reachable: boolean }[];
  readonly repair: { readonly mended: number; readonly keysScanned: number };
}

/** Returns the /readyz response from this address, or undefined if the node does not respond in time. */
export async function readinessAt<Said extends Readiness = Readiness>(http: string): Promise<Said | undefined> {
  return (await getJson(http, '/readyz'))?.body as Said | undefined;
}

/** Returns a string that changes as a node starts, scans or recovers keys, so that callers can extend their timeout. */
export function progressOf(readiness: Readiness | undefined): string {
  if (readiness?.startup !== undefined) return JSON.stringify(readiness.startup);
  return readiness === undefined ? '' : `${readiness.repair.keysScanned} scanned, ${readiness.repair.mended} repaired`;
}

/** The node state to wait for. `listening` means that the node serves gRPC but may not reach a majority. */
export type StartupStage = 'ready' | 'listening';

export function hasReached(readiness: Readiness, stage: StartupStage): boolean {
  return readiness.ready || (stage === 'listening' && readiness.startup === undefined);
}

/**
 * Waits until the node reaches the `until` state. Returns undefined on success, or the problem if the node exits or
 * makes no progress for `timeoutMs`.
 */
export async function awaitReady(
  child: NodeChild,
  timeoutMs = START_TIMEOUT_MS,
  until: StartupStage = 'ready',
  onNotReady?: (reason: string | undefined) => void,
): Promise<StartProblem | undefined> {
  let reason = 'the node did not answer over HTTP';
  let progress = '';
  const ready = await waitFor(
    async () => {
      if (child.exit !== undefined) return 'ended';
      const readiness = await readinessAt(child.node.http);
      // Check the pid, because another process may hold the port.
      if (readiness?.pid !== child.pid) return undefined;
      if (hasReached(readiness, until)) return 'ready';
      reason = String(readiness.reason);
      onNotReady?.(readiness.reason);
      progress = progressOf(readiness);
      return undefined;
    },
    timeoutMs,
    () => progress,
  );
  if (ready === 'ready') return undefined;
  const what = child.exit === undefined ? `was not ready within ${timeoutMs} ms: ${reason}` : describeExit(child.exit);
  return { exit: child.exit, message: withLogTail(`Node ${child.node.id} ${what}.`, child.folder) };
}

/** Appends the end of the node log in `folder` to a message. */
export function withLogTail(sentence: string, folder: string): string {
  const tail = logTail(folder);
  return tail.length === 0
    ? sentence
    : [sentence, 'The end of its log:', ...tail.map((line) => `  ${line}`)].join('\n');
}

/** How long to wait for nodes to connect to each other. Longer than their maximum reconnect backoff. */
const LINKS_TIMEOUT_MS = 10_000;

/** A node's ID and HTTP address. */
interface LinkedNode {
  readonly id: string;
  readonly http: string;
}

interface AwaitLinksOptions {
  /** How long to wait for the nodes to connect to each other. Default: 10,000 ms. */
  readonly timeoutMs?: number;
  /** If true, every node must respond and be connected. By default, unresponsive nodes are ignored. */
  readonly all?: boolean;
}

/**
 * Waits until all responding nodes are connected to each other, so that requests at level ALL can succeed. Returns
 * false on timeout. Readiness is not enough: a started node waits only for its own links.
 */
export async function awaitLinks(
  nodes: readonly LinkedNode[],
  { timeoutMs = LINKS_TIMEOUT_MS, all = false }: AwaitLinksOptions = {},
): Promise<boolean> {
  return waitUntil(async () => {
    const answers = await Promise.all(nodes.map(reachablePeers));
    if (all && answers.includes(undefined)) return false;
    const alive = nodes.filter((_, index) => answers[index] !== undefined).map((node) => node.id);
    return answers.every((reached, index) => {
      const others = alive.filter((id) => id !== nodes[index]!.id);
      return reached === undefined || others.every((id) => reached.has(id));
    });
  }, timeoutMs);
}

/** Returns the peers that this node can reach, or undefined if the node does not respond. */
async function reachablePeers(node: LinkedNode): Promise<ReadonlySet<string> | undefined> {
  const readiness = await readinessAt(node.http);
  // Another program may have taken the port of a node that is down.
  if (readiness?.node !== node.id || readiness.startup !== undefined) return undefined;
  return new Set(readiness.peers.filter((peer) => peer.reachable).map((peer) => peer.id));
}
