import { isDeepStrictEqual } from 'node:util';
import test from 'ava';
import type { LocalCluster } from '../../../cluster/index.js';
import type { Client } from '../../../src/index.js';
import { matchesTtl } from '../expiry-time.js';
import { sharedCluster } from '../shared-cluster.js';

const MIB = 1_048_576;
const HOUR_MS = 3_600_000;

let cluster: LocalCluster;
let client: Client;
test.before(async () => {
  cluster = await sharedCluster();
  client = await cluster.connect({ timeoutMs: 30_000 });
});

for (const [what, make] of [
  ['bytes', (length: number) => Buffer.alloc(length, 7)],
  ['text', (length: number) => 'x'.repeat(length)],
] as const) {
  test.serial(`1 MiB of ${what} is stored and comes back, one byte more is refused`, async (t) => {
    const value = make(MIB);
    await client.put(what, value);
    // Avoid t.deepEqual, which needs seconds and gigabytes of memory to compare 1 MiB.
    t.true(isDeepStrictEqual((await client.get(what)).value, value));
    await t.throwsAsync(client.put(what, make(MIB + 1)), { message: /at most 1048576 bytes; this one is 1048577/ });
  });
}

test.serial('update keeps the expiry time unless ttlMs is Infinity', async (t) => {
  const startedMs = Date.now();
  await client.put('visits', 1, { ttlMs: HOUR_MS });
  await client.put('kept', 1, { ttlMs: HOUR_MS });
  const next = (n: number | undefined): number => (n ?? 0) + 1;
  t.is((await client.update('visits', next)).value, 2);
  t.is((await client.update('kept', next, { ttlMs: Infinity })).value, 2);
  t.true(matchesTtl((await client.get('visits')).expiresAtMs, HOUR_MS, startedMs));
  t.like(await client.get('kept'), { value: 2, expiresAtMs: undefined });
});

test.serial('a read after a write at ONE stays linearizable', async (t) => {
  const written = async (level: 'ONE' | 'QUORUM'): Promise<unknown> => {
    await client.put('mixed', level, { level });
    const { receipt } = await client.get('mixed', { level: 'QUORUM' });
    return [receipt.guarantee, receipt.afterLatencyWrite];
  };
  t.deepEqual(await written('QUORUM'), ['linearizable', false]);
  t.deepEqual(await written('ONE'), ['linearizable', false]);
  t.deepEqual(await written('QUORUM'), ['linearizable', false]);
});
