/**
 * Timers that keep running when an application's tests install fake timers. The client talks to real servers, and a
 * callback lost to a fake timer would leave it waiting permanently.
 */
import timers from 'node:timers';
import { scheduler } from 'node:timers/promises';
import { promisify } from 'node:util';
import type { Timer } from '../../ports/clock.js';

// Capture the real timer functions at load time, because the fake timers of node:test and Sinon replace both the
// globals and the exports of node:timers.
const { setTimeout, clearTimeout, setImmediate } = timers;

/** Detects fake timers: Node's own timer functions define `promisify.custom` as a getter, and fakes do not. */
const areCapturedTimersReal = [setTimeout, setImmediate].every(
  (timer) => 'get' in (Object.getOwnPropertyDescriptor(timer, promisify.custom) ?? {}),
);

/**
 * A slower source of real timers, used if fake timers were installed before this module loaded. Fake timer libraries do
 * not patch the scheduler's prototype.
 */
const realScheduler = Object.getPrototypeOf(scheduler) as typeof scheduler;

/** Calls `run` once after `delayMs`. The timer keeps the process alive until it fires or is cancelled. */
export function setRealTimer(delayMs: number, run: () => void): Timer {
  if (areCapturedTimersReal) {
    const timer = setTimeout(run, delayMs);
    return { cancel: () => clearTimeout(timer) };
  }
  const cancellation = new AbortController();
  realScheduler.wait.call(scheduler, delayMs, { signal: cancellation.signal }).then(run, () => undefined);
  return { cancel: () => cancellation.abort() };
}

/** Calls `run` after the I/O callbacks of the current event loop iteration. */
export function setRealImmediate(run: () => void): void {
  if (areCapturedTimersReal) setImmediate(run);
  else void realScheduler.yield.call(scheduler).then(run);
}
