/** What the transport does when a server stops or starts again. */
import test from 'ava';
import { systemClock } from '../../../src/adapters/system/system-clock.js';
import { GrpcPipeTransport } from '../../../src/adapters/grpc/grpc-pipe.js';
import { until } from '../../until.js';
import { get, PROCESS, startWire, TestPipe } from '../transport-harness.js';
import { node } from './link-node.js';

const WITHOUT_TIMERS = Object.assign(Object.create(systemClock) as typeof systemClock, {
  setTimer: () => ({ cancel: () => undefined }),
});

test('a node skips its reconnect backoff when a new process of the peer connects to it', async (t) => {
  const [a, b] = [node('a'), node('b')];
  a.clock = WITHOUT_TIMERS;
  await b.listen();
  await a.start({ b: b.server.address });
  t.teardown(() => a.stop());
  t.teardown(() => b.stop());
  await until(() => a.logged.lines.some((line) => line.includes('reconnecting')), 'a has begun its backoff');
  b.links.start(b);
  b.dial({ a: a.server.address });
  await until(() => a.ups.length === 1, 'the link is up');
  t.deepEqual(a.ups, [b.process]);
});

test('a draining server tells its clients, and answers them until they close their streams', async (t) => {
  const { server } = await startWire({ clock: WITHOUT_TIMERS });
  const events: string[] = [];
  const record = (event: string) => (): void => void events.push(event);
  const pipe = new GrpcPipeTransport().open(server.address, PROCESS, {
    opened: record('opened'),
    draining: record('draining'),
    replied: record('replied'),
    closed: record('closed'),
    changed: () => undefined,
    echoed: () => undefined,
  });
  await until(() => events.length === 1, 'the stream is open');
  server.drain();
  const stopped = server.stop();
  await until(() => events.length === 2, 'the client is told');
  pipe.send([{ id: 1, request: get('k') }]);
  await until(() => events.length === 3, 'the request is answered');
  pipe.close();
  await stopped;
  t.deepEqual(events, ['opened', 'draining', 'replied']);
});

test('a draining server closes the stream of a client that stays', async (t) => {
  const { server } = await startWire();
  const pipe = new TestPipe(server.address);
  await pipe.ask(get('k'));
  server.drain();
  await server.stop();
  await until(() => pipe.reason !== undefined, 'the stream is closed');
  t.like(pipe.reason, { code: 'UNAVAILABLE' });
});
