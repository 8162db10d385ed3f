/** Reports the progress of installing and building, on standard error. */
import { writeSync } from 'node:fs';
import { isMainThread, Worker, workerData } from 'node:worker_threads';

const INTERVAL_MS = 10_000;

/** @param {string} text */
export const say = (text) => void process.stderr.write(`fulcrum: ${text}\n`);

/**
 * Runs `work`, which may block this thread. Meanwhile another thread says at each interval that it is still running.
 * @template T
 * @param {string} activity such as "building"
 * @param {() => T} work
 * @returns {T}
 */
export function withProgress(activity, work, intervalMs = INTERVAL_MS) {
  const done = new Int32Array(new SharedArrayBuffer(4));
  const reporter = new Worker(new URL(import.meta.url), { workerData: { activity, done, intervalMs }, execArgv: [] });
  // A failure to report progress must not fail the work.
  reporter.on('error', () => undefined).unref();
  try {
    return work();
  } finally {
    Atomics.store(done, 0, 1);
    Atomics.notify(done, 0);
  }
}

if (!isMainThread && workerData?.activity !== undefined) {
  const { activity, done, intervalMs } = workerData;
  const startMs = performance.now();
  // A worker's process.stderr passes through the main thread, which is blocked.
  while (Atomics.wait(done, 0, 0, intervalMs) === 'timed-out')
    writeSync(2, `fulcrum: still ${activity} after ${Math.round((performance.now() - startMs) / 1000)} s\n`);
}
