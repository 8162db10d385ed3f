import { withoutValidation } from '../../core/requests/request.js';
import { withoutReservation } from '../../core/requests/reservation.js';
import { CallAttempt, type AttemptChannel, type Call } from '../call.js';
import type { ClusterClock } from '../cluster-clock.js';
import { timeForNode } from './attempt-timeout.js';

/** Builds a call's next attempt for the node's release, and registers it with the node's breaker and load score. */
export function beginAttempt(
  call: Call,
  channel: AttemptChannel,
  waitLimitMs: number,
  now: number,
  clock: ClusterClock,
): CallAttempt {
  const timeoutMs = timeForNode(Math.min(waitLimitMs, call.deadlineMs - now));
  const attempt = new CallAttempt(call, channel, call.request(timeoutMs, now, clock), waitLimitMs, call.last);
  if (!channel.keepsReservations) attempt.request = withoutReservation(attempt.request);
  if (!channel.validatesByReading) attempt.request = withoutValidation(attempt.request);
  if (call.hasCountedError && channel.countsRetries) attempt.request = { ...attempt.request, isRetry: true };
  call.hasCountedError = false;
  const permit = channel.breaker.tryAcquire(now);
  if (!permit.granted) throw new Error(`node ${channel.name} was chosen although its breaker is open`);
  attempt.lease = permit;
  channel.load.started();
  call.last = attempt;
  call.phase = 'asked';
  return attempt;
}
