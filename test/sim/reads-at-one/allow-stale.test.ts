/** The SDK's `allowStale`, on a client that reaches only n1 while n1 is cut off from n2 and n3. */
import test from 'ava';
import type { ClientOptions } from '../../../src/client/calls/options.js';
import type { Client } from '../../../src/client/client.js';
import { SdkSimulation } from '../updates/sdk-simulation.js';

const KEYS = ['k/a', 'k/b', 'k/c'];
const HINT = /\. To read possibly stale data now, set allowStale: true$/;
const REFUSED_WITHOUT_HINT = { code: 'UNAVAILABLE', message: /^(?!.*allowStale)/ };

function besideMinority(options: ClientOptions, body: (db: Client) => Promise<void>): Promise<void> {
  return new SdkSimulation().run(async (simulation) => {
    const db = await simulation.connectThrough('n1', options);
    for (const key of [...KEYS, 'k/deleted']) await db.put(key, key, { level: 'ALL' });
    await db.delete('k/deleted', { level: 'ALL' });
    const { network, nodes } = simulation.cluster;
    for (const way of ['n1>n2', 'n1>n3']) network.cut(way, false);
    await simulation.until(() => !nodes[0]!.reaches('n2') && !nodes[0]!.reaches('n3'));
    await body(db);
  });
}

test('the refusal of a read names allowStale, unless the caller has ruled it out or the call lacks it', (t) =>
  besideMinority({}, async (db) => {
    for (const level of ['ONE', 'QUORUM', 'ALL'] as const) {
      await t.throwsAsync(db.get('k/a', { level }), { code: 'UNAVAILABLE', message: HINT });
      await t.throwsAsync(db.page({ level }), { code: 'UNAVAILABLE', message: HINT });
    }
    await t.throwsAsync(db.get('k/a', { allowStale: false }), REFUSED_WITHOUT_HINT);
    await t.throwsAsync(db.put('k/a', 1), REFUSED_WITHOUT_HINT);
    await t.throwsAsync(db.snapshot(['k/a']), REFUSED_WITHOUT_HINT);
  }));

test('scans with allowStale return the keys of the minority, with receipts that say so', (t) =>
  besideMinority({}, async (db) => {
    for (const level of ['ONE', 'QUORUM'] as const) {
      const options = { prefix: 'k/', level, allowStale: true };
      const first = await db.page({ ...options, limit: 2 });
      const second = await db.page({ ...options, cursor: first.pagination.nextCursor });
      const items = [...first.items, ...second.items];
      t.deepEqual(
        items.map(({ value }) => value),
        KEYS,
      );
      for (const { receipt } of items) {
        t.like(receipt, { level, guarantee: 'eventual', degraded: level !== 'ONE', replicas: ['n1'] });
        t.deepEqual(receipt.missing.toSorted(), ['n2', 'n3']);
      }
      t.deepEqual(await Array.fromAsync(db.scanKeys(options)), KEYS);
      t.deepEqual((await db.pageKeys({ ...options, offset: 1 })).keys, KEYS.slice(1));
      t.is(await db.count(options), KEYS.length);
    }
  }));

test("the client's allowStale serves plain reads, but no call that acts on what it reads", (t) =>
  besideMinority({ allowStale: true, nearCache: {} }, async (db) => {
    t.like(await db.get('k/a'), { value: 'k/a', receipt: { guarantee: 'eventual', degraded: true } });
    t.like(await db.getMany(['k/b']), [{ result: { value: 'k/b' } }]);
    t.like(await db.session().get('k/c'), { value: 'k/c' });
    t.is(await db.collection('k/').count(), KEYS.length);
    await t.throwsAsync(db.get('k/a', { allowStale: false }), REFUSED_WITHOUT_HINT);
    await t.throwsAsync(db.page({ allowStale: false }), REFUSED_WITHOUT_HINT);
    await t.throwsAsync(db.nearCache!.get('k/unseen'), REFUSED_WITHOUT_HINT);
    await t.throwsAsync(db.deletePrefix('none/'), REFUSED_WITHOUT_HINT);
    const fail = (): never => t.fail('the function received a stale value');
    await t.throwsAsync(db.update('k/unseen', fail), REFUSED_WITHOUT_HINT);
    await t.throwsAsync(
      db.transaction((tx) => tx.get('k/a').then(fail)),
      REFUSED_WITHOUT_HINT,
    );
  }));

test('a client refuses an allowStale that is not a boolean', async (t) => {
  const options = { allowStale: 'yes' } as unknown as ClientOptions;
  const connecting = new SdkSimulation().run(async (simulation) => {
    await simulation.connect(undefined, options);
  });
  await t.throwsAsync(connecting, { code: 'INVALID_ARGUMENT', message: /allowStale must be true or false/ });
});
