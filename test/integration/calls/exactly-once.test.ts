import { execFile } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import test from 'ava';
import type { LocalCluster } from '../../../cluster/index.js';
import type { MutateResult } from '../../../src/index.js';
import { clientOf, sharedCluster } from '../shared-cluster.js';
import { refusal, connectToEachNode, untilAnswered } from './client-helpers.js';

const WRITER = fileURLToPath(new URL('./named-writer.js', import.meta.url));
const DUPLICATES = 50;

async function putInAnotherProcess(
  cluster: LocalCluster,
  key: string,
  value: string,
  opId: string,
): Promise<MutateResult> {
  const args = [WRITER, cluster.addresses.join(','), key, value, opId];
  const { stdout } = await promisify(execFile)(process.execPath, args);
  return JSON.parse(stdout) as MutateResult;
}

test.serial('50 puts with the same idempotency key apply once while nodes are killed', async (t) => {
  const cluster = await sharedCluster();
  const [first, second, third] = await connectToEachNode(t, cluster);
  const everyone = await clientOf(t, cluster);
  const clients = [first!, second!, third!, everyone];
  const put = (index: number): Promise<MutateResult> =>
    untilAnswered(() => clients[index % 4]!.put('order', 'first', { opId: 'order-1', timeoutMs: 10_000 }));
  const duplicates = Array.from({ length: DUPLICATES }, (_, index) => put(index));

  const faults = (async () => {
    for (const id of ['n2', 'n1']) {
      await cluster.kill(id);
      await cluster.restart(id);
    }
  })();
  // Overwrite the key while duplicates are in flight. No duplicate may undo this write.
  await Promise.race(duplicates);
  await untilAnswered(() => everyone.put('order', 'later', { timeoutMs: 10_000 }));
  const results = await Promise.all(duplicates);
  await faults;

  t.deepEqual([...new Set(results.map(({ version }) => version))], [results[0]!.version]);
  t.deepEqual([...new Set(results.map(({ existed }) => existed))], [false]);
  t.true(results.some(({ receipt }) => receipt.replayed));
  const again = await untilAnswered(() => everyone.put('order', 'first', { opId: 'order-1' }));
  t.is(again.version, results[0]!.version);
  t.true(again.receipt.replayed);
  t.is((await untilAnswered(() => everyone.get('order', { level: 'QUORUM' }))).value, 'later');
});

test.serial('puts from two processes with the same idempotency key apply once', async (t) => {
  const cluster = await sharedCluster();
  const client = await clientOf(t, cluster);
  const [here, there] = await Promise.all([
    untilAnswered(() => client.put('job', 'done', { opId: 'job-7', timeoutMs: 10_000 })),
    putInAnotherProcess(cluster, 'job', 'done', 'job-7'),
  ]);
  t.is(there.version, here.version);
  t.is(there.existed, here.existed);
  t.deepEqual([here.receipt.replayed, there.receipt.replayed].sort(), [false, true]);

  await client.put('job', 'taken back');
  const late = await putInAnotherProcess(cluster, 'job', 'done', 'job-7');
  t.is(late.version, here.version);
  t.true(late.receipt.replayed);
  t.is((await client.get('job')).value, 'taken back');
});

test.serial(
  'a retry with the same idempotency key replays a failed condition, even if it would now pass',
  async (t) => {
    const cluster = await sharedCluster();
    const [first, second] = await connectToEachNode(t, cluster);
    const there = await first!.put('seat', 'ann');
    const refused = await refusal(first!.create('seat', 'bob', { opId: 'seat-bob' }));
    t.is(refused.code, 'CONDITION_FAILED');
    t.is(refused.currentVersion, there.version);
    await first!.delete('seat');
    const again = await refusal(second!.create('seat', 'bob', { opId: 'seat-bob' }));
    t.is(again.code, 'CONDITION_FAILED');
    t.is(again.currentVersion, there.version);
    t.true(again.receipt?.replayed);
    t.false((await second!.get('seat')).found);
  },
);

test.serial('reusing an idempotency key for a different write fails with OP_MISMATCH', async (t) => {
  const cluster = await sharedCluster();
  const [first, second] = await connectToEachNode(t, cluster);
  const opId = 'x'.repeat(255);
  const { version } = await first!.put('a', 1, { opId });
  for (const call of [
    second!.put('a', 2, { opId }),
    second!.put('b', 1, { opId }),
    second!.put('a', 1, { opId, ttlMs: 60_000 }),
    second!.create('a', 1, { opId }),
    second!.delete('a', { opId }),
  ]) {
    const error = await refusal(call);
    t.is(error.code, 'OP_MISMATCH');
    t.true(error.definite);
  }
  const { value, ...read } = await second!.get('a');
  t.deepEqual([value, read.version], [1, version]);
  t.false((await second!.get('b')).found);
});
