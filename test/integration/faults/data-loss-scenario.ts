/** Shared scenario: n3 loses writes that only n2 also has, and restarts while n2 is down. */
import type { ExecutionContext } from 'ava';
import { startChaosCluster } from '../../../chaos/index.js';
import { readinessAt } from '../../../cluster/processes/readiness.js';
import { waitUntil } from '../../../cluster/processes/wait.js';
import { FulcrumError } from '../../../src/index.js';
import { putAll, untilAnswered } from '../calls/client-helpers.js';
import { until } from '../../until.js';
import type { LocalCluster } from '../../../cluster/index.js';

const KEYS = Array.from({ length: 20 }, (_, index) => `key/${index}`);
const LAST_KEY = KEYS.at(-1)!;
export const FIRST_VALUE = `new ${KEYS[0]}`;
export const LAST_VALUE = `new ${LAST_KEY}`;
/** Twice the time that a starting node waits for an unresponsive peer. A correct node never votes, however long. */
const DECIDES_WITHIN_MS = 4_000;

/** Steps that damage the data folder of n3. */
interface Loss {
  /** Runs while the node is up, before the writes that it will lose. */
  readonly prepare?: (folder: string, cluster: LocalCluster) => Promise<void>;
  /** Runs after the node is killed. */
  readonly damage: (folder: string) => Promise<void>;
}

/** Starts n3. If its store cannot be opened, it does not listen until both of its peers are ready. */
async function startOrWait(cluster: Awaited<ReturnType<typeof startChaosCluster>>): Promise<void> {
  let hasStarted = false;
  const started = cluster.processes.start('n3').finally(() => (hasStarted = true));
  const isWaiting = async (): Promise<boolean> =>
    (await readinessAt(cluster.nodes[2]!.http))?.reason?.includes('may hold the last copy') === true;
  await Promise.race([started, until(() => hasStarted || isWaiting())]);
}

/** Asserts that no stale value is read, and that n3 recovers automatically once n2 is back. */
export async function assertRecoversFrom(t: ExecutionContext, loss: Loss): Promise<void> {
  t.timeout(300_000);
  await using cluster = await startChaosCluster();
  const client = await untilAnswered(() => cluster.connect());
  const n3 = cluster.nodes[2]!;
  const old = KEYS.map((key) => ({ key, value: 'old' }));
  await putAll(client, old, 'ALL');
  await cluster.kill('n1');
  await loss.prepare?.(n3.folder, cluster);
  for (const key of KEYS) await untilAnswered(() => client.put(key, `new ${key}`, { level: 'QUORUM' }));
  await Promise.all([cluster.kill('n2'), cluster.kill('n3')]);
  await loss.damage(n3.folder);

  await Promise.all([cluster.processes.start('n1'), startOrWait(cluster)]);
  // With n2 down, n3 must detect the loss from its own disk.
  const isReady = async (): Promise<boolean> => (await readinessAt(n3.http))?.ready === true;
  const hasVoted = await waitUntil(isReady, DECIDES_WITHIN_MS);
  // Restart n3 again to check that it still remembers having lost data.
  await cluster.kill('n3');
  await startOrWait(cluster);
  const hasVotedThen = await waitUntil(isReady, DECIDES_WITHIN_MS);
  const read = await client.get(LAST_KEY, { level: 'QUORUM' }).catch((error: unknown) => error);
  t.true(
    read instanceof FulcrumError,
    `no running node has the last write, but the read returned ${JSON.stringify(read)}`,
  );
  t.deepEqual([hasVoted, hasVotedThen], [false, false]);

  await cluster.restart('n2');
  await until(isReady);
  await untilAnswered(() => client.put('all', 'are back', { level: 'ALL' }));
  await cluster.kill('n2');
  for (const key of KEYS) {
    const { value, receipt } = await untilAnswered(() => client.get(key, { level: 'QUORUM' }));
    t.deepEqual([value, receipt.guarantee], [`new ${key}`, 'linearizable']);
  }
}
