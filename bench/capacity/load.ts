/** The loads of the capacity benchmark: a closed loop over a range of keys, and calls at a fixed rate. */
import { setTimeout as sleep } from 'node:timers/promises';
import { SeededRandom } from '../../chaos/measure/seeded-random.js';
import type { LocalCluster } from '../../cluster/index.js';
import { waitUntil } from '../../cluster/processes/wait.js';
import type { Client } from '../../src/index.js';
import { IncompressibleValues, scatteredKey } from '../load/random-data.js';
import { DEFAULT_CONCURRENCY } from '../plan.js';
import { thousands } from '../text/number-format.js';
import { DEFAULT_VALUE_BYTES, type StepContext } from '../load/capacity-step.js';

/** The timeout of calls that saturate the cluster. */
export const BULK = { timeoutMs: 30_000 };

const PROGRESS_MS = 15_000;
const PUT_SHARE = 0.2;
const FAILURE_LOG_MS = 2_000;
const TICK_MS = 10;
/** A closed loop keeps about this much in flight. */
const IN_FLIGHT_BYTES = 2 * 1024 * 1024;
/** Larger values would make the load itself a bulk transfer, so it then uses this many keys of its own. */
const LOAD_VALUE_BYTES_MAX = 4_096;
const LOAD_KEYS = 20_000;

/** Calls `call` with 0 to `count` - 1 in a closed loop, for at most `limitMs`. Returns the number of calls. */
export async function forEachIndex(
  count: number,
  call: (index: number) => Promise<unknown>,
  { limitMs = Infinity, valueBytes = 1 } = {},
): Promise<number> {
  const deadlineMs = performance.now() + limitMs;
  let next = 0;
  const caller = async (): Promise<void> => {
    while (next < count && performance.now() < deadlineMs) await call(next++);
  };
  const timer = setInterval(() => process.stderr.write(`  ${thousands(next)} of ${thousands(count)}\n`), PROGRESS_MS);
  const length = Math.min(DEFAULT_CONCURRENCY, Math.ceil(IN_FLIGHT_BYTES / valueBytes));
  await Promise.all(Array.from({ length }, caller)).finally(() => clearInterval(timer));
  return next;
}

export async function checkedGet(
  client: Client,
  index: number,
  valueBytes: number,
  options: { readonly timeoutMs?: number } = {},
): Promise<void> {
  const { value } = await client.get(scatteredKey(index), { level: 'QUORUM', ...options });
  if (!(value instanceof Uint8Array) || value.length !== valueBytes)
    throw new Error(`The value of ${scatteredKey(index)} is missing or has the wrong size.`);
}

/** Waits until no node is building its Merkle trees, so that a measurement does not include startup work. */
export async function awaitTrees(cluster: LocalCluster): Promise<void> {
  const admin = await cluster.admin();
  await waitUntil(async () => (await admin.status()).every(({ report }) => report?.repair.treesComplete), Infinity);
}

/** Runs `work` under an open-loop load that starts twice `seconds` earlier, and reports the calls that failed. */
export async function underLoad(
  client: Client,
  { keys, valueBytes, seed, rate, seconds, report }: StepContext,
  work: () => Promise<void>,
): Promise<void> {
  const hasOwnKeys = valueBytes > LOAD_VALUE_BYTES_MAX;
  const random = new SeededRandom(seed);
  const values = new IncompressibleValues(hasOwnKeys ? DEFAULT_VALUE_BYTES : valueBytes, seed);
  let [started, finished, failed, warmUpCalls] = [0, 0, 0, 0];
  let loggedMs = -Infinity;
  const call = async (index: number): Promise<void> => {
    const key = hasOwnKeys ? `small-${index % LOAD_KEYS}` : scatteredKey(index);
    try {
      if (random.unit() < PUT_SHARE) await client.put(key, values.next(), { level: 'QUORUM' });
      else if (hasOwnKeys) await client.get(key, { level: 'QUORUM' });
      else await checkedGet(client, index, valueBytes);
    } catch (error) {
      failed += 1;
      const atMs = performance.now() - beganMs;
      if (atMs - loggedMs > FAILURE_LOG_MS) {
        loggedMs = atMs;
        process.stderr.write(
          `  failed call ${failed}, ${Math.round(atMs / 1_000)} s into the load: ${String(error)}\n`,
        );
      }
    }
    finished += 1;
  };
  const beganMs = performance.now();
  const timer = setInterval(() => {
    const due = ((performance.now() - beganMs) * rate) / 1_000;
    for (; started < due; started += 1) void call(random.below(keys));
  }, TICK_MS);
  try {
    await sleep(seconds * 2_000);
    report({ name: 'failed calls while the new processes warmed up', value: failed });
    [warmUpCalls, failed] = [started, 0];
    await work();
  } finally {
    clearInterval(timer);
    await waitUntil(() => finished === started, Infinity);
    report({ name: 'QUORUM calls', value: started - warmUpCalls });
    report({ name: 'failed QUORUM calls', value: failed, atMost: 0 });
  }
}
