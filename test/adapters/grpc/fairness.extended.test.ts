import test from 'ava';
import { encodeClientHello, encodeRequests } from '../../../src/adapters/wire/pipe-frames.js';
import { systemClock } from '../../../src/adapters/system/system-clock.js';
import { UnreadReplies } from '../../../src/adapters/grpc/reply-queue.js';
import { NO_BALLOT } from '../../../src/core/register/ballot.js';
import { UNREAD_REPLY_BYTES_MAX } from '../../../src/core/defaults.js';
import { NO_VERSION } from '../../../src/core/register/version.js';
import type { Request } from '../../../src/core/requests/request.js';
import type { Clock } from '../../../src/ports/clock.js';
import { FakeKv, get, RawClient, startWire, TestPipe } from '../transport-harness.js';
import { until } from '../../until.js';

const PIPE = '/fulcrum.v1.Kv/Pipe';
const HELLO_FRAME = encodeClientHello({
  client: { node: 'raw', incarnation: 'eeeeeeeeeeeeeeee' },
  pipe: 1,
  bulk: false,
});

test('a client that floods the node does not starve another client', async (t) => {
  const kv = new FakeKv();
  // The fake clock advances 0.1 ms per request, regardless of machine speed.
  const clock: Clock = {
    physicalMicros: () => systemClock.physicalMicros(),
    monotonicMs: () => kv.asked.length / 10,
    setTimer: (delayMs, run) => systemClock.setTimer(delayMs, run),
    defer: (run) => systemClock.defer(run),
  };
  const wire = await startWire({ clock, kv });
  const patient = (key: string): Request => ({ ...get(key), timeoutMs: 1_000_000_000 });
  const raw = new RawClient(wire.server.address);
  const flood = raw.stream(PIPE);
  flood.write(HELLO_FRAME);
  flood.resume();
  const frame = encodeRequests(Array.from({ length: 4_096 }, (_, id) => ({ id, request: patient('flood') })));
  const pour = (): void => {
    while (flood.write(frame));
    flood.once('drain', pour);
  };
  pour();
  await until(() => kv.asked.length > 0, 'the flood has begun');
  const modest = new TestPipe(wire.server.address);
  const waited: number[] = [];
  for (let i = 0; i < 11; i += 1) {
    const before = kv.asked.length;
    await modest.ask(patient(`modest ${i}`));
    const at = kv.asked.findIndex((request) => request.kind === 'get' && request.key === `modest ${i}`);
    waited.push(at - before);
  }
  t.true(Math.max(...waited) < 1_000, `requests of the other one that came first: ${waited.join(', ')}`);
  flood.cancel();
  modest.pipe.close();
  raw.close();
  await wire.server.stop();
});

test("one connection's unread replies cannot use the whole memory budget", (t) => {
  const unread = new UnreadReplies();
  let replies = 0;
  for (; unread.hasCapacityFor('greedy'); replies += 1) unread.count('greedy', 1024 * 1024);
  t.true(replies * 1024 * 1024 < UNREAD_REPLY_BYTES_MAX * 0.81);
  t.true(unread.hasCapacityFor('modest'));
  unread.count('greedy', -replies * 1024 * 1024);
  t.true(unread.hasCapacityFor('greedy'));
});

test('completed unary calls release their share of the unread reply budget', async (t) => {
  const wire = await startWire();
  const stored = { value: new Uint8Array(1), encoding: 'bytes', version: NO_VERSION, accepted: NO_BALLOT } as const;
  for (let i = 0; i < 100; i += 1) wire.kv.stored.set(`${i}`.padStart(1_000, 'k'), stored);
  const raw = new RawClient(wire.server.address);
  // Each reply is 100 kB, so the total is at least twice the budget.
  for (let i = 0; i < 60; i += 1) {
    const answers = await Promise.all(
      Array.from({ length: 30 }, () => raw.unary('/fulcrum.v1.Kv/List', new Uint8Array(0))),
    );
    t.true(answers.every((answer) => Buffer.isBuffer(answer) && answer.length > 100_000));
  }
  raw.close();
  await wire.server.stop();
});
