/** Under PC/EC, a write at ONE through an interface other than the SDK weakens no other call on its key. */
import { setTimeout as sleep } from 'node:timers/promises';
import test, { type ExecutionContext } from 'ava';
import { Redis } from 'ioredis';
import type { ChaosCluster } from '../../../chaos/index.js';
import { until } from '../../until.js';
import { connectToEachNode, untilAnswered } from '../calls/client-helpers.js';
import { UnaryClient } from '../calls/unary-client.js';
import { sharedChaosCluster } from '../shared-cluster.js';
import { startGatewayProcess } from './gateway-process.js';
import { startRedisProcess } from './redis-process.js';

type PutAtOne = (key: string, value: number) => Promise<unknown>;

/** Lets a later write on the other nodes finish before they learn of a write that n1 has acknowledged. */
const SLOW_LINK_MS = 120;
/** Covers the error with which an SDK on this machine estimates the cluster's clock. */
const CLOCK_SKEW_MS = 30;
const RESET_STEP = 1_000;
const PATIENT = { timeoutMs: 30_000 };

const INTERFACES: Record<string, (t: ExecutionContext, cluster: ChaosCluster) => Promise<PutAtOne>> = {
  'plain gRPC': (t, cluster) => {
    const unary = new UnaryClient(cluster.addresses[0]!);
    t.teardown(() => unary.close());
    return Promise.resolve((key, value) =>
      unary.call('Put', { key, value: Buffer.from(String(value)), level: 'ONE', ...PATIENT }),
    );
  },
  'the gateway': async (t, cluster) => {
    const { url } = await startGatewayProcess(t, cluster);
    return async (key, value) => {
      const response = await fetch(`${url}/kv/${key}?level=ONE`, {
        method: 'PUT',
        body: String(value),
        headers: { 'content-type': 'application/json' },
      });
      t.true(response.ok, await response.text());
    };
  },
  'the Redis server': async (t, cluster) => {
    const redis = new Redis((await startRedisProcess(t, cluster, '--level', 'ONE')).port, '127.0.0.1');
    t.teardown(() => redis.disconnect());
    return (key, value) => redis.set(key, value);
  },
};

for (const [index, [name, open]] of Object.entries(INTERFACES).entries())
  test.serial(`a put at ONE through ${name} undoes no later write, and leaves other calls exact`, async (t) => {
    const cluster = await sharedChaosCluster();
    const [putAtOne, clients] = await Promise.all([open(t, cluster), connectToEachNode(t, cluster)]);
    const [near, far] = [clients[0]!, clients[1]!];
    // Enough keys that each node owns some.
    const pairs = Array.from({ length: 4 }, (_, at) => [`${index}-a${at}`, `${index}-b${at}`] as const);
    const commit = ([a, b]: readonly [string, string], value: number): Promise<unknown> =>
      far.atomic().put(a, value).put(b, value).commit(PATIENT);
    for (const pair of pairs) await untilAnswered(() => commit(pair, 0));
    await cluster.latency('n1', '*', SLOW_LINK_MS);

    await Promise.all(
      pairs.map(async (pair) => {
        await Promise.all(pair.map((key) => putAtOne(key, 1)));
        await sleep(CLOCK_SKEW_MS);
        await commit(pair, 2);
      }),
    );
    const reads = await Promise.all(pairs.flat().map((key) => near.get(key, { level: 'ALL', ...PATIENT })));
    for (const read of reads) t.like(read, { value: 2, receipt: { guarantee: 'linearizable' } });

    const counter = `${index}-counter`;
    const add = (opId: string) => far.increment(counter, 1, { opId: `${counter}-${opId}`, ...PATIENT });
    const sums: number[] = [];
    for (const round of [1, 2]) {
      const [, ...added] = await Promise.all([
        putAtOne(counter, round * RESET_STEP),
        add(`${round}a`),
        add(`${round}b`),
      ]);
      for (const { receipt } of added) t.is(receipt.guarantee, 'linearizable');
      sums.push(...added.map(({ value }) => value));
    }
    t.is(new Set(sums).size, sums.length, `no sum is returned twice: ${sums.join()}`);
    await sleep(CLOCK_SKEW_MS);
    await putAtOne(counter, 0);
    t.is((await add('1a')).value, sums[0]!, 'a repeated opId returns its first sum');
    await until(async () => Number((await far.get(counter, PATIENT)).value) === 0, 'the last put at ONE is applied');
    t.is((await far.get(counter, PATIENT)).receipt.guarantee, 'linearizable');
  });
