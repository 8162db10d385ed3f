/** Tests the limit and the load reports of a node's queue, with requests that end when the test says so. */
import test from 'ava';
import type { Reply, Request } from '../../../src/core/requests/request.js';
import { ClientQueue } from '../../../src/node/admission/client-queue.js';
import { LimitFloor } from '../../../src/node/admission/limit-floor.js';
import type { PeerLinks } from '../../../src/node/peers/peer-links.js';
import type { RequestSource } from '../../../src/node/requests/request-check.js';
import type { LoadReport } from '../../../src/ports/kv.js';
import { FakeClock } from '../../client/fake-clock.js';

const nothing = (): void => undefined;
const READ = { kind: 'get', key: 'k', timeoutMs: 60_000 } as Request;

/** One peer, whose last heartbeat was 50 ms late. */
function linksOf(baseMs: number, isSteady = true): PeerLinks {
  const clocks = {
    baseRoundTripMs: () => baseMs,
    isRoundTripSteady: () => isSteady,
    measured: () => ({ roundTripMs: baseMs + 50 }),
  };
  return { peers: [{ id: 'n2' }], reachable: () => true, clocks } as unknown as PeerLinks;
}

function startQueue() {
  const [clock, running, reportedMs] = [new FakeClock(), [] as ((reply: Reply) => void)[], new Map<string, number>()];
  const refused: Request[] = [];
  const queue = new ClientQueue({
    context: { clock, links: linksOf(0), intents: {} },
    hasRestarted: true,
    admission: { take: nothing, release: nothing },
    execute: (_: Request, done: (reply: Reply) => void) => running.push(done),
    refuse: (request: Request) => refused.push(request),
  } as unknown as ConstructorParameters<typeof ClientQueue>[0]);
  const submit = (connection: string, count: number, request = READ): void => {
    const onLoad = ({ queuedMs }: LoadReport): void => void reportedMs.set(connection, queuedMs);
    for (let sent = 0; sent < count; sent += 1) queue.submit(request, nothing, { connection, onLoad } as RequestSource);
  };
  const finishAfter = async (ms: number): Promise<void> => {
    await clock.pass(ms);
    for (const done of running.splice(0)) done({ kind: 'value' } as Reply);
  };
  return { clock, running, refused, reportedMs, submit, finishAfter };
}

test('a restarted node starts with a quarter of its limit, and reaches all of it even if requests are slow', async (t) => {
  const { running, submit, finishAfter } = startQueue();
  submit('a', 2_000);
  t.is(running.length, 32);
  for (let round = 0; round < 12; round += 1) await finishAfter(300);
  t.is(running.length, 128);
  submit('a', 2_000);
  await finishAfter(300);
  submit('light', 16);
  t.is(running.length, 144, 'a light connection does not wait');
});

test('a slow, restarted node serves a short burst of reads that have time left', async (t) => {
  const { running, refused, submit, finishAfter } = startQueue();
  submit('scan of an older SDK', 60, { ...READ, timeoutMs: 1_000 });
  await finishAfter(300);
  t.deepEqual([running.length, refused.length], [28, 0]);
});

test('a heavy connection is told its expected wait, and a light one is not asked to slow down', async (t) => {
  const { clock, reportedMs, submit, finishAfter } = startQueue();
  submit('heavy', 2_000);
  await finishAfter(300);
  submit('light', 16);
  await clock.pass(200);
  t.true(reportedMs.get('heavy')! > 5_000);
  t.is(reportedMs.get('light'), 0);
});

test("round trips count as distance only if they are steady and the node's own lag is small", (t) => {
  const distanceMs = (lagMs: number, isSteady: boolean): number => {
    const floor = new LimitFloor(linksOf(200, isSteady), false);
    floor.adapt(lagMs, 'queued', true);
    floor.measureDistance();
    return floor.roundTripMs;
  };
  t.deepEqual([distanceMs(5, true), distanceMs(5, false), distanceMs(150, true)], [200, 0, 0]);
});
