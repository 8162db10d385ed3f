/** Tests watches during long outages. A local copy built from the watch events must match the acknowledged writes. */
import { isDeepStrictEqual } from 'node:util';
import test from 'ava';
import type { Watcher } from '../../../src/client/watch/watcher.js';
import { NODES, WatchedCluster } from './watched-cluster.js';

const MINUTE_MS = 60_000;
const SEEDS = [1, 2];

const OUTAGES: Record<string, (cluster: WatchedCluster, blocked: Set<string>) => void> = {
  'a full partition': (cluster) => cluster.partitionAll(),
  'a crash of two nodes': ({ sim }) => sim.nodes.slice(1).forEach((node) => node.crash()),
  'a crash of all nodes': ({ sim }) => sim.nodes.forEach((node) => node.crash()),
  'a disconnected client': (_, blocked) => NODES.forEach((node) => blocked.add(node)),
};

async function mirror(watch: Watcher, into: Map<string, unknown>): Promise<void> {
  for await (const { key, value, deleted } of watch) {
    if (deleted) into.delete(key);
    else into.set(key, value);
  }
}

for (const [name, begin] of Object.entries(OUTAGES))
  for (const seed of SEEDS)
    test.serial(
      `a watch and its cursor miss no changes despite ${name} for several minutes (seed ${seed})`,
      async (t) => {
        const cluster = new WatchedCluster(seed);
        const blocked = new Set<string>();
        const [writer, reader] = [await cluster.connect(new Set(), { breaker: false }), await cluster.connect(blocked)];
        const expected = new Map<string, unknown>();
        const write = async (count: number): Promise<void> => {
          for (let i = 0; i < count; i += 1) {
            const key = `k${Math.floor(cluster.random.unit() * 20)}`;
            if (cluster.random.chance(0.3)) expected.delete(key);
            else expected.set(key, cluster.random.hex64());
            await cluster.settle<unknown>(expected.has(key) ? writer.put(key, expected.get(key)) : writer.delete(key));
          }
        };
        const watch = reader.watch();
        await cluster.settle(watch.begun);
        await write(30);

        begin(cluster, blocked);
        const live = new Map<string, unknown>();
        const running = [mirror(watch, live)];
        await cluster.pass(cluster.random.between(2, 5) * MINUTE_MS);
        t.is(live.size, 0, 'the outage prevents every read');
        const { cursor } = watch;
        cluster.heal();
        await cluster.pass(MINUTE_MS / 2);
        await write(5);
        blocked.clear();

        const resumed = new Map<string, unknown>();
        running.push(mirror(writer.watch({ cursor }), resumed));
        await cluster.pass(MINUTE_MS, () => isDeepStrictEqual([live, resumed], [expected, expected]));
        t.deepEqual(Object.fromEntries(live), Object.fromEntries(expected));
        t.deepEqual(Object.fromEntries(resumed), Object.fromEntries(expected));
        await cluster.settle(Promise.all([reader.close(), writer.close(), ...running]));
      },
    );

test.serial(
  'a watch fails if only one node of a working cluster is reachable, and can be resumed from its cursor',
  async (t) => {
    const cluster = new WatchedCluster(1);
    const blocked = new Set<string>();
    const client = await cluster.connect(blocked);
    const watch = client.watch();
    await cluster.settle(watch.begun);
    blocked.add('n2').add('n3');
    const failure = { code: 'UNAVAILABLE', message: /cannot stream from n2, n3/ };
    await t.throwsAsync(cluster.settle(watch.next()), failure);
    await t.throwsAsync(cluster.settle(client.watch().begun), failure);
    await cluster.settle(client.put('missed', 1));
    blocked.clear();
    t.like(await cluster.settle(client.watch({ cursor: watch.cursor }).next()), { value: { key: 'missed' } });
  },
);

test.serial(
  'a client-side cache stops caching while it cannot watch for changes, and resumes afterwards',
  async (t) => {
    const cluster = new WatchedCluster(1);
    const blocked = new Set(['n2', 'n3']);
    const client = await cluster.connect(blocked, { nearCache: { watch: true, maxAgeMs: 10 * MINUTE_MS } });
    await cluster.settle(client.put('a', 1));
    const isKept = async (): Promise<boolean> => {
      await cluster.pass(MINUTE_MS / 2);
      await cluster.settle(client.nearCache!.get('a'));
      await cluster.pass(1_000);
      return client.nearCache!.held('a') !== undefined;
    };
    t.false(await isKept());
    blocked.clear();
    t.true(await isKept());
  },
);

/** Connects a client whose first streams to n2 and n3 fail, and whose next one waits in a queue for 30 s. */
async function withFailingStreams(failures: number) {
  const cluster = new WatchedCluster(1);
  const attempts = new Map<string, number>();
  cluster.wrapChanges = (transport) => ({
    follow: (address, range, since, listener) => {
      const attempt = (attempts.get(address) ?? 0) + 1;
      attempts.set(address, attempt);
      if (address === 'n1:1' || attempt > failures + 1) return transport.follow(address, range, since, listener);
      let cancel = (): void => undefined;
      cluster.sim.scheduler.after(attempt > failures ? MINUTE_MS / 2 : 1, undefined, () => {
        if (attempt > failures) cancel = transport.follow(address, range, since, listener);
        else listener.ended(new Error('connection dropped'));
      });
      return () => cancel();
    },
  });
  return { cluster, client: await cluster.connect() };
}

test.serial('a watch waits for streams that are queued after a dropped connection', async (t) => {
  const { cluster, client } = await withFailingStreams(1);
  const watch = client.watch();
  await cluster.settle(watch.begun);
  await cluster.settle(client.put('key', 1));
  t.like(await cluster.settle(watch.next()), { value: { key: 'key' } });
});

test.serial('a watch fails if connected nodes keep refusing its streams', async (t) => {
  const { cluster, client } = await withFailingStreams(Infinity);
  await t.throwsAsync(cluster.settle(client.watch().begun), { message: /cannot stream from n2, n3/ });
});
