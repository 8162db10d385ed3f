import test from 'ava';
import type { Client } from '../../src/index.js';
import { BenchCluster } from '../../bench/bench-cluster.js';
import { KeySequence } from '../../bench/load/key-sequence.js';
import { KeySpace } from '../../bench/load/key-space.js';
import { clientOperations, Values } from '../../bench/load/operations.js';
import { planOf } from '../../bench/plan.js';
import { Suite } from '../../bench/measures/suite.js';
import { workloadNamed } from '../../bench/load/workloads.js';

test('put-new writes each key once at QUORUM and never writes a preloaded key', async (t) => {
  const put: { key: string; options: unknown }[] = [];
  const client = {
    put: (key: string, _value: Uint8Array, options: unknown) => {
      put.push({ key, options });
      return Promise.resolve({});
    },
  } as unknown as Client;
  const keys = new KeySequence(new KeySpace(10, 100), 'uniform', 1);
  const operations = clientOperations(client, workloadNamed('put-new'), { keys, values: new Values(100, 1), seed: 1 });
  for (let i = 0; i < 50; i += 1) await operations.start();
  t.is(new Set(put.map(({ key }) => key)).size, 50);
  for (const { key, options } of put) {
    t.true(key > 'user-100-00000009', key);
    t.deepEqual(options, { level: 'QUORUM' });
  }
});

test('a second put-new run uses new keys and does not grow the shared key space', async (t) => {
  await using target = await BenchCluster.start({ nodes: 1 });
  const watcher = { begins: () => undefined, ended: () => undefined };
  const suite = new Suite(target, { seconds: 0.2, keys: 20, seed: 1 }, watcher);
  const { results, failures } = await suite.run(planOf({ full: false, workloads: ['put-new'], concurrency: [2, 3] }));
  t.deepEqual(failures, []);
  t.is(results.length, 2);
  for (const { measure } of results) {
    t.deepEqual(measure.errors, {});
    t.true(measure.operations > 0);
  }
  const { space, unused } = await target.load(100, 20, 1);
  t.is(space.count, 20);
  // Each put used a new key, so the key space grew by at least the puts counted in both runs.
  t.true(unused.count - 20 >= results[0]!.measure.operations + results[1]!.measure.operations);
});
