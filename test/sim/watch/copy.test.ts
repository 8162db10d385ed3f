import test from 'ava';
import { StoreCopy } from '../../../src/bin/copying/store-copy.js';
import type { Client } from '../../../src/client/client.js';
import { WatchedCluster } from './watched-cluster.js';

const KEYS = Array.from({ length: 400 }, (_, i) => `k${1_000 + i}`);

interface Setup {
  readonly cluster: WatchedCluster;
  readonly from: Client;
  readonly copied: Set<string>;
  /** Copies keys from the source cluster, resuming at the saved cursor. `beforePut` injects faults. */
  readonly copy: (beforePut?: (key: string) => unknown) => Promise<void>;
}

async function setUp(): Promise<Setup> {
  const cluster = new WatchedCluster(1);
  const from = await cluster.connect();
  await cluster.settle(Promise.all(KEYS.map((key) => from.put(key, 1))));
  const copied = new Set<string>();
  let saved: string | undefined;
  const place = {
    read: () => Promise.resolve(saved),
    write: (cursor: string) => Promise.resolve(void (saved = cursor)),
  };
  const copy: Setup['copy'] = (beforePut) => {
    const put = async (key: string): Promise<{ existed: boolean }> => {
      await beforePut?.(key);
      copied.add(key);
      return { existed: false };
    };
    return new StoreCopy({
      from,
      to: { put } as unknown as Client,
      checkpoint: place,
      onProgress: () => undefined,
    }).run();
  };
  return { cluster, from, copied, copy };
}

test('copying keys survives a three-minute outage of the source cluster', async (t) => {
  const { cluster, copied, copy } = await setUp();
  const running = copy((key) => key === KEYS[0] && cluster.partitionAll());
  await cluster.pass(180_000);
  t.true(copied.size < KEYS.length);
  cluster.heal();
  await cluster.settle(running);
  t.is(copied.size, KEYS.length);
});

test('a resumed copy includes the key whose write failed', async (t) => {
  const { cluster, copied, copy } = await setUp();
  const failSlowly = (): Promise<void> =>
    new Promise((_, reject) => void cluster.sim.scheduler.after(5_000, undefined, () => reject(new Error('full'))));
  await t.throwsAsync(cluster.settle(copy((key) => key === KEYS[0] && failSlowly())), { message: 'full' });
  await cluster.settle(copy());
  t.is(copied.size, KEYS.length);
});

test('a copy whose source client is closed does not report success', async (t) => {
  const { cluster, from, copy } = await setUp();
  await t.throwsAsync(cluster.settle(copy(() => from.close())), { code: 'UNAVAILABLE' });
});
