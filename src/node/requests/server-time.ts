/** The time that a request spent on the node, which its receipt reports. */
import type { Micros } from '../../core/register/ballot.js';
import type { Clock } from '../../ports/clock.js';

/** Returns the time since a request began. One that waited for nothing would still see its first, cached reading. */
export function serverMicros(clock: Clock, startedMs: number): Micros {
  if (clock.monotonicMs() === startedMs) clock.refresh?.();
  return Math.max(0, Math.round((clock.monotonicMs() - startedMs) * 1_000));
}
