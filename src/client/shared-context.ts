/** Keeps timers and connections, which all callers of a client share, out of the async context of their first user. */
import type { AsyncContext } from '../ports/async-contexts.js';
import type { ChangeTransport } from '../ports/changes.js';
import type { Clock } from '../ports/clock.js';

export function bindClockToContext(context: AsyncContext, clock: Clock): Clock {
  return {
    physicalMicros: () => clock.physicalMicros(),
    monotonicMs: () => clock.monotonicMs(),
    refresh: () => clock.refresh?.(),
    setTimer: (delayMs, run) => context.run(() => clock.setTimer(delayMs, run)),
    defer: (run) => context.run(() => clock.defer(run)),
  };
}

export function bindTransportToContext(context: AsyncContext, changes: ChangeTransport): ChangeTransport {
  return { follow: (...args) => context.run(() => changes.follow(...args)) };
}
