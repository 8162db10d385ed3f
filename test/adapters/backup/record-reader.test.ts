import test from 'ava';
import { RecordReader } from '../../../src/adapters/backup/record-reader.js';
import { FulcrumError } from '../../../src/core/errors.js';
import { Ring } from '../../../src/core/placement/ring.js';
import type { AdminCalls, NodeReport, RecordReport, RecordsRequest } from '../../../src/ports/admin.js';
import { ReadyNodes } from '../../../src/adapters/backup/ready-nodes.js';

const IDS = ['n1', 'n2', 'n3', 'n4'];
const NODES = IDS.map((id) => ({ id, address: `${id}:1` }));
const ring = new Ring({ nodes: IDS, replicas: 3 });
const KEYS = Array.from({ length: 500 }, (_, index) => `key-${index}`);

/** A fake node that returns up to `maxRecords` of its own keys per request and fails after `lastsFor` requests. */
function node(id: string, { maxRecords = Infinity, lastsFor = Infinity } = {}) {
  const asked: number[] = [];
  const unlessGone = <T>(answer: () => T): Promise<T> =>
    asked.length > lastsFor ? Promise.reject(new FulcrumError(GONE)) : Promise.resolve(answer());
  const calls = {
    status: () => unlessGone(() => ({ node: id, nodes: NODES, replicas: 3, ready: true }) as unknown as NodeReport),
    records: ({ keys }: RecordsRequest): Promise<RecordReport> => {
      asked.push(keys.length);
      return unlessGone(() => {
        if (keys.some((key) => !ring.replicasOf(key).includes(id))) throw new Error('not one of its keys');
        const records = keys
          .slice(0, maxRecords)
          .map((key) => Buffer.from(key.endsWith('7') ? '' : `record of ${key}`));
        return { records, clock: asked.length, missing: [] };
      });
    },
    close: () => undefined,
  };
  return { asked, calls: calls as unknown as AdminCalls };
}

const GONE = { code: 'UNAVAILABLE', message: 'gone', definite: true, retryable: true } as const;
const EXPECTED = KEYS.filter((key) => !key.endsWith('7')).map((key) => [key, `record of ${key}`]);

async function read(nodes: ReadonlyMap<string, { readonly calls: AdminCalls }>): Promise<string[][]> {
  const reader = new RecordReader(new ReadyNodes(['n2:1'], (address) => nodes.get(address)!.calls));
  const entries = await reader.read(KEYS);
  return entries.map(({ key, record }) => [key, Buffer.from(record).toString()]);
}

test("records are read from each key's replicas in key order, skipping keys without a value", async (t) => {
  const nodes = new Map(IDS.map((id) => [`${id}:1`, node(id)]));
  t.deepEqual(await read(nodes), EXPECTED);
});

test('the batch size shrinks when a node returns partial results, and all keys are still read', async (t) => {
  const nodes = new Map(IDS.map((id) => [`${id}:1`, node(id, { maxRecords: 3 })]));
  t.deepEqual(await read(nodes), EXPECTED);
  for (const { asked } of nodes.values()) t.true(asked.slice(1).every((count) => count <= 6));
});

test('reads fail over to another replica when a node dies', async (t) => {
  const nodes = new Map(
    IDS.map((id) => [`${id}:1`, node(id, { maxRecords: 10, lastsFor: id === 'n1' ? 2 : Infinity })]),
  );
  t.deepEqual(await read(nodes), EXPECTED);
});

test('behind a load balancer, the reader keeps one connection to each node and closes the others', async (t) => {
  const order = ['n1', 'n1', 'n2', 'n1', 'n3', 'n2', 'n4'];
  const opened = new Set<AdminCalls>();
  const unreachable = node('none', { lastsFor: -1 }).calls;
  const open = (address: string): AdminCalls => {
    if (address !== 'balancer:1') return unreachable;
    const calls: AdminCalls = { ...node(order.shift()!).calls, close: () => void opened.delete(calls) };
    opened.add(calls);
    return calls;
  };
  const nodes = new ReadyNodes(['n2:1'], open, ['balancer:1']);
  const reader = new RecordReader(nodes);
  t.deepEqual(
    (await reader.read(KEYS)).map(({ key, record }) => [key, Buffer.from(record).toString()]),
    EXPECTED,
  );
  t.is(opened.size, IDS.length);
  nodes.close();
  t.is(opened.size, 0);
});
