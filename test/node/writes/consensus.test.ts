import test from 'ava';
import { withBlindWrites } from '../../sim/cluster/blind-writes.js';
import { HISTORY_LIFETIME_MS } from '../../../src/core/defaults.js';
import { compareBallots } from '../../../src/core/register/ballot.js';
import { ATTEMPT_TIMEOUT_MS, COMBINED_OPERATIONS_MAX, VALUE_BYTES_MAX } from '../../../src/core/defaults.js';
import { NO_VERSION } from '../../../src/core/register/version.js';
import { putOperation, text } from '../../core/register/operations.js';
import { TestCluster } from '../test-cluster.js';
import { isAccept } from '../fake-network.js';

test('a write on the slow path takes two round trips, and the next write by the same node takes one', (t) => {
  const cluster = new TestCluster({ makesClaims: false });
  const key = cluster.key('n1');
  cluster.network.log.length = 0;
  t.like(cluster.written('n1', key, 'a').receipt, { rounds: 2, guarantee: 'linearizable', durableCopies: 2, acks: 2 });
  t.deepEqual(cluster.requestKinds(), ['prepare', 'accept']);
  cluster.timeline.settle();
  cluster.network.log.length = 0;
  t.like(cluster.written('n1', key, 'b').receipt, { rounds: 1, guarantee: 'linearizable', coordinator: 'n1' });
  t.deepEqual(cluster.requestKinds(), ['ownerWrite']);
  t.like(cluster.of('n1').node.stats(), { ownerRounds: 1, slowRounds: 1 });
});

test('a write through a non-owner replica uses two-phase consensus, and the primary becomes the key owner', (t) => {
  const cluster = new TestCluster({ forwardsWrites: false });
  const key = cluster.key('n1');
  cluster.written('n1', key, 'a');
  t.is(cluster.written('n3', key, 'b').receipt.rounds, 2);
  t.is(text(cluster.value(cluster.get('n2', key)).value), 'b');
});

test('an acknowledged write is on the disks of a majority', (t) => {
  const cluster = new TestCluster();
  const key = cluster.key('n1');
  for (const { store } of cluster.members.values()) store.holdWrites = true;
  const answer = cluster.put('n1', key, 'v');
  for (let i = 0; i < 10 && answer.replies.length === 0; i += 1) {
    cluster.of('n1').store.release();
    cluster.timeline.advance(10);
  }
  t.deepEqual(answer.replies, [], 'one disk is not a majority');
  for (let i = 0; i < 10 && answer.replies.length === 0; i += 1) {
    cluster.of('n1').store.release();
    cluster.of('n2').store.release();
    cluster.timeline.advance(10);
  }
  t.is(cluster.mutated(answer).receipt.durableCopies, 2);
  const copies = [...cluster.members.values()].filter(({ store }) => store.records.get(key)?.state?.value != null);
  t.is(copies.length, 2);
});

test('a write takes a new ballot if it must follow a write that the client saw on another node', (t) => {
  const seen = (above: boolean): { order: number; rounds: number; held: (string | null)[] } => {
    const cluster = new TestCluster();
    const key = cluster.key('n1');
    cluster.written('n1', key, 'a');
    cluster.timeline.advance(1_000);
    // Keep writes at ONE on n3 from replicating.
    cluster.network.passes = ({ from, frame }) => from !== 'n3' || !isAccept(frame);
    const mine = withBlindWrites(() => cluster.mutated(cluster.put('n3', key, 'first', { form: 'lww', level: 'ONE' })));
    const more = above ? { above: mine.accepted } : {};
    const later = cluster.mutated(cluster.put('n1', key, 'second', { level: 'QUORUM', ...more }));
    cluster.network.passes = () => true;
    cluster.network.reconnect('n3');
    cluster.timeline.advance(60_000);
    const held = [...cluster.members.values()].map(({ store }) => text(store.records.get(key)?.state?.value ?? null));
    return { order: Math.sign(compareBallots(later.accepted, mine.accepted)), rounds: later.receipt.rounds, held };
  };
  t.deepEqual(seen(true), { order: 1, rounds: 1, held: ['second', 'second', 'second'] });
  t.deepEqual(seen(false), { order: -1, rounds: 1, held: ['first', 'first', 'first'] }, 'the write carries no session');
});

test('a large value is not proposed again while replicas are still writing it to disk', (t) => {
  const cluster = new TestCluster();
  const key = cluster.key('n1');
  cluster.written('n1', key, 'a');
  cluster.timeline.settle();
  const stores = [...cluster.members.values()].map(({ store }) => store);
  for (const store of stores) store.holdWrites = true;
  cluster.network.log.length = 0;
  const answer = cluster.put('n1', key, 'x'.repeat(VALUE_BYTES_MAX));
  cluster.timeline.advance(1.5 * ATTEMPT_TIMEOUT_MS);
  for (const store of stores) {
    store.holdWrites = false;
    store.release();
  }
  cluster.timeline.settle();
  t.is(cluster.mutated(answer).receipt.rounds, 1);
  t.deepEqual(cluster.requestKinds(), ['ownerWrite']);
});

test('a burst of new keys is not proposed again while replicas are still processing it', (t) => {
  const cluster = new TestCluster({ forwardsWrites: false });
  const stores = [...cluster.members.values()].map(({ store }) => store);
  for (const store of stores) store.holdWrites = true;
  // The node starts all of these while none has finished.
  const answers = Array.from({ length: 250 }, (_, index) => cluster.put('n1', `new/${index}`, 'a'));
  cluster.timeline.advance(1.5 * ATTEMPT_TIMEOUT_MS);
  for (const store of stores) {
    store.holdWrites = false;
    store.release();
  }
  cluster.timeline.settle();
  t.deepEqual(new Set(answers.map((answer) => cluster.mutated(answer).receipt.rounds)), new Set([2]));
});

test('a write is never acknowledged by a node whose disk has failed', (t) => {
  const cluster = new TestCluster();
  const key = cluster.key('n1');
  for (const { store } of cluster.members.values()) store.failure = new Error('no space left');
  const answer = cluster.put('n1', key, 'v', { timeoutMs: 500 });
  t.is(cluster.reply(answer).kind, 'error');
  t.is(cluster.of('n1').fatal[0]?.message, 'no space left');
});

test('every retry of an operation returns the original version, on any node', (t) => {
  const cluster = new TestCluster();
  const key = cluster.key('n1');
  const operation = putOperation(cluster.opTime(), 'once');
  const first = cluster.mutated(cluster.mutate('n1', key, operation));
  t.false(first.receipt.replayed);
  const between = cluster.written('n1', key, 'between');
  for (const node of ['n1', 'n2', 'n3']) {
    const again = cluster.mutated(cluster.mutate(node, key, operation));
    t.deepEqual(again.version, first.version);
    t.is(again.existed, first.existed);
    t.true(again.receipt.replayed);
  }
  const read = cluster.value(cluster.get('n2', key));
  t.is(text(read.value), 'between');
  t.deepEqual(read.version, between.version);
});

test('one operation id with two payloads is OP_MISMATCH, and changes nothing', (t) => {
  const cluster = new TestCluster();
  const key = cluster.key('n1');
  const opTime = cluster.opTime();
  cluster.mutated(cluster.mutate('n1', key, putOperation(opTime, 'a')));
  t.like(cluster.error(cluster.mutate('n1', key, putOperation(opTime, 'b'))), { code: 'OP_MISMATCH', definite: true });
  t.is(text(cluster.value(cluster.get('n1', key)).value), 'a');
});

test('an operation too old to deduplicate fails with TOO_OLD and reports the cutoff time', (t) => {
  const cluster = new TestCluster();
  const key = cluster.key('n1');
  const old = putOperation(cluster.opTime(), 'old');
  for (let i = 0; i < 40; i += 1) cluster.written('n1', key, `v${i}`);
  cluster.timeline.advance(HISTORY_LIFETIME_MS + 1);
  cluster.written('n1', key, 'newest');
  const error = cluster.error(cluster.mutate('n1', key, old));
  t.like(error, { code: 'TOO_OLD', definite: true, retryable: false });
  t.true(error.floor! >= old.id.time);
  const fresh = putOperation(cluster.opTime(), 'new');
  t.true(fresh.id.time > error.floor!);
  t.is(cluster.reply(cluster.mutate('n1', key, fresh)).kind, 'mutated');
});

test('a failed compare-and-set returns the current version, and its retry fails identically', (t) => {
  const cluster = new TestCluster();
  const key = cluster.key('n1');
  const first = cluster.written('n1', key, 'a');
  const create = putOperation(cluster.opTime(), 'b', { expect: 'absent' });
  const failed = cluster.reply(cluster.mutate('n1', key, create));
  t.like(failed, { kind: 'error', version: first.version });
  cluster.mutated(cluster.delete('n1', key));
  t.is(cluster.error(cluster.mutate('n2', key, create)).code, 'CONDITION_FAILED');
  t.is(cluster.value(cluster.get('n3', key)).value, null);
});

test('of two compare-and-sets on one version, one succeeds', (t) => {
  const cluster = new TestCluster();
  const key = cluster.key('n1');
  const { version } = cluster.written('n1', key, 'a');
  const answers = ['n1', 'n2', 'n3'].map((node) => cluster.put(node, key, `from ${node}`, { expect: version }));
  const replies = answers.map((answer) => cluster.reply(answer).kind);
  t.deepEqual(replies.sort(), ['error', 'error', 'mutated']);
});

test('queued writes to a key share one consensus round and receive individual replies', (t) => {
  const cluster = new TestCluster();
  const key = cluster.key('n1');
  const answers = Array.from({ length: 1 + COMBINED_OPERATIONS_MAX }, (_, i) =>
    // Avoid the node that owns the key, because its writes would bypass the per-key queue.
    cluster.put('n2', key, `v${i}`, { expect: 'absent' }),
  );
  const codes = answers.map((answer) => {
    const reply = cluster.reply(answer);
    return reply.kind === 'error' ? reply.error.code : reply.kind;
  });
  t.deepEqual(codes, ['mutated', ...Array.from({ length: COMBINED_OPERATIONS_MAX }, () => 'CONDITION_FAILED')]);
  const { ownerRounds, slowRounds } = cluster.of('n2').node.stats();
  t.true(ownerRounds + slowRounds <= 3, `${ownerRounds + slowRounds} rounds`);
});

test('operations that shared a round have versions of their own', (t) => {
  const cluster = new TestCluster();
  const key = cluster.key('n1');
  const answers = Array.from({ length: 5 }, (_, i) => cluster.put('n2', key, `v${i}`));
  const versions = answers.map((answer) => JSON.stringify(cluster.mutated(answer).version));
  t.is(new Set(versions).size, 5);
  t.is(text(cluster.value(cluster.get('n2', key)).value), 'v4');
});

test('competing coordinators of one key all finish, and every write is applied once', (t) => {
  const cluster = new TestCluster();
  const key = cluster.key('n1');
  const answers = ['n1', 'n2', 'n3', 'n1', 'n2', 'n3'].map((node, i) => cluster.put(node, key, `v${i}`));
  const versions = answers.map((answer) => JSON.stringify(cluster.mutated(answer).version));
  t.is(new Set(versions).size, 6);
});

test('a deleted key is absent, with the version of its tombstone', (t) => {
  const cluster = new TestCluster();
  const key = cluster.key('n1');
  cluster.written('n1', key, 'v');
  const deleted = cluster.mutated(cluster.delete('n2', key));
  t.like(deleted, { existed: true, receipt: { operation: 'delete' } });
  t.like(cluster.value(cluster.get('n3', key)), { value: null, version: deleted.version });
});

test('a read of a key that was never written returns a linearizable absence', (t) => {
  const cluster = new TestCluster();
  const read = cluster.value(cluster.get('n1', cluster.key()));
  t.like(read, { value: null, version: NO_VERSION, receipt: { guarantee: 'linearizable', rounds: 1 } });
});

test('rejected ballots from a node whose clock is ahead do not block writes by other nodes', (t) => {
  const cluster = new TestCluster({ forwardsWrites: false, trustsOwnClock: true });
  const key = cluster.key('n1');
  cluster.of('n3').clock.skewMs = 60_000;
  t.is(cluster.reply(cluster.put('n3', key, 'fast', { timeoutMs: 500 })).kind, 'error');
  t.is(cluster.reply(cluster.put('n1', key, 'right')).kind, 'mutated');
  t.is(text(cluster.value(cluster.get('n2', key)).value), 'right');
});

test('a node that uses a clock far ahead reports clock skew and writes nothing', (t) => {
  const cluster = new TestCluster({ trustsOwnClock: true, makesClaims: false });
  const key = cluster.key('n1');
  cluster.of('n1').clock.skewMs = 60_000;
  t.like(cluster.error(cluster.put('n1', key, 'fast')), { code: 'CLOCK_SKEW', definite: true });
  t.is(cluster.value(cluster.get('n2', key)).value, null);
});
