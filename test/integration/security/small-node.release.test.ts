/** A node that is sized for 512 MiB survives the most expanding messages, and still converts large ordinary values. */
import { existsSync, readFileSync } from 'node:fs';
import { status, type ServiceError } from '@grpc/grpc-js';
import anyTest, { type TestFn } from 'ava';
import { startCluster, type LocalCluster } from '../../../cluster/index.js';
import { MEMORY_BYTES_MIN } from '../../../src/core/defaults.js';
import { RawClient } from '../../adapters/transport-harness.js';
import { EXPANDING_JSON, EXPANDING_STORED, storedList } from '../../adapters/wire/expanding-values.js';
import { UnaryClient } from '../calls/unary-client.js';
import { startGatewayProcess } from '../edge/gateway-process.js';

const test = anyTest as TestFn<{ cluster: LocalCluster; grpc: UnaryClient }>;
const TOO_MANY_OBJECTS = { code: status.INVALID_ARGUMENT, message: /too many objects/ };

test.before(async (t) => {
  t.timeout(120_000);
  // In a container, Node.js limits the heap to half of the memory.
  const heap = `--max-old-space-size=${MEMORY_BYTES_MIN / 2 ** 21}`;
  const memory = `--import=data:text/javascript,process.constrainedMemory=()=>${MEMORY_BYTES_MIN}`;
  process.env['NODE_OPTIONS'] = `${process.env['NODE_OPTIONS'] ?? ''} ${heap} ${memory}`;
  const cluster = await startCluster({ nodes: 1 });
  t.context = { cluster, grpc: new UnaryClient(cluster.nodes[0]!.address) };
});

test.after.always(async ({ context }) => {
  context.grpc.close();
  await context.cluster.stop();
});

const withProc = existsSync('/proc/self/status') ? test.serial : test.serial.skip;

withProc('concurrent uploads of more than the whole memory are read a few at a time', async (t) => {
  t.timeout(120_000);
  const { address, pid } = t.context.cluster.nodes[0]!;
  const raw = new RawClient(address);
  let peakBytes = 0;
  const sampler = setInterval(() => {
    const kibibytes = Number(/RssAnon:\s*(\d+)/.exec(readFileSync(`/proc/${pid}/status`, 'utf8'))![1]);
    peakBytes = Math.max(peakBytes, kibibytes * 1024);
  }, 20);
  t.teardown(() => {
    clearInterval(sampler);
    raw.close();
  });
  const message = Buffer.alloc(4_000_000, 0xff);
  const replies = await Promise.all(Array.from({ length: 150 }, () => raw.unary('/fulcrum.v1.Kv/Put', message)));
  t.deepEqual(new Set(replies.map((reply) => (reply as ServiceError).code)), new Set([status.INVALID_ARGUMENT]));
  t.true(peakBytes > 0 && peakBytes < MEMORY_BYTES_MIN / 2, `the peak was ${peakBytes} bytes`);
});

test.serial('messages with millions of tiny items are refused', async (t) => {
  t.timeout(120_000);
  const raw = new RawClient(t.context.cluster.nodes[0]!.address);
  t.teardown(() => raw.close());
  const items = { 'Admin/Records': '0a026162', 'Admin/Marks': '2200', 'Kv/Commit': '0a00', 'Kv/Snapshot': '0a00' };
  for (const [method, item] of Object.entries(items)) {
    const { code } = (await raw.unary(`/fulcrum.v1.${method}`, Buffer.alloc(2 ** 22, item, 'hex'))) as ServiceError;
    t.is(code, status.INVALID_ARGUMENT, method);
  }
});

test.serial('expanding values are refused in both directions', async (t) => {
  t.timeout(120_000);
  const { grpc } = t.context;
  for (const [key, make] of Object.entries(EXPANDING_JSON))
    await t.throwsAsync(grpc.call('Put', { key, value: make(), encoding: 'JSON' }), TOO_MANY_OBJECTS, key);
  for (const [key, make] of Object.entries(EXPANDING_STORED)) {
    await grpc.call('Put', { key, value: make(), encoding: 'MSGPACK' });
    await t.throwsAsync(grpc.call('Get', { key, acceptEncoding: 'JSON' }), TOO_MANY_OBJECTS, key);
  }
});

test.serial('ordinary values near the size limit are converted in both directions', async (t) => {
  t.timeout(120_000);
  const { grpc } = t.context;
  const list = <T>(length: number, item: (at: number) => T): T[] => Array.from({ length }, (_, at) => item(at));
  const values = {
    rows: list(250_000, (at) => ({ x: at % 50, y: 1 })),
    pairs: list(330_000, (at) => [at % 50, 1]),
    'counts by ID': Object.fromEntries(list(140_000, (at) => [at, 1])),
    'objects by name': Object.fromEntries(list(100_000, (at) => [`u${at}`, { n: 1 }])),
  };
  for (const [key, value] of Object.entries(values)) {
    const json = Buffer.from(JSON.stringify(value));
    await grpc.call('Put', { key, value: json, encoding: 'JSON' });
    t.true(json.equals((await grpc.call<{ value: Buffer }>('Get', { key, acceptEncoding: 'JSON' })).value), key);
  }
});

test.serial('the values of a gateway listing share one budget', async (t) => {
  t.timeout(120_000);
  const { cluster, grpc } = t.context;
  const { url } = await startGatewayProcess(t, cluster);
  for (const key of ['maps/a', 'maps/b'])
    await grpc.call('Put', { key, value: storedList('80', 150_000), encoding: 'MSGPACK' });
  const page = (await (await fetch(`${url}/kv/maps/`)).json()) as { items: unknown[]; pagination: object };
  t.is(page.items.length, 1);
  t.like(page.pagination, { hasMore: true });
});
