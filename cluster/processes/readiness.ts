/** Asks nodes over HTTP, at /readyz, whether they are ready and whom they reach. */
import { getJson } from './http-json.js';
import type { NodeChild } from './node-child.js';
import { describeExit, type Exit } from './node-exit.js';
import { logTail } from './node-log.js';
import { waitFor, waitUntil } from './wait.js';

/** Opening a large store after a crash takes a while on a slow disk. */
export const START_TIMEOUT_MS = 60_000;

export interface StartProblem {
  /** undefined where the process still runs but did not become ready. */
  readonly exit: Exit | undefined;
  /** What happened, with the end of the node's log. */
  readonly message: string;
}

/** What is read here of what a node says at /readyz. */
interface Readiness {
  readonly node: string;
  readonly pid: number;
  readonly ready: boolean;
  readonly reason?: string | undefined;
  readonly learnt: number;
  readonly peers: readonly { readonly id: string; readonly reachable: boolean }[];
  readonly repair: { readonly mended: number; readonly keysScanned: number };
}

/** What /readyz answers there; undefined: nothing in time. */
export async function readinessAt<Said extends Readiness = Readiness>(http: string): Promise<Said | undefined> {
  return (await getJson(http, '/readyz'))?.body as Said | undefined;
}

/** Changes while a node reads its store or learns from the others, which takes as long as there are keys. */
export function progressOf(said: Readiness | undefined): string {
  return said === undefined ? '' : `${said.repair.keysScanned} scanned, ${said.repair.mended} mended`;
}

/** `listening`: it answers over HTTP, but may not reach a majority. */
export type Awaited = 'ready' | 'listening';

/** Waits until the node answers /readyz with 200; otherwise says why it did not. `timeoutMs`: without any progress. */
export async function awaitReady(
  child: NodeChild,
  timeoutMs = START_TIMEOUT_MS,
  until: Awaited = 'ready',
): Promise<StartProblem | undefined> {
  let reason = 'it did not answer over HTTP';
  let progress = '';
  const ready = await waitFor(
    async () => {
      if (child.exit !== undefined) return 'ended';
      const said = await readinessAt(child.node.http);
      // Another program may hold the port: only the answer of this very process counts.
      if (said?.pid !== child.pid) return undefined;
      if (said.ready || until === 'listening') return 'ready';
      reason = String(said.reason);
      progress = progressOf(said);
      return undefined;
    },
    timeoutMs,
    () => progress,
  );
  if (ready === 'ready') return undefined;
  const what = child.exit === undefined ? `was not ready within ${timeoutMs} ms: ${reason}` : describeExit(child.exit);
  return { exit: child.exit, message: withTail(`Node ${child.node.id} ${what}.`, child.folder) };
}

/** The sentence, followed by the end of the log of the node that keeps its data in this folder. */
export function withTail(sentence: string, folder: string): string {
  const tail = logTail(folder);
  return tail.length === 0
    ? sentence
    : [sentence, 'The end of its log:', ...tail.map((line) => `  ${line}`)].join('\n');
}

/** Longer than the longest pause between two attempts of a node to reach another one. */
const LINKS_TIMEOUT_MS = 10_000;

/** A node, and where it answers over HTTP. */
interface LinkedNode {
  readonly id: string;
  readonly http: string;
}

interface AwaitLinksOptions {
  /** 10000 by default. */
  readonly timeoutMs?: number;
  /** Wait for nodes that do not answer, too. */
  readonly all?: boolean;
}

/**
 * A node is ready once it reaches a majority, but the others may not reach it yet. Waits until all that answer
 * reach each other, so that a request at ALL succeeds from then on; false where some stay apart.
 */
export async function awaitLinks(
  nodes: readonly LinkedNode[],
  { timeoutMs = LINKS_TIMEOUT_MS, all = false }: AwaitLinksOptions = {},
): Promise<boolean> {
  return waitUntil(async () => {
    const answers = await Promise.all(nodes.map(reachedBy));
    if (all && answers.includes(undefined)) return false;
    const alive = nodes.filter((_, index) => answers[index] !== undefined).map((node) => node.id);
    return answers.every((reached, index) => {
      const others = alive.filter((id) => id !== nodes[index]!.id);
      return reached === undefined || others.every((id) => reached.has(id));
    });
  }, timeoutMs);
}

/** The peers that this node reaches; undefined where it does not answer. */
async function reachedBy(node: LinkedNode): Promise<ReadonlySet<string> | undefined> {
  const said = await readinessAt(node.http);
  // Another program may have taken the port of a node that is down.
  if (said?.node !== node.id) return undefined;
  return new Set(said.peers.filter((peer) => peer.reachable).map((peer) => peer.id));
}
