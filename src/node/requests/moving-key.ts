/** Requests that fail while their key changes hands (PROTOCOL.md rule 18): they begin anew with its next voters. */
import type { ErrorDetails } from '../../core/errors.js';
import { majority, requiredReplicas } from '../../core/level.js';
import { hasSeat, SEATS_KEY } from '../../core/ring.js';
import type { Pending } from './pending.js';
import { reachesMajority, type Ticking, type Tools } from './tools.js';

/** Of the time that a request has; with the rest it is carried out, or its caller is told what is known. */
const WAITING_SHARE = 0.75;

/**
 * Whether it lacks a replica only because a seat is given up, and enough members are there to fill that again: by its next
 * node, or by the last one where another voter has died (rule 18f). A caller that is refused would use its attempts up before.
 */
export function awaitsSeat(tools: Tools, { key, homes, level }: Pending, { retryable }: ErrorDetails): boolean {
  const { ring, links, self } = tools;
  if (!retryable || !ring.isMoving || !ring.isAt(key, homes)) return false;
  const needed = Math.max(majority(homes.length), requiredReplicas(level, homes.length));
  const arc = ring.arcOf(key);
  const there = ring.nodes.filter((node) => hasSeat(arc, node) && (node === self.node || links.reachable(node)));
  const voting = there.filter((node) => homes.includes(node));
  return voting.length < needed && there.length >= needed && reachesMajority(tools, ring.homeReplicas(SEATS_KEY));
}

/** Calls back once its key has other voters, or it can wait no longer. */
export function whenMoved({ ring, calls }: Tools, { key, homes, startedMs, request }: Pending, done: () => void): void {
  const waiting: Ticking = {
    tick: (nowMs) => {
      if (ring.isAt(key, homes) && nowMs < startedMs + request.timeoutMs * WAITING_SHARE) return;
      calls.ends(waiting);
      done();
    },
  };
  calls.begins(waiting);
}

/** The same operation with the time that is left, for those to whom its key has moved; undefined: it ends with this error. */
export function askedAnew(
  { ring, clock }: Tools,
  { request, homes, deadlineMs }: Pending,
  { retryable }: ErrorDetails,
): Pending['request'] | undefined {
  const timeoutMs = deadlineMs - clock.monotonicMs();
  return retryable && timeoutMs > 0 && !ring.isAt(request.key, homes) ? { ...request, timeoutMs } : undefined;
}
