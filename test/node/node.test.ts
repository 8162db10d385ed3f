import { setImmediate } from 'node:timers/promises';
import test from 'ava';
import { NO_BALLOT, sameBallot } from '../../src/core/register/ballot.js';
import { CLOCK_BOUND_MS, IN_FLIGHT_REQUESTS_MAX } from '../../src/core/defaults.js';
import type { KeyRange } from '../../src/core/scan/key-range.js';
import { makeOperation } from '../../src/core/register/operation.js';
import type { ListReply, Reply } from '../../src/core/requests/request.js';
import { bytes, CLIENT, putOperation, text } from '../core/register/operations.js';
import { TestCluster } from './test-cluster.js';
import type { Node } from '../../src/node/node.js';

const five = { nodes: ['n1', 'n2', 'n3', 'n4', 'n5'], replicas: 3 } as const;

test('a node that does not replicate a key forwards the request to the primary', (t) => {
  const cluster = new TestCluster(five);
  const key = cluster.key('n1', 'n2', 'n3');
  const write = cluster.mutated(cluster.put('n4', key, 'v'));
  t.like(write.receipt, { coordinator: 'n1', guarantee: 'linearizable' });
  const read = cluster.value(cluster.get('n5', key));
  t.is(text(read.value), 'v');
  t.is(read.receipt.coordinator, 'n1');
  t.is(cluster.of('n4').node.stats().forwarded, 1);
  for (const id of ['n4', 'n5']) t.false(cluster.of(id).store.records.has(key));
});

test('a replica that is not the primary coordinates reads without forwarding them', (t) => {
  const cluster = new TestCluster(five);
  const key = cluster.key('n1', 'n2', 'n3');
  t.is(cluster.value(cluster.get('n3', key)).receipt.coordinator, 'n3');
  t.is(cluster.of('n3').node.stats().forwarded, 0);
});

test('a request is forwarded to the next replica if the primary is down', (t) => {
  const cluster = new TestCluster(five);
  const key = cluster.key('n1', 'n2', 'n3');
  cluster.network.isolate('n1');
  t.is(cluster.mutated(cluster.put('n4', key, 'v')).receipt.coordinator, 'n2');
});

test('a request fails with UNAVAILABLE and names the replicas if none is reachable', (t) => {
  const cluster = new TestCluster(five);
  const key = cluster.key('n1', 'n2', 'n3');
  for (const id of ['n1', 'n2', 'n3']) cluster.network.isolate(id);
  const error = cluster.error(cluster.put('n4', key, 'v'));
  t.like(error, { code: 'UNAVAILABLE', definite: true, missing: ['n1', 'n2', 'n3'] });
});

test('losing the link after forwarding causes OUTCOME_UNKNOWN for a write but not for a read', (t) => {
  const cluster = new TestCluster(five);
  const key = cluster.key('n1', 'n2', 'n3');
  for (const id of ['n1', 'n2', 'n3']) cluster.of(id).store.holdWrites = true;
  cluster.network.passes = ({ frame }) => frame.kind !== 'read' && frame.kind !== 'compare';
  const answers = [cluster.put('n4', key, 'v'), cluster.get('n4', key)];
  cluster.timeline.settle();
  cluster.network.disconnect('n4', 'n1');
  t.deepEqual(
    answers.map((answer) => cluster.error(answer).definite),
    [false, true],
  );
  t.is(cluster.error(answers[0]!).code, 'OUTCOME_UNKNOWN');
});

test('a forwarded write that times out fails with OUTCOME_UNKNOWN', (t) => {
  const cluster = new TestCluster(five);
  const key = cluster.key('n1', 'n2', 'n3');
  cluster.network.passes = ({ frame }) => frame.kind !== 'forwarded';
  t.is(cluster.error(cluster.put('n4', key, 'v', { timeoutMs: 300 })).code, 'OUTCOME_UNKNOWN');
});

test('the error of a forwarded request is returned unchanged', (t) => {
  const cluster = new TestCluster(five);
  const key = cluster.key('n1', 'n2', 'n3');
  cluster.written('n1', key, 'v');
  t.is(cluster.error(cluster.put('n4', key, 'w', { expect: 'absent' })).code, 'CONDITION_FAILED');
});

const id = { ...CLIENT, time: 1, sub: 0 };
const malformed: readonly (readonly [string, object])[] = [
  ['no time', { ...id, time: 0 }],
  ['a time that is not a number', { ...id, time: Number.NaN }],
  ['a non-zero sub field', { ...id, sub: 1 }],
  ['no node', { ...id, node: '' }],
  ['an incarnation that is not hexadecimal', { ...id, incarnation: 'z'.repeat(16) }],
  ['nothing', NO_BALLOT],
];
for (const [what, ballot] of malformed) {
  test(`an operation id with ${what} is INVALID_ARGUMENT`, (t) => {
    const cluster = new TestCluster();
    const put = { kind: 'put', value: bytes('v'), encoding: 'bytes', ttlMs: 0, expect: null } as const;
    const operation = makeOperation(ballot as typeof id, 'consensus', put);
    t.is(cluster.error(cluster.mutate('n1', cluster.key(), operation)).code, 'INVALID_ARGUMENT');
  });
}

test('an operation dated beyond the clock skew limit is rejected before replication', (t) => {
  const cluster = new TestCluster();
  cluster.network.log.length = 0;
  const now = cluster.of('n1').clock.physicalMicros();
  const ahead = putOperation(now + CLOCK_BOUND_MS * 1_000 + 1, 'v');
  const key = cluster.key('n1');
  t.like(cluster.error(cluster.mutate('n1', key, ahead)), { code: 'CLOCK_SKEW', definite: true });
  t.deepEqual(cluster.network.traffic, []);
  t.is(cluster.reply(cluster.mutate('n1', key, putOperation(now + CLOCK_BOUND_MS * 1_000, 'v'))).kind, 'mutated');
});

test('an overloaded node sheds load with a definite OVERLOADED error and recovers', (t) => {
  const cluster = new TestCluster();
  const key = cluster.key('n1');
  const { node, store } = cluster.of('n1');
  store.holdReads = true;
  for (let i = 0; i < IN_FLIGHT_REQUESTS_MAX; i += 1) cluster.get('n1', key, { level: 'ONE' });
  t.like(cluster.error(cluster.get('n1', key)), { code: 'OVERLOADED', definite: true, retryAfterMs: 100 });
  store.release();
  cluster.timeline.settle();
  t.is(node.stats().inFlightRequests, 0);
  t.is(node.stats().inFlightBytes, 0);
  t.is(cluster.reply(cluster.get('n1', key, { level: 'ONE' })).kind, 'value');
});

test('a node generates unique operation IDs', (t) => {
  const cluster = new TestCluster();
  const { node } = cluster.of('n1');
  t.false(sameBallot(node.mint('k'), node.mint('k')));
  const operation = makeOperation(node.mint('k'), 'consensus', { kind: 'delete', expect: null });
  t.is(cluster.reply(cluster.mutate('n1', 'k', operation)).kind, 'mutated');
});

test('a node is ready while it can reach a majority, itself included', (t) => {
  const cluster = new TestCluster();
  cluster.timeline.advance(500);
  const { node } = cluster.of('n1');
  t.true(node.ready());
  cluster.network.isolate('n2');
  t.true(node.ready());
  cluster.network.isolate('n3');
  t.false(node.ready());
});

test('a node lists the keys it holds a value for', (t) => {
  const cluster = new TestCluster();
  for (const key of ['b', 'a', 'c', 'd']) cluster.written('n1', key, 'v', 'ALL');
  cluster.mutated(cluster.delete('n1', 'c', { level: 'ALL' }));
  const list = (range: Partial<KeyRange>, limit: number) =>
    cluster.reply(
      cluster.ask('n2', { kind: 'list', from: '', to: '', reverse: false, ...range, limit, timeoutMs: 1_000 }),
    ) as ListReply;
  const { keys, deleted, through } = list({}, 10);
  t.deepEqual(keys, ['a', 'b', 'd']);
  t.deepEqual(
    deleted.map(({ key }) => key),
    ['c'],
  );
  t.is(through, null);
  t.like(list({ from: 'a\0' }, 1), { keys: ['b'], through: 'b' });
  t.like(list({ to: 'd', reverse: true }, 2), { keys: ['b'], through: 'b' });
});

test('requests are counted with their outcome', (t) => {
  const cluster = new TestCluster();
  const key = cluster.key('n1');
  cluster.written('n1', key, 'v');
  cluster.value(cluster.get('n1', key));
  cluster.error(cluster.put('n1', key, 'w', { expect: 'absent' }));
  t.deepEqual(
    cluster
      .of('n1')
      .node.stats()
      .requests.map(({ operation, level, outcome, count }) => [operation, level, outcome, count]),
    [
      ['put', 'QUORUM', 'ok', 1],
      ['get', 'QUORUM', 'ok', 1],
      ['put', 'QUORUM', 'CONDITION_FAILED', 1],
    ],
  );
});

test('the local read fast path matches the normal path, and declines reads that it cannot serve', (t) => {
  const cluster = new TestCluster();
  const key = cluster.key('n1');
  const { node, store } = cluster.of('n1');
  const read = { kind: 'get', key, level: 'ONE', allowStale: false, timeoutMs: 5_000 } as const;
  t.is(node.tryLocalRead(read), undefined, 'not in memory');
  cluster.written('n1', key, 'v');
  const replies: Reply[] = [];
  node.execute(read, (reply) => replies.push(reply));
  t.deepEqual([node.tryLocalRead(read)], replies);
  t.is(node.tryLocalRead({ ...read, level: 'QUORUM' }), undefined);
  t.is(node.tryLocalRead({ ...read, timeoutMs: 0 }), undefined);
  store.holdWrites = true;
  cluster.put('n1', key, 'w', { level: 'QUORUM' });
  cluster.timeline.settle();
  t.is(node.tryLocalRead(read), undefined, 'not durable yet');
  store.holdWrites = false;
  store.release();
  cluster.timeline.settle();
  cluster.network.disconnect('n1', 'n2');
  t.is(node.tryLocalRead(read), undefined, 'the receipt must name the unreachable replica');
  const { requests } = node.stats();
  t.is(requests.find(({ operation }) => operation === 'get')?.count, 2);
});

const RANGE = { from: 'a', to: 'z', reverse: false, limit: 10, timeoutMs: 1_000 };
const LISTINGS: Record<string, (node: Node, done: () => void) => void> = {
  'key listing': (node, done) => node.execute({ kind: 'list', ...RANGE }, done),
  'conflict listing': (node, done) => node.conflicts('', 10, done),
};

for (const [name, start] of Object.entries(LISTINGS)) {
  test(`a node stops once its last request, a ${name}, is answered`, async (t) => {
    const cluster = new TestCluster();
    const { node } = cluster.of('n1');
    const events: string[] = [];
    start(node, () => events.push('answered'));
    t.is(node.stats().inFlightRequests, 1);
    void node.stop().then(() => events.push('stopped'));
    cluster.timeline.settle();
    await setImmediate();
    t.deepEqual(events, ['answered', 'stopped']);
  });
}

test('a stopping node finishes in-flight requests, rejects new ones and waits for disk writes', async (t) => {
  const cluster = new TestCluster();
  const key = cluster.key('n1');
  const { node, store, transport } = cluster.of('n1');
  for (const member of cluster.members.values()) member.store.holdWrites = true;
  const begun = cluster.put('n1', key, 'v');
  cluster.timeline.settle();
  const stops = [node.stop(), node.stop()];
  t.false(node.ready());
  t.like(cluster.error(cluster.get('n1', key)), { code: 'UNAVAILABLE', definite: true, received: 0 });
  t.deepEqual(begun.replies, []);
  t.false(transport.stopped);
  for (const member of cluster.members.values()) {
    member.store.holdWrites = false;
    member.store.release();
  }
  t.is(cluster.mutated(begun).receipt.acks, 2);
  cluster.timeline.settle();
  await Promise.all(stops);
  t.true(transport.stopped);
  t.is(text(store.records.get(key)?.state?.value ?? null), 'v');
});
