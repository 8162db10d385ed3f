/**
 * Makes every Node process that preloads this file run as on a slow machine, to find tests that depend on speed. The
 * process only sleeps, so such a run needs no more CPU time than a normal one. docs/internals/testing.md describes the variables.
 */
import { isMainThread } from 'node:worker_threads';

const PERIOD_MS = 25;
const MEAN_MS_BETWEEN_STALLS = 30_000;
const slowdown = Number(process.env['FULCRUM_SLOWDOWN'] ?? 1);
const stallMs = Number(process.env['FULCRUM_STALL_MS'] ?? 0);
const neverSignalled = new Int32Array(new SharedArrayBuffer(4));

function cpuMs() {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1_000;
}

if (isMainThread) {
  let chargedMs = cpuMs();
  setInterval(() => {
    const usedMs = cpuMs() - chargedMs;
    chargedMs += usedMs;
    const stalls = Math.random() < PERIOD_MS / MEAN_MS_BETWEEN_STALLS;
    Atomics.wait(neverSignalled, 0, 0, (slowdown - 1) * usedMs + (stalls ? stallMs : 0));
  }, PERIOD_MS).unref();
}
