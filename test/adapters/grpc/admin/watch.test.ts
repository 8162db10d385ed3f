import test, { type ExecutionContext } from 'ava';
import type { FulcrumError } from '../../../../src/core/errors.js';
import type { LiveSample } from '../../../../src/core/live/live-sample.js';
import { watchNode } from '../../../../src/adapters/grpc/admin/node-watch.js';
import { until } from '../../../until.js';
import { FakeLive, sampleOf } from './fake-live.js';
import { UnreadStream } from '../unread-stream.js';
import { startWire } from '../../transport-harness.js';

/** Removes undefined fields with a JSON round trip. */
const asJson = (value: unknown): unknown => JSON.parse(JSON.stringify(value));

async function watching(t: ExecutionContext, live: FakeLive) {
  const { server } = await startWire({ live });
  t.teardown(() => server.stop());
  const samples: LiveSample[] = [];
  const ends: (FulcrumError | undefined)[] = [];
  const end = watchNode(server.address, {
    onSample: (sample) => samples.push(sample),
    onEnd: (reason) => ends.push(reason),
  });
  t.teardown(end);
  return { samples, ends, end, address: server.address };
}

test('a statistics sample arrives unchanged over gRPC, including absent optional fields', async (t) => {
  const live = new FakeLive();
  const { samples } = await watching(t, live);
  await until(() => live.count === 1, 'the stream was open');
  live.broadcast(sampleOf(1));
  await until(() => samples.length === 1, 'the first sample was there');
  const second = sampleOf(2, {
    hints: [],
    staleness: [{ level: 'ONE', reads: 0 }],
    slowNode: { node: 'n2', cause: 'disk' },
  });
  live.broadcast(second);
  await until(() => samples.length === 2, 'both samples were there');
  t.deepEqual(asJson(samples), asJson([sampleOf(1), second]));
});

test('a cancelled watcher is removed from the node', async (t) => {
  const live = new FakeLive();
  const { ends, end } = await watching(t, live);
  await until(() => live.count === 1, 'the stream was open');
  end();
  await until(() => live.count === 0, 'the node knew that it had ended');
  t.deepEqual(ends, []);
});

test('a stopping node ends the stream without an error', async (t) => {
  const live = new FakeLive();
  const { ends } = await watching(t, live);
  await until(() => live.count === 1, 'the stream was open');
  live.end();
  await until(() => ends.length === 1, 'the stream had ended');
  t.is(ends[0], undefined);
});

test('a watcher over the limit is rejected with OVERLOADED', async (t) => {
  const live = new FakeLive();
  live.room = 0;
  const { ends } = await watching(t, live);
  await until(() => ends.length === 1, 'the stream had ended');
  t.is(ends[0]?.code, 'OVERLOADED');
  t.regex(ends[0]!.message, /reached its limit of live watchers/);
});

test('a statistics subscriber that never reads its stream is disconnected', async (t) => {
  const live = new FakeLive();
  const { server } = await startWire({ live });
  t.teardown(() => server.stop());
  const unread = new UnreadStream(server.address, '/fulcrum.v1.Admin/Watch');
  t.teardown(() => unread.close());
  // An empty request.
  unread.send(new Uint8Array(0));
  unread.finish();
  await until(() => live.count === 1, 'the stream was open');
  // Exceed the stream's flow control window so that the first sample already blocks.
  const large = sampleOf(1, { cluster: 'x'.repeat(1024 * 1024) });
  let told = 0;
  await until(() => {
    live.broadcast(large);
    told += 1;
    return live.count === 0;
  }, 'it was dropped');
  t.is(live.dropped, 1);
  t.true(told >= 5, `${told}`);
});
