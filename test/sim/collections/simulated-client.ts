import test, { type ExecutionContext } from 'ava';
import type { Client } from '../../../src/client/client.js';
import { WatchedCluster } from '../watch/watched-cluster.js';

type Body = (t: ExecutionContext, db: Client, cluster: WatchedCluster) => Promise<unknown>;

/** Declares a test that runs on a simulated cluster, whose time passes until the test has ended. */
export function simulated(title: string, body: Body): void {
  test(title, async (t) => {
    const cluster = new WatchedCluster(1);
    let isDone = false;
    const result = body(t, await cluster.connect(), cluster).finally(() => (isDone = true));
    result.catch(() => undefined);
    await cluster.pass(600_000, () => isDone);
    t.true(isDone, 'the test did not end within ten simulated minutes');
    await result;
  });
}

/** Waits for simulated time to pass. */
export function elapse(cluster: WatchedCluster, ms: number): Promise<void> {
  return new Promise((resolve) => cluster.sim.scheduler.after(ms, undefined, resolve));
}
