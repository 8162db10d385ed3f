/** Conformance cases for the effect of each toxic on a connection. */
import type { ExecutionContext } from 'ava';
import { waitUntil } from '../../../cluster/processes/wait.js';
import type { Promised } from './api-conformance.js';
import { startEcho, type EchoServer } from './echo-server.js';
import { ask } from './server-under-test.js';
import { TcpClient } from './tcp-client.js';

const WAIT_MS = 20_000;
/** Data that has not arrived after this long counts as blocked. */
const SILENCE_MS = 300;
/** Allows for timers that fire slightly early. */
const TOLERANCE_MS = 5;

interface Bench {
  readonly echo: EchoServer;
  readonly dial: () => Promise<TcpClient>;
  readonly add: (type: string, stream: string, attributes?: object, more?: object) => Promise<void>;
  readonly change: (name: string, body: object) => Promise<void>;
  readonly remove: (name: string) => Promise<void>;
}

async function bench(t: ExecutionContext, url: string, { answers = true } = {}): Promise<Bench> {
  const echo = await startEcho({ answers });
  t.teardown(() => echo.close());
  const made = await ask(url, 'POST', '/proxies', { name: 'a', listen: '127.0.0.1:0', upstream: echo.address });
  const { listen } = made.body as { listen: string };
  const good = async (method: string, path: string, body?: object): Promise<void> => {
    const answer = await ask(url, method, `/proxies/a/toxics${path}`, body);
    t.true(answer.status < 300, JSON.stringify(answer.body));
  };
  return {
    echo,
    dial: async () => {
      const tcpClient = await TcpClient.to(listen);
      t.teardown(() => tcpClient.close());
      return tcpClient;
    },
    add: (type, stream, attributes = {}, more = {}) => good('POST', '', { type, stream, attributes, ...more }),
    change: (name, body) => good('PATCH', `/${name}`, body),
    remove: (name) => good('DELETE', `/${name}`),
  };
}

async function isSilent(tcpClient: TcpClient, bytes: number): Promise<boolean> {
  return !(await waitUntil(() => tcpClient.received.length > bytes || tcpClient.end !== undefined, SILENCE_MS));
}

function tookAtLeast(t: ExecutionContext, tookMs: number, minMs: number): void {
  t.true(tookMs >= minMs - TOLERANCE_MS, `${tookMs} ms`);
}

const bytesOf = (length: number): Buffer => Buffer.from(Array.from({ length }, (_, i) => i % 251));

export const toxicConformance: readonly Promised[] = [
  [
    'without toxics every byte gets through in order, both ways',
    async (t, url) => {
      const { dial, echo } = await bench(t, url);
      const tcpClient = await dial();
      const sent = bytesOf(3_000_000);
      tcpClient.say(sent);
      await tcpClient.waitForBytes(sent.length);
      t.true(tcpClient.received.equals(sent));
      t.true(echo.received[0]!.equals(sent));
    },
  ],
  [
    'data from a closing upstream is delivered before the connection closes',
    async (t, url) => {
      const { dial, echo } = await bench(t, url);
      const tcpClient = await dial();
      tcpClient.say('hello');
      await tcpClient.waitForBytes(5);
      echo.sockets[0]!.end('bye');
      await tcpClient.ends();
      t.is(tcpClient.received.toString(), 'hellobye');
      t.is(tcpClient.end, 'closed');
    },
  ],
  [
    'a connection is closed if its upstream is unreachable',
    async (t, url) => {
      const { dial, echo } = await bench(t, url);
      await echo.close();
      const tcpClient = await dial();
      await tcpClient.ends();
      t.is(tcpClient.received.length, 0);
    },
  ],
  [
    'the latency toxic delays data, including on existing connections, until it is removed',
    async (t, url) => {
      const { dial, add, change, remove } = await bench(t, url);
      const tcpClient = await dial();
      tcpClient.say('a');
      await tcpClient.waitForBytes(1);
      await add('latency', 'upstream', { latency: 200 });
      tcpClient.say('b');
      tookAtLeast(t, await tcpClient.waitForBytes(2), 200);
      await add('latency', 'downstream', { latency: 150 });
      tcpClient.say('c');
      tookAtLeast(t, await tcpClient.waitForBytes(3), 350);
      await change('latency_upstream', { attributes: { latency: 0 } });
      await change('latency_downstream', { attributes: { latency: 300, jitter: 100 } });
      tcpClient.say('d');
      tookAtLeast(t, await tcpClient.waitForBytes(4), 200);
      await change('latency_downstream', { attributes: { latency: 60_000, jitter: 0 } });
      tcpClient.say('e');
      t.true(await isSilent(tcpClient, 4));
      // Removing the toxic releases delayed data immediately.
      await remove('latency_downstream');
      await tcpClient.waitForBytes(5);
      t.is(tcpClient.received.toString(), 'abcde');
    },
  ],
  [
    'the latency toxic does not limit throughput, and keeps data in order under jitter',
    async (t, url) => {
      const { dial, add } = await bench(t, url);
      await add('latency', 'upstream', { latency: 100, jitter: 100 });
      const tcpClient = await dial();
      const sent = bytesOf(200_000);
      for (let at = 0; at < sent.length; at += 1_000) tcpClient.say(sent.subarray(at, at + 1_000));
      await tcpClient.waitForBytes(sent.length);
      t.true(tcpClient.received.equals(sent));
    },
  ],
  [
    'the bandwidth toxic limits throughput to its rate and loses no data',
    async (t, url) => {
      const { dial, add, remove } = await bench(t, url);
      await add('bandwidth', 'downstream', { rate: 100 });
      const tcpClient = await dial();
      const sent = bytesOf(60_000);
      tcpClient.say(sent);
      // 60 KB at 100 KB/s take 600 ms.
      const took = await tcpClient.waitForBytes(sent.length);
      t.true(took >= 400, `${took} ms`);
      tcpClient.say(sent);
      await remove('bandwidth_downstream');
      await tcpClient.waitForBytes(2 * sent.length);
      t.true(tcpClient.received.equals(Buffer.concat([sent, sent])));
    },
  ],
  [
    'a bandwidth of 0 lets nothing through until it is removed, and loses nothing',
    async (t, url) => {
      const { dial, add, remove } = await bench(t, url);
      await add('bandwidth', 'upstream', { rate: 0 });
      const tcpClient = await dial();
      tcpClient.say('held back');
      t.true(await isSilent(tcpClient, 0));
      await remove('bandwidth_upstream');
      await tcpClient.waitForBytes(9);
      t.is(tcpClient.received.toString(), 'held back');
    },
  ],
  [
    'slow_close delays the close but not the data',
    async (t, url) => {
      const { dial, add, echo } = await bench(t, url);
      await add('slow_close', 'downstream', { delay: 400 });
      const tcpClient = await dial();
      tcpClient.say('x');
      await tcpClient.waitForBytes(1);
      echo.sockets[0]!.destroy();
      t.true((await tcpClient.ends()) >= 400 - 50);
    },
  ],
  [
    'the timeout toxic drops data in one direction, and closes the connection only when the toxic is removed',
    async (t, url) => {
      const { dial, add, remove, echo } = await bench(t, url, { answers: false });
      const tcpClient = await dial();
      tcpClient.say('before');
      t.true(await waitUntil(() => echo.received[0]?.length === 6, WAIT_MS));
      await add('timeout', 'upstream', { timeout: 0 });
      tcpClient.say('lost');
      echo.sockets[0]!.write('heard');
      await tcpClient.waitForBytes(5);
      t.true(await isSilent(tcpClient, 5));
      t.is(echo.received[0]!.toString(), 'before');
      await remove('timeout_upstream');
      await tcpClient.ends();
      t.is(echo.received[0]!.toString(), 'before');
      const next = await dial();
      next.say('after');
      t.true(await waitUntil(() => echo.received.at(-1)!.toString() === 'after', WAIT_MS));
    },
  ],
  [
    'a non-zero timeout closes an idle connection',
    async (t, url) => {
      const { dial, add } = await bench(t, url);
      await add('timeout', 'downstream', { timeout: 300 });
      // The timeout may start when the connection opens.
      const dialledMs = performance.now();
      const tcpClient = await dial();
      tcpClient.say('x');
      await tcpClient.ends();
      t.true(performance.now() - dialledMs >= 300 - 50);
      t.is(tcpClient.received.length, 0);
    },
  ],
  [
    'reset_peer resets new connections when they first carry data',
    async (t, url) => {
      const { dial, add } = await bench(t, url);
      await add('reset_peer', 'upstream', { timeout: 0 });
      const tcpClient = await dial();
      tcpClient.say('x');
      await tcpClient.ends();
      t.is(tcpClient.end, 'reset');
      t.is(tcpClient.received.length, 0);
    },
  ],
  [
    'reset_peer waits for its configured timeout',
    async (t, url) => {
      const { dial, add } = await bench(t, url);
      await add('reset_peer', 'downstream', { timeout: 300 });
      const tcpClient = await dial();
      tcpClient.say('x');
      t.true((await tcpClient.ends()) >= 300 - 50);
      t.is(tcpClient.end, 'reset');
    },
  ],
  [
    'slicer cuts data into pieces with pauses between them, and loses nothing',
    async (t, url) => {
      const { dial, add } = await bench(t, url);
      await add('slicer', 'downstream', { average_size: 100, size_variation: 50, delay: 2_000 });
      const tcpClient = await dial();
      const sent = bytesOf(10_000);
      tcpClient.say(sent);
      const took = await tcpClient.waitForBytes(sent.length);
      t.true(tcpClient.received.equals(sent));
      // The data is sliced into more than 60 pieces sent 2 ms apart, which sets a minimum transfer time.
      t.true(took >= 80, `${took} ms`);
    },
  ],
  [
    'limit_data closes a connection at the byte limit, and keeps its count across updates',
    async (t, url) => {
      const { dial, add, change } = await bench(t, url);
      await add('limit_data', 'downstream', { bytes: 10 });
      const tcpClient = await dial();
      tcpClient.say('12345');
      await tcpClient.waitForBytes(5);
      await change('limit_data_downstream', { attributes: { bytes: 8 } });
      tcpClient.say('67890');
      await tcpClient.ends();
      t.is(tcpClient.received.toString(), '12345678');
    },
  ],
  [
    'toxics on the same stream are applied in sequence',
    async (t, url) => {
      const { dial, add, remove } = await bench(t, url);
      await add('latency', 'downstream', { latency: 200 });
      await add('limit_data', 'downstream', { bytes: 4 });
      const tcpClient = await dial();
      tcpClient.say('abc');
      tookAtLeast(t, await tcpClient.waitForBytes(3), 200);
      await remove('latency_downstream');
      tcpClient.say('def');
      await tcpClient.ends();
      t.is(tcpClient.received.toString(), 'abcd');
    },
  ],
  [
    'toxicity 0 affects no connections, and 0.5 affects some',
    async (t, url) => {
      const { dial, add, remove } = await bench(t, url);
      await add('timeout', 'downstream', {}, { toxicity: 0 });
      const spared = await dial();
      spared.say('x');
      await spared.waitForBytes(1);
      await remove('timeout_downstream');
      await add('limit_data', 'downstream', { bytes: 0 }, { toxicity: 0.5 });
      const tcpClients = await Promise.all(Array.from({ length: 60 }, () => dial()));
      for (const tcpClient of tcpClients) tcpClient.say('x');
      t.true(await waitUntil(() => tcpClients.every((one) => one.received.length + (one.end ? 1 : 0) > 0), WAIT_MS));
      const affected = tcpClients.filter((one) => one.received.length === 0).length;
      // The count falls outside these bounds less than once in a million runs.
      t.true(affected > 8 && affected < 52, `${affected} of 60`);
    },
  ],
];
