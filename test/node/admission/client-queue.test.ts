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
const writeWithin = (timeoutMs: number): Request =>
  ({
    kind: 'mutate',
    key: '',
    idempotencyKey: null,
    operation: { mutation: { kind: 'delete' } },
    timeoutMs,
  }) as Request;

function linksOf(baseMs: number, isSteady = true): PeerLinks {
  const clocks = {
    baseRoundTripMs: () => baseMs,
    isRoundTripSteady: () => isSteady,
  };
  return { peers: [{ id: 'n2' }], reachable: () => true, clocks } as unknown as PeerLinks;
}

function startQueue(gate = { blocks: () => false }) {
  const [clock, running, reportedMs] = [new FakeClock(), [] as ((reply: Reply) => void)[], new Map<string, number>()];
  const refused: Request[] = [];
  const queue = new ClientQueue({
    // The node's event loop is always busy.
    context: { clock: Object.assign(clock, { activeMs: () => clock.monotonicMs() }), links: linksOf(0), intents: {} },
    admission: { take: nothing, release: nothing },
    gate,
    execute: (_: Request, done: (reply: Reply) => void) => running.push(done),
    refuse: (request: Request) => refused.push(request),
  } as unknown as ConstructorParameters<typeof ClientQueue>[0]);
  const submit = (connection: string, count: number, request = READ, holdsBacklog = true): void => {
    const onLoad = ({ queuedMs }: LoadReport): void => void reportedMs.set(connection, queuedMs);
    const source = { connection, onLoad: holdsBacklog ? onLoad : undefined } as RequestSource;
    for (let sent = 0; sent < count; sent += 1) queue.submit(request, nothing, source);
  };
  return { clock, running, refused, reportedMs, submit };
}

test('each connection is told its own wait, and a light one does not wait', async (t) => {
  const { clock, running, reportedMs, submit } = startQueue();
  submit('heavy', 2_000);
  t.is(running.length, 128);
  submit('light', 16);
  t.is(running.length, 144);
  await clock.pass(200);
  t.true(reportedMs.get('heavy')! >= 150);
  t.is(reportedMs.get('light'), 0);
});

test('a waiting request is refused before its deadline, even if nothing finishes', async (t) => {
  const { clock, refused, submit } = startQueue();
  submit('a', 200, { ...READ, timeoutMs: 2_000 });
  await clock.pass(1_700);
  t.is(refused.length, 0);
  await clock.pass(150);
  t.is(refused.length, 72);
});

for (const holdsBacklog of [false, true])
  test(`under overload, a client that ${holdsBacklog ? 'holds' : 'does not hold'} its backlog has ${holdsBacklog ? 'only late' : 'also its oldest'} requests refused`, async (t) => {
    const { clock, running, refused, submit } = startQueue();
    const [late, timely] = [writeWithin(2_000), writeWithin(2_600)];
    submit('a', 64, writeWithin(60_000), holdsBacklog);
    submit('a', 1, late, holdsBacklog);
    submit('a', 1_000, timely, holdsBacklog);
    await clock.pass(540);
    running.shift()!({ kind: 'written' } as unknown as Reply);
    t.is(refused[0], late);
    t.is(refused.includes(timely), !holdsBacklog);
  });

test('requests that end at once do not raise the limit of a node whose event loop lags', async (t) => {
  const limitAfter = async (lagMs: number): Promise<number> => {
    const { clock, running, submit } = startQueue();
    submit('a', 1);
    clock.nowMs += 50 + lagMs;
    await clock.pass(0);
    submit('a', 2_000);
    for (let ended = 0; ended < 128; ended += 1) running.pop()!({ kind: 'value' } as Reply);
    return running.length;
  };
  t.true((await limitAfter(0)) > 200);
  t.true((await limitAfter(300)) <= 128);
});

/** Returns the scale after each tick with this lag and utilization, while requests are waiting. */
function scalesAfter(floor: LimitFloor, ...ticks: (readonly [lagMs: number, utilization: number])[]): number[] {
  return ticks.map(([lagMs, utilization]) => {
    floor.adapt(lagMs, utilization, 'queued');
    return floor.scale;
  });
}

test('the floor falls while a busy event loop is too slow for the latest writes, and recovers gradually', (t) => {
  const floor = new LimitFloor(linksOf(0));
  t.deepEqual(scalesAfter(floor, [200, 1]), [1]);
  for (const stepMs of [300, 100, 300]) floor.writeStarted(stepMs);
  t.deepEqual(scalesAfter(floor, [200, 1], [200, 1], [200, 1], [10, 1]), [1 / 2, 1 / 4, 1 / 4, 5 / 16]);
  floor.writeStarted(300);
  t.deepEqual(scalesAfter(floor, [200, 1]), [6 / 16]);
});

test('the floor rises once the event loop has had time to spare for several ticks, whatever its lag', (t) => {
  const floor = new LimitFloor(linksOf(0));
  floor.writeStarted(100);
  floor.adapt(0, 1, 'queued');
  t.deepEqual(scalesAfter(floor, [0, 0.1], [0, 0.1], [0, 0.1], [200, 0.1], [200, 0.1], [0, 0.1]), [1, 1, 1, 2, 4, 4]);
  t.deepEqual(scalesAfter(floor, [0, 0.9], [0, 0.1], [0, 0.1]), [2, 1, 1]);
});

test('round trips count as distance only if they are steady and the node has time to spare', (t) => {
  const distanceMs = (utilization: number, isSteady: boolean): number => {
    const floor = new LimitFloor(linksOf(200, isSteady));
    for (let tick = 0; tick < 5; tick += 1) floor.adapt(0, utilization, 'low');
    floor.measureDistance();
    return floor.roundTripMs;
  };
  t.deepEqual([distanceMs(0.1, true), distanceMs(0.1, false), distanceMs(0.9, true)], [200, 0, 0]);
});

test('a slow request does not cause refusals once it has ended', async (t) => {
  const { clock, running, refused, submit } = startQueue();
  submit('a', 1);
  await clock.pass(4_000);
  running.pop()!({ kind: 'value' } as Reply);
  submit('a', 200, { ...READ, timeoutMs: 2_000 });
  await clock.pass(200);
  t.is(refused.length, 0);
});

for (const isHeld of [false, true])
  test(`a slow request ${isHeld ? 'that waited for transactions to be enabled does not count' : 'counts'} towards the reserve`, async (t) => {
    const { clock, running, refused, submit } = startQueue({ blocks: () => isHeld });
    submit('a', 200, { ...READ, timeoutMs: 5_000 });
    await clock.pass(2_500);
    running.shift()!({ kind: 'value' } as Reply);
    await clock.pass(100);
    t.is(refused.length, isHeld ? 0 : 72);
  });
