/** A scan reads its third and later pages ahead. The first two pages have 64 and 256 items. */
import { setTimeout as sleep } from 'node:timers/promises';
import test from 'ava';
import { pairOperations } from '../../../chaos/checkers/operation.js';
import { historyTimeMs } from '../../../chaos/history-writer.js';
import { recordHistory } from '../../../chaos/record-history.js';
import type { ScanOptions } from '../../../src/index.js';
import { fails, settled } from '../client-fixture.js';
import { errorReply, mutated } from '../fake-cluster.js';
import { coordinated, keysOf, numberedKeys } from './scan-cluster.js';

const KEYS = numberedKeys(1_400);
const THIRD_PAGE = 320;

/** Starts a scan and consumes its first `count` items. */
async function scanning(count: number, options: ScanOptions = {}) {
  const here = await coordinated(KEYS);
  const scan = here.client.scan<Buffer>(options);
  const next = async (): Promise<string | undefined> => (await here.done(scan.next())).value?.value.toString();
  const skip = async (items: number): Promise<void> => {
    for (let item = 0; item < items; item += 1) await next();
  };
  await skip(count);
  return { ...here, scan, next, skip };
}

test('nothing is read ahead during the first page', async (t) => {
  const { contents } = await scanning(64);
  t.is(contents.scans.length, 1);
});

test('one page is read ahead, and is used without another request', async (t) => {
  const { contents, scan, done } = await scanning(65);
  t.is(contents.scans.length, 3);
  t.deepEqual(await done(keysOf(scan)), KEYS.slice(65));
  t.is(contents.scans.length, 4);
});

test("a prefetched page is discarded after this client's write, and prefetching then stops", async (t) => {
  const { client, cluster, contents, done, next } = await scanning(THIRD_PAGE);
  cluster.script = (node, request) => (request.kind === 'mutate' ? mutated(request) : contents.answer(node, request));
  contents.put(KEYS[THIRD_PAGE]!, 'new');
  await done(client.put(KEYS[THIRD_PAGE]!, 'new'));
  t.is(await next(), 'new');
  t.is(contents.scans.length, 4);
});

test('a prefetched page is used for 250 ms, and read again after that', async (t) => {
  for (const [waitMs, expected] of [
    [250, KEYS[THIRD_PAGE]],
    [251, 'new'],
  ] as const) {
    const { clock, contents, next } = await scanning(THIRD_PAGE);
    contents.put(KEYS[THIRD_PAGE]!, 'new');
    await clock.pass(waitMs);
    t.is(await next(), expected);
  }
});

for (const recovers of [true, false]) {
  test(`a failed prefetch ${recovers ? 'is repeated' : 'fails the scan'} only when the caller reaches its page`, async (t) => {
    const here = await scanning(64);
    const { cluster, contents, scan, skip } = here;
    const refusal = errorReply('UNAVAILABLE', { retryable: false });
    cluster.script = (node, request) => (contents.scans.length < 2 ? contents.answer(node, request) : refusal);
    await skip(256);
    t.is(cluster.received.length, 3);
    if (recovers) {
      cluster.script = contents.answer;
      t.deepEqual(await settled(here, keysOf(scan)), KEYS.slice(THIRD_PAGE));
    } else await fails(t, settled(here, scan.next()), 'UNAVAILABLE');
  });
}

test('an aborted scan does not deliver its prefetched page', async (t) => {
  const abort = new AbortController();
  const { next } = await scanning(THIRD_PAGE, { signal: abort.signal });
  abort.abort();
  await fails(t, next(), 'ABORTED');
});

test('a scan that is left early sends no further request, and its pending prefetch may fail unnoticed', async (t) => {
  const here = await scanning(64);
  const { client, cluster, contents, scan, next, done } = here;
  cluster.script = (node, request) => (contents.scans.length < 2 ? contents.answer(node, request) : undefined);
  await next();
  await done(scan.return());
  const { pipe, sent } = cluster.received[2]!;
  pipe.answer(sent, errorReply('UNAVAILABLE', { retryable: false }));
  await settled(here, client.close());
  t.is(cluster.received.length, 3);
});

test('after close(), a scan ends with an error instead of omitting keys', async (t) => {
  const here = await scanning(65);
  await settled(here, here.client.close());
  await fails(t, here.done(keysOf(here.scan)), 'UNAVAILABLE');
  t.is(here.contents.scans.length, 3);
});

test('a recorded read of a prefetched item spans the time at which the node served it', async (t) => {
  const { client, cluster, contents, done } = await coordinated(KEYS);
  const servedMs: number[] = [];
  cluster.script = (node, request) => (servedMs.push(historyTimeMs()), contents.answer(node, request));
  const recorded = recordHistory(client);
  const scan = recorded.scan();
  for (let item = 0; item < THIRD_PAGE; item += 1) await done(scan.next());
  t.is(servedMs.length, 3);
  await sleep(5);
  await done(scan.next());
  const read = pairOperations(recorded.history).find(({ key }) => key === KEYS[THIRD_PAGE])!;
  t.true(read.startMs <= servedMs[2]! && servedMs[2]! <= read.endMs);
});
