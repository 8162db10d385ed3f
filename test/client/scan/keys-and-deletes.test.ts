/** Key listings, counts and deletion by prefix, with nodes that coordinate scans and on Cassandra. */
import test from 'ava';
import type { Reply } from '../../../src/core/requests/request.js';
import type { ClientOptions } from '../../../src/index.js';
import { fails, settled } from '../client-fixture.js';
import { errorReply, mutated } from '../fake-cluster.js';
import { coordinated, numberedKeys, scannable, type Scannable } from './scan-cluster.js';

const KEYS = numberedKeys(600);

/** Makes the nodes apply deletes, except those for which `refusal` returns a reply. */
function deleting(here: Scannable, refusal?: (key: string) => Reply | undefined): Scannable {
  here.cluster.script = (node, request) => {
    if (request.kind !== 'mutate') return here.contents.answer(node, request);
    const refused = refusal?.(request.key);
    if (refused === undefined) here.contents.delete(request.key);
    return refused ?? mutated(request);
  };
  return here;
}

for (const [backEnd, open] of Object.entries({ nodes: coordinated, Cassandra: scannable })) {
  test(`${backEnd}: keys are listed, counted and deleted`, async (t) => {
    const { client, contents, done } = deleting(await open(KEYS));
    t.deepEqual((await done(client.pageKeys({ limit: 1_000 }))).keys, KEYS);
    t.is(await done(client.count()), 600);
    t.true(contents.scans.every(({ returns }) => returns === 'keys'));
    t.deepEqual(await done(client.deletePrefix('', { all: true })), { deleted: 600 });
    t.is(await done(client.count()), 0);
    t.is(contents.gets.length > 0, open === scannable, 'only Cassandra needs reads');
  });

  // On Cassandra a page reads each of its keys, which takes longer than a second at this rate.
  const timeouts: ClientOptions[] = open === scannable ? [{}] : [{}, { timeoutMs: 1_000 }];
  for (const timeout of timeouts) {
    test(`${backEnd}: deletePrefix keeps to a rate limit, with ${JSON.stringify(timeout)}`, async (t) => {
      const here = deleting(await open(KEYS.slice(0, 300), { ...timeout, throttle: { ratePerSecond: 30 } }));
      const startedMs = here.clock.monotonicMs();
      t.deepEqual(await settled(here, here.client.deletePrefix('key-'), 50), { deleted: 300 });
      t.true(here.clock.monotonicMs() - startedMs >= 9_000);
    });
  }
}

test('Cassandra: an indexed key is read before it is counted', async (t) => {
  const { client, contents, done } = await scannable(['a', 'b', 'c']);
  contents.delete('a', ['n1', 'n2']);
  contents.delete('b', ['n1']);
  t.deepEqual((await done(client.pageKeys())).keys, ['b', 'c']);
});

test('deletePrefix starts with one small batch, and can be aborted and repeated', async (t) => {
  const { client, contents, done } = deleting(await coordinated(KEYS));
  const stop = new AbortController();
  const call = client.deletePrefix('key-', { signal: stop.signal, onProgress: () => stop.abort() });
  const error = await fails(t, done(call), 'ABORTED');
  t.regex(error.message, /stopped after 256 keys/);
  t.false(error.definite);
  t.deepEqual(
    contents.scans.map(({ limit }) => limit),
    [256],
  );
  t.deepEqual(await done(client.deletePrefix('key-')), { deleted: 344 });
});

test('deletePrefix sends larger batches while they are fast, and lists again if a listing ahead fails', async (t) => {
  for (const failingScan of [undefined, 3]) {
    const here = deleting(await coordinated(numberedKeys(1_900)));
    const answer = here.cluster.script!;
    let scans = 0;
    here.cluster.script = (node, request) =>
      request.kind === 'scan' && (scans += 1) === failingScan
        ? errorReply('UNAVAILABLE', { retryable: false })
        : answer(node, request);
    const steps: (readonly [deleted: number, scans: number])[] = [];
    const call = here.client.deletePrefix('key-', { onProgress: ({ deleted }) => steps.push([deleted, scans]) });
    t.deepEqual(await here.done(call), { deleted: 1_900 });
    t.deepEqual(steps.slice(0, 2), [
      [256, 1],
      [768, 3],
    ]);
    t.is(steps.length, 4);
  }
});

test('deletePrefix returns to small batches when they become slow', async (t) => {
  const here = deleting(await coordinated(numberedKeys(1_900), { throttle: { ratePerSecond: 200, burst: 900 } }));
  t.deepEqual(await settled(here, here.client.deletePrefix('key-'), 50), { deleted: 1_900 });
  t.is(here.contents.scans.at(-1)!.limit <= 256, true);
});

test('unconfirmed deletes make the error indefinite, and its only advice is to repeat the call', async (t) => {
  // These nodes list keys, but never answer a delete.
  const here = await coordinated(['a']);
  const error = await fails(t, settled(here, here.client.deletePrefix('a'), 100), 'OUTCOME_UNKNOWN');
  t.like(error, { definite: false, operation: undefined });
  t.regex(error.message, /repeat it/);
  t.notRegex(error.message, /resolve/);
});

test('deletePrefix fails instead of skipping a key that stays unavailable', async (t) => {
  const here = deleting(await coordinated(KEYS), (key) => (key === KEYS[7] ? errorReply('UNAVAILABLE') : undefined));
  const error = await fails(t, settled(here, here.client.deletePrefix('key-')), 'UNAVAILABLE');
  t.regex(error.message, /stopped after 255 keys/);
});

test('deletePrefix tries a changed key again, and names one that never stops changing', async (t) => {
  let conflictsOfB = 0;
  const isChanged = (key: string): boolean => key === 'k/a' || (key === 'k/b' && ++conflictsOfB <= 2);
  const here = deleting(await coordinated(['k/a', 'k/b', 'k/c']), (key) =>
    isChanged(key) ? errorReply('CONDITION_FAILED') : undefined,
  );
  t.deepEqual(await settled(here, here.client.collection('k/').deletePrefix('', { all: true })), {
    deleted: 2,
    changed: ['a'],
  });
});

test('arguments that could delete more than was meant are refused before anything is sent', async (t) => {
  const { client, cluster } = await coordinated(KEYS);
  for (const db of [client, client.collection('key-')]) {
    for (const call of [
      () => db.deletePrefix(''),
      () => db.deletePrefix('', { all: 'false' as never }),
      () => db.deletePrefix(undefined as never, { all: true }),
      () => db.deletePrefix({ prefix: 'k' } as never),
      ...['limit', 'from', 'to', 'opId', 'onProgress'].map((name) => () => db.deletePrefix('k', { [name]: '1' })),
      () => db.deleteMany('key' as never),
      ...['expect', 'opId'].map((name) => () => db.deleteMany(['k'], { [name]: 'absent' })),
      () => db.count('k' as never),
    ])
      await fails(t, call(), 'INVALID_ARGUMENT');
  }
  t.deepEqual(cluster.received, []);
});
