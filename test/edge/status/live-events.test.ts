import { createServer } from 'node:http';
import { connect } from 'node:net';
import test, { type ExecutionContext } from 'ava';
import { close, listen } from '../../../src/edge/http-server.js';
import { LiveEvents } from '../../../src/edge/status/live-events.js';
import { startStatusServer } from '../../../src/edge/status/status-server.js';
import type { LiveSample } from '../../../src/core/live/live-sample.js';
import { FakeLive, sampleOf } from '../../adapters/grpc/admin/fake-live.js';
import { until } from '../../until.js';

const silent = (): void => undefined;

async function serve(t: ExecutionContext, live: FakeLive): Promise<number> {
  const server = await startStatusServer({
    host: '127.0.0.1',
    port: 0,
    health: () => ({}),
    readiness: () => ({ ready: true }),
    metrics: { scrape: () => Promise.resolve({ contentType: 'text/plain', text: '' }) },
    live,
    log: { debug: silent, info: silent, warn: silent, error: silent },
  });
  t.teardown(() => server.close());
  return server.port;
}

/** Opens /live and collects the received text. */
async function listening(t: ExecutionContext, port: number) {
  const ending = new AbortController();
  const response = await fetch(`http://127.0.0.1:${port}/live`, { signal: ending.signal });
  t.teardown(() => ending.abort());
  const heard = { text: '', over: false };
  const read = async (): Promise<void> => {
    for await (const chunk of response.body!.pipeThrough(new TextDecoderStream())) heard.text += chunk;
  };
  void read()
    .catch(silent)
    .finally(() => (heard.over = true));
  return { response, heard, end: () => ending.abort() };
}

function samplesIn(text: string): LiveSample[] {
  const blocks = text.split('\n\n').filter((block) => block.startsWith('id: '));
  return blocks.map((block) => JSON.parse(block.slice(block.indexOf('data: ') + 6)) as LiveSample);
}

test('every /live subscriber receives each statistics sample as a numbered server-sent event', async (t) => {
  const live = new FakeLive();
  const port = await serve(t, live);
  const watchers = [await listening(t, port), await listening(t, port)];
  t.is(watchers[0]!.response.headers.get('content-type'), 'text/event-stream; charset=utf-8');
  await until(() => watchers.every(({ heard }) => heard.text.startsWith('retry: 1000\n\n')), 'the streams were open');
  live.broadcast(sampleOf(7));
  await until(() => watchers.every(({ heard }) => samplesIn(heard.text).length === 1), 'the sample was there');
  live.broadcast(sampleOf(8));
  await until(() => watchers.every(({ heard }) => samplesIn(heard.text).length === 2), 'the next one was, too');
  for (const { heard } of watchers) {
    t.regex(heard.text, /\n\nid: 7\ndata: \{/);
    t.deepEqual(samplesIn(heard.text), JSON.parse(JSON.stringify([sampleOf(7), sampleOf(8)])));
  }
});

test('a disconnect removes the subscriber, and stopping the node ends all streams', async (t) => {
  const live = new FakeLive();
  const port = await serve(t, live);
  const [first, second] = [await listening(t, port), await listening(t, port)];
  t.is(live.count, 2);
  first.end();
  await until(() => live.count === 1, 'the first was gone');
  live.end();
  await until(() => second.heard.over, 'the second had ended');
  t.is(live.count, 0);
});

test('a stream ends when its subscriber loses access', async (t) => {
  const [live, state] = [new FakeLive(), { mayWatch: true }];
  const events = new LiveEvents(live);
  const server = createServer((_, response) => events.serve(response, () => state.mayWatch));
  const port = await listen(server, 0, '127.0.0.1');
  t.teardown(() => close(server));
  const { heard } = await listening(t, port);
  live.broadcast(sampleOf(1));
  await until(() => samplesIn(heard.text).length === 1, 'the sample was there');
  state.mayWatch = false;
  live.broadcast(sampleOf(2));
  await until(() => heard.over, 'the stream had ended');
  t.is(samplesIn(heard.text).length, 1);
  await until(() => live.count === 0, 'the subscriber was removed');
});

test('a subscriber above the limit receives 503 with a reason', async (t) => {
  const live = new FakeLive();
  live.room = 0;
  const response = await fetch(`http://127.0.0.1:${await serve(t, live)}/live`);
  t.is(response.status, 503);
  t.regex(await response.text(), /reached its limit of live watchers/);
});

test('a subscriber that stops reading is disconnected with a notice', async (t) => {
  const live = new FakeLive();
  const port = await serve(t, live);
  const socket = connect(port, '127.0.0.1');
  t.teardown(() => socket.destroy());
  socket.on('error', silent);
  socket.write('GET /live HTTP/1.1\r\nhost: localhost\r\n\r\n');
  socket.pause();
  await until(() => live.count === 1, 'the stream was open');
  // Larger than the kernel's socket buffer.
  const large = sampleOf(1, { cluster: 'x'.repeat(16 * 1024 * 1024) });
  await until(() => {
    live.broadcast(large);
    return live.count === 0;
  }, 'the subscriber was dropped');
  t.is(live.dropped, 1);
  let tail = '';
  socket.on('data', (chunk: Buffer) => {
    tail = (tail + chunk.toString('latin1')).slice(-1_000);
  });
  socket.resume();
  await until(() => socket.readableEnded || socket.destroyed, 'the stream had ended');
  t.regex(tail, /event: dropped\ndata: \{"message":"This watcher missed 5 samples in a row/);
});
