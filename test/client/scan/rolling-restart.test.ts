/** Scans that the client merges itself, as during a rolling upgrade, while nodes restart one after another. */
import test from 'ava';
import { fails } from '../client-fixture.js';
import { errorReply } from '../fake-cluster.js';
import { keysOf, numberedKeys, scannable, type Scannable } from './scan-cluster.js';

const KEYS = numberedKeys(20);

function stop({ cluster }: Scannable, node: string): void {
  cluster.down.add(node);
  cluster.pipeTo(node).lose('stopped');
}

/** n2 runs again after a long stop, but the client's last connection attempt has just failed. */
async function afterRestartOfN2(): Promise<Scannable> {
  const here = await scannable(KEYS, { timeoutMs: 30_000 });
  stop(here, 'n2');
  await here.clock.pass(20_000);
  const attempts = here.cluster.pipes.length;
  while (here.cluster.pipes.length === attempts) await here.clock.pass(10);
  await here.clock.turn();
  here.cluster.down.delete('n2');
  return here;
}

/** Settles like the promise, or rejects if it is still pending after `ms` on the fake clock. */
async function within<T>({ clock }: Scannable, ms: number, promise: Promise<T>): Promise<T> {
  promise.catch(() => {});
  for (let passed = 0; passed < ms; passed += 10) await clock.pass(10);
  return Promise.race([promise, Promise.reject(new Error(`still pending after ${ms} ms`))]);
}

test('a scan waits for the connection to a restarted node if the next node has stopped', async (t) => {
  const here = await afterRestartOfN2();
  stop(here, 'n3');
  const [scanned, listed] = await within(
    here,
    2_500,
    Promise.all([keysOf(here.client.scan()), here.client.listKeys().next()]),
  );
  t.deepEqual(scanned, KEYS);
  t.deepEqual(listed.value, KEYS);
});

test('a scan waits for the connection to a restarted node if the next node is shutting down', async (t) => {
  const here = await afterRestartOfN2();
  here.cluster.script = (node, request) =>
    node === 'n3' ? errorReply('UNAVAILABLE', { reason: 'stopping' }) : here.contents.answer(node, request);
  t.deepEqual(await within(here, 2_500, keysOf(here.client.scan())), KEYS);
});

test('a scan stops waiting for nodes that stay down', async (t) => {
  const here = await scannable(KEYS, { timeoutMs: 30_000 });
  for (const node of ['n2', 'n3']) stop(here, node);
  const error = await fails(t, within(here, 3_500, keysOf(here.client.scan())), 'UNAVAILABLE');
  t.deepEqual(error.missing, ['n2', 'n3']);
  t.true(here.contents.lists.length <= 2, 'the healthy node is not polled');
});

test('a waiting scan ends on timeout and on abort, and close waits for it', async (t) => {
  const here = await scannable(KEYS, { timeoutMs: 30_000 });
  for (const node of ['n2', 'n3']) stop(here, node);
  const abort = new AbortController();
  const [aborted, closed] = [here.client.page({ signal: abort.signal }), here.client.page({ timeoutMs: 3_000 })];
  const error = await fails(t, within(here, 1_000, here.client.page({ timeoutMs: 1_000 })), 'UNAVAILABLE');
  t.deepEqual(error.missing, ['n2', 'n3']);
  abort.abort();
  await fails(t, within(here, 100, aborted), 'ABORTED');
  const [last] = await within(here, 3_000, Promise.all([fails(t, closed, 'UNAVAILABLE'), here.client.close()]));
  t.deepEqual(last.missing, ['n2', 'n3']);
});
