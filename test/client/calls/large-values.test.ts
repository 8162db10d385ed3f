import test from 'ava';
import { VALUE_BYTES_MAX } from '../../../src/core/defaults.js';
import { connected, keyOf, settled, type Connected } from '../client-fixture.js';
import { mutated, valueReply } from '../fake-cluster.js';

const KEY = keyOf(['n1', 'n2', 'n3']);
const LARGE = new Uint8Array(VALUE_BYTES_MAX / 2);
const AT_ONCE = (4 * 1024 * 1024) / LARGE.length;

/** Makes the cluster process large values serially with a fixed delay, and small values immediately. */
function takesOneEvery({ cluster, clock }: Connected, ms: number): void {
  let freeMs = 0;
  cluster.script = (_, request) => {
    const { mutation } = (request as Extract<typeof request, { kind: 'mutate' }>).operation;
    if (mutation.kind === 'put' && mutation.value.length < LARGE.length) return mutated(request);
    const { pipe, sent } = cluster.received.findLast((one) => one.request === request)!;
    freeMs = Math.max(freeMs, clock.nowMs) + ms;
    clock.setTimer(freeMs - clock.nowMs, () => pipe.answer(sent, mutated(request)));
    return undefined;
  };
}

test('large writes start with 4 MiB in flight, and do not delay small calls', async (t) => {
  const here = await connected();
  takesOneEvery(here, 10);
  const large = Array.from({ length: 2 * AT_ONCE }, () => here.client.put(KEY, LARGE));
  await here.clock.turn();
  t.is(here.cluster.received.length, AT_ONCE);
  const small = here.client.put(KEY, 1);
  await here.clock.turn();
  t.is((await small).key, KEY);
  t.is((await settled(here, Promise.all(large))).length, 2 * AT_ONCE);
  t.is(here.cluster.received.length, 2 * AT_ONCE + 1, 'none was sent twice');
});

test('large writes beyond a slow cluster’s capacity fail definitely, never with an unknown outcome', async (t) => {
  const here = await connected();
  takesOneEvery(here, 100);
  const counts = { done: 0, refused: 0 };
  const endMs = here.clock.nowMs + 5_000;
  const caller = async (): Promise<void> => {
    while (here.clock.nowMs < endMs) {
      await here.client.put(KEY, LARGE).then(
        () => (counts.done += 1),
        (error: unknown) => {
          t.like(error, { definite: true });
          counts.refused += 1;
        },
      );
    }
  };
  await settled(here, Promise.all(Array.from({ length: 100 }, caller)));
  t.true(counts.done > 45, `${counts.done} writes succeeded, and the cluster has capacity for 50`);
  t.true(counts.refused > 0);
  t.deepEqual(
    here.client.breakers.map(({ state }) => state.kind),
    ['closed', 'closed', 'closed'],
  );
});

test('a large value does not extend the attempt timeout for an unresponsive node', async (t) => {
  const here = await connected();
  here.cluster.script = (_, request) => mutated(request);
  here.cluster.frozen.add('n1');
  const put = here.client.put(KEY, LARGE);
  await here.clock.pass(1_600);
  t.is((await put).key, KEY);
  t.deepEqual(
    here.cluster.received.map(({ node }) => node),
    ['n1', 'n2'],
  );
});

test('a read is not retried while its reply is queued behind large values', async (t) => {
  const here = await connected({ hedge: false });
  let freeMs = here.clock.nowMs;
  here.cluster.script = (_, request) => {
    const { pipe, sent } = here.cluster.received.findLast((one) => one.request === request)!;
    freeMs += 100;
    here.clock.setTimer(freeMs - here.clock.nowMs, () => pipe.answer(sent, valueReply(LARGE)));
    return undefined;
  };
  const reads = Array.from({ length: 40 }, () => here.client.get(KEY));
  t.is((await settled(here, Promise.all(reads))).length, 40);
  t.is(here.cluster.received.length, 40);
});
