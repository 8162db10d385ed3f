/** Node health checks for routing, and descriptions of unhealthy nodes for error messages. */
import { withoutFinalPeriod, type FulcrumError } from '../../core/errors.js';
import type { AttemptChannel, Call } from '../call.js';
import type { OpenBreakers } from '../failures.js';
import type { NodeChannel } from './node-channel.js';

/** Returns whether the node's connection and circuit breaker would accept an attempt now. */
export function isUsable(channel: AttemptChannel, nowMs: number): boolean {
  return channel.ready && channel.breaker.isAvailable(nowMs);
}

/** Returns whether the node is usable, is responsive, and has not recently lost its quorum. */
export function isHealthy(pipe: NodeChannel, nowMs: number): boolean {
  return !pipe.isSilent && nowMs >= pipe.cutOffUntilMs && isUsable(pipe, nowMs);
}

export function isPrompt(pipe: NodeChannel, nowMs: number): boolean {
  return !pipe.isSlow && isHealthy(pipe, nowMs);
}

/**
 * Returns whether an unsent call should wait for open breakers instead of failing with `refusal`. A burst can open the
 * breakers of healthy nodes, so the call waits if the nodes are connected, and it was queued or they have restarted or
 * are still completing calls.
 */
export function waitsForBreakers(
  call: Call,
  refusal: FulcrumError,
  members: readonly { readonly id: string; readonly pipe: NodeChannel | undefined }[],
): boolean {
  const missing = members.filter(({ id }) => refusal.missing?.includes(id) === true);
  if (missing.some(({ pipe }) => pipe?.open !== true)) return false;
  return call.wasQueued || missing.some(({ pipe }) => pipe?.hasRecovered === true);
}

export function openBreakersOf(
  pipes: readonly NodeChannel[],
  required: number,
  received: number,
  nowMs: number,
): OpenBreakers {
  const waitsMs = pipes.map((pipe) => retryAfterMs(pipe, nowMs));
  return { broken: pipes.map(({ name }) => name), required, received, retryAfterMs: Math.min(...waitsMs) };
}

/** Returns the time until the node's breaker allows a call. `tryAcquire` has no side effect if it refuses. */
export function retryAfterMs({ breaker }: NodeChannel, nowMs: number): number {
  if (breaker.isAvailable(nowMs)) return 0;
  const refused = breaker.tryAcquire(nowMs);
  return refused.granted ? 0 : refused.retryAfterMs;
}

export function describeProblems(
  pipes: readonly NodeChannel[],
  quote = ({ message }: Error): string => withoutFinalPeriod(message),
): string {
  return pipes.map((pipe) => `${labelOf(pipe)}: ${pipe.problem ? quote(pipe.problem) : stateOf(pipe)}`).join('; ');
}

function labelOf({ name, address }: NodeChannel): string {
  return name === address ? address : `${name} (${address})`;
}

function stateOf(pipe: NodeChannel): string {
  if (pipe.isSilent) return 'the node is not responding';
  return pipe.open ? 'the send queue for the node is full' : 'the node is not connected yet';
}
