import type { Micros } from '../core/register/ballot.js';

/** Time and scheduling. Core, node and client code use only this interface, so that the simulator can control time. */
export interface Clock {
  /** Wall-clock time, which may be wrong and may jump. */
  physicalMicros(): Micros;
  /** Monotonic time in fractional milliseconds, with an arbitrary origin. */
  monotonicMs(): number;
  /** The total time for which the event loop has not been idle. A clock without this stands for an idle process. */
  activeMs?(): number;
  /** Discards a cached reading, if the clock keeps one. Needed to time synchronous work. */
  refresh?(): void;
  setTimer(delayMs: number, run: () => void): Timer;
  /** Runs the callback after pending I/O, like setImmediate. Used to flush batches. */
  defer(run: () => void): void;
}

/** Runs the callback once the frames queued so far have left. HTTP/2 sends them one iteration after their flush. */
export function afterSending(clock: Pick<Clock, 'defer'>, run: () => void): void {
  clock.defer(() => clock.defer(run));
}

export interface Timer {
  cancel(): void;
}
