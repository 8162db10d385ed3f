import assert from 'node:assert/strict';
import test from 'ava';
import { NO_BALLOT, type Ballot } from '../../../src/core/register/ballot.js';
import { lwwState } from '../../../src/core/register/mutation.js';
import { applyOwnerWrite, type OwnerWriteMessage } from '../../../src/core/register/owner-path.js';
import type { PeerMessage } from '../../../src/core/register/peer-message.js';
import { State } from '../../../src/core/register/state.js';
import { CREATED_KEYS_MAX } from '../../../src/node/replica/created-keys.js';
import { Replica } from '../../../src/node/replica/replica.js';
import type { RecordChange } from '../../../src/node/replica/record-watcher.js';
import { ballotAt, bytes, deleteOperation, putOperation, stateWith, text } from '../../core/register/operations.js';
import { encodeRecord, recordCodec } from '../../../src/adapters/disk/record-codec.js';
import { replicationCodec } from '../../../src/adapters/wire/replication-codec.js';
import { FakeStore } from '../fake-store.js';
import { RecordingSink } from '../recording-sink.js';
import { Timeline } from '../timeline.js';
import { fc } from '../../property-testing.js';

const stateOf = (value: string): State => stateWith(State.absent(0), { value: bytes(value) });
const accept = (key: string, ballot: Ballot, value = `v${ballot.time}`): PeerMessage => ({
  kind: 'accept',
  key,
  ballot,
  state: stateOf(value),
});
const prepare = (key: string, ballot: Ballot): PeerMessage => ({ kind: 'prepare', key, ballot });
const read = (key: string, known = NO_BALLOT): PeerMessage => ({ kind: 'read', key, known });

class Bench {
  readonly timeline = new Timeline();
  readonly store = new FakeStore(this.timeline);
  readonly sink = new RecordingSink();
  readonly fatal: Error[] = [];
  readonly alarms: object[] = [];
  readonly changes: RecordChange[] = [];
  readonly late: PeerMessage[] = [];
  onChanged: () => void = () => undefined;
  readonly replica: Replica;

  constructor(cacheBytesMax = 1_000_000, memoryScale = 1) {
    const ignore = (): void => undefined;
    this.replica = new Replica({
      piggyback: () => undefined,
      self: { node: 'n1', incarnation: 'a'.repeat(16) },
      clock: this.timeline.clock(),
      store: this.store,
      random: { unit: () => 0.5, hex64: () => 'b'.repeat(16) },
      cacheBytesMax,
      memoryScale,
      ownerWriteCodec: replicationCodec,
      recordCodec,
      floor: NO_BALLOT,
      log: { debug: ignore, info: ignore, warn: ignore, error: (fields) => this.alarms.push(fields) },
      onFatal: (error) => this.fatal.push(error),
    });
    this.replica.watchedBy({
      changed: (change) => {
        this.changes.push(change);
        this.onChanged();
      },
      ownerWriteApplied: ignore,
      late: (message) => this.late.push(message),
    });
  }

  handle(...messages: PeerMessage[]): void {
    for (const message of messages) this.replica.handle(message, this.sink, this.sink.heard.length);
  }

  /** Returns the kinds of all replies so far, in order. */
  after(...messages: PeerMessage[]): string[] {
    this.handle(...messages);
    this.timeline.settle();
    return this.sink.heard.map(({ reply }) => reply.kind);
  }
}

test('a replica acknowledges a Paxos accept only once the record is on disk', (t) => {
  const bench = new Bench();
  bench.store.holdWrites = true;
  t.deepEqual(bench.after(accept('k', ballotAt(10))), []);
  bench.store.release();
  t.deepEqual(bench.after(), ['accepted']);
  t.deepEqual(bench.store.records.get('k')?.accepted, ballotAt(10));
});

test('a prepare is answered with the previous record, once the promise is on disk', (t) => {
  const bench = new Bench();
  bench.after(accept('k', ballotAt(10)));
  bench.store.holdWrites = true;
  t.deepEqual(bench.after(prepare('k', ballotAt(20))), ['accepted']);
  bench.store.release();
  bench.timeline.settle();
  t.like(bench.sink.heard[1]?.reply, { kind: 'promised', accepted: ballotAt(10), incarnation: 'a'.repeat(16) });
  t.deepEqual(bench.store.records.get('k')?.promised, ballotAt(20));
});

for (const [what, message, kind] of [
  ['a read', read('k'), 'found'],
  ['a promise', prepare('k', ballotAt(30)), 'promised'],
  ['the rejection of a superseded write', accept('k', ballotAt(5)), 'nack'],
  ['the same accept again', accept('k', ballotAt(10)), 'accepted'],
  ['the refusal of an older prepare', prepare('k', ballotAt(5)), 'nack'],
] as const) {
  test(`${what} waits for the unsynced accept of its key`, (t) => {
    const bench = new Bench();
    bench.store.holdWrites = true;
    t.deepEqual(bench.after(accept('k', ballotAt(10)), message), []);
    for (let batch = 0; batch < 2; batch += 1) {
      bench.store.release();
      bench.timeline.settle();
    }
    t.deepEqual(
      bench.sink.heard.map(({ reply }) => reply.kind),
      ['accepted', kind],
    );
  });
}

test('a rejection caused by a tombstone purge is sent only once the purge is on disk', (t) => {
  const bench = new Bench();
  bench.after(accept('k', ballotAt(10), 'gone'), read('other', ballotAt(1)));
  const tombstone = bench.store.records.get('k')!;
  bench.store.records.set('deleted', { ...tombstone, state: State.absent(0) });
  bench.store.holdWrites = true;
  bench.replica.collect('deleted', ballotAt(10), ballotAt(1_000).time, () => undefined);
  const before = bench.after();
  t.deepEqual(bench.after(accept('other', ballotAt(5))), before);
  bench.store.release();
  t.deepEqual(bench.after(), [...before, 'nack']);
  t.like(bench.sink.heard.at(-1)?.reply, { promised: ballotAt(10), accepted: NO_BALLOT });
});

test('an unsynced write does not delay replies for other keys', (t) => {
  const bench = new Bench();
  bench.store.holdWrites = true;
  t.deepEqual(bench.after(accept('k', ballotAt(10)), read('other', ballotAt(1))), ['found']);
});

test('a read omits the value if the coordinator already has that ballot', (t) => {
  const bench = new Bench();
  bench.after(accept('k', ballotAt(10)));
  t.deepEqual(bench.after(read('k', ballotAt(10)), read('absent')), ['accepted', 'same', 'same']);
});

test('cache misses from one event loop iteration are loaded in one batch, without duplicates', (t) => {
  const bench = new Bench();
  bench.after(read('a'), read('b'), read('a'), prepare('c', ballotAt(1)));
  t.deepEqual(bench.store.reads, [['a', 'b', 'c']]);
  t.is(bench.sink.heard.length, 4);
});

test('messages that arrive while a key is loading are applied in order', (t) => {
  const bench = new Bench();
  bench.store.holdReads = true;
  t.deepEqual(bench.after(accept('k', ballotAt(10))), []);
  t.deepEqual(bench.after(accept('k', ballotAt(20)), read('k', ballotAt(20))), []);
  bench.store.release();
  t.deepEqual(bench.after(), ['accepted', 'accepted', 'same']);
  t.is(bench.store.reads.length, 1);
});

test('a restarted replica finds its records on disk', (t) => {
  const bench = new Bench();
  bench.after(accept('k', ballotAt(10)));
  const restarted = new Bench();
  restarted.store.records.set('k', bench.store.records.get('k')!);
  restarted.after(read('k', ballotAt(10)));
  t.deepEqual(restarted.after(accept('k', ballotAt(9))), ['same', 'nack']);
});

test('an unsynced record is never evicted, however small the cache', (t) => {
  const bench = new Bench(1);
  bench.store.holdWrites = true;
  bench.after(accept('k', ballotAt(10)));
  bench.after(read('a'), read('b'), read('c'), accept('k', ballotAt(5)), read('k', ballotAt(10)));
  for (let batch = 0; batch < 3; batch += 1) {
    bench.store.release();
    bench.timeline.settle();
  }
  const answers = bench.sink.heard.map(({ reply }) => reply.kind).sort();
  t.deepEqual(answers, ['accepted', 'nack', 'same', 'same', 'same', 'same']);
});

test('a key that is evicted and requested again during its load callbacks is not loaded twice', (t) => {
  const bench = new Bench(1);
  bench.store.holdWrites = true;
  bench.after(accept('dirty', ballotAt(10)));
  bench.replica.newest('k', () => {
    bench.handle(accept('dirty', ballotAt(11)), accept('dirty', ballotAt(12)), prepare('k', ballotAt(15)));
  });
  bench.after(accept('k', ballotAt(20)));
  t.is(bench.store.reads.flat().filter((key) => key === 'k').length, 1);
  for (let batch = 0; batch < 3; batch += 1) {
    bench.store.release();
    bench.timeline.settle();
  }
  const ofPrepare = bench.sink.heard.map(({ reply }) => reply).find(({ kind }) => kind === 'nack');
  t.like(ofPrepare, { promised: ballotAt(20), accepted: ballotAt(20) });
  t.deepEqual(bench.store.records.get('k')?.accepted, ballotAt(20));
});

test('a changed record stays cached even if change observers load other keys', (t) => {
  const bench = new Bench(1);
  bench.store.holdWrites = true;
  bench.after(accept('dirty', ballotAt(10)));
  bench.onChanged = () => {
    bench.onChanged = () => undefined;
    bench.handle(accept('dirty', ballotAt(11)), accept('dirty', ballotAt(12)));
  };
  bench.after(accept('k', ballotAt(20)));
  bench.after(prepare('k', ballotAt(15)));
  for (let batch = 0; batch < 3; batch += 1) {
    bench.store.release();
    bench.timeline.settle();
  }
  t.true(bench.sink.heard.some(({ reply }) => reply.kind === 'nack' && reply.accepted.time === 20));
});

test('newest() returns a change immediately, and durable() only after the sync', (t) => {
  const bench = new Bench();
  bench.after(read('k'));
  bench.store.holdWrites = true;
  bench.handle(accept('k', ballotAt(10)));
  const seen: string[] = [];
  bench.replica.newest('k', ({ accepted }) => seen.push(`newest ${accepted.time}`));
  bench.replica.durable('k', ({ accepted }) => seen.push(`durable ${accepted.time}`));
  bench.timeline.settle();
  t.deepEqual(seen, ['newest 10']);
  bench.store.release();
  bench.timeline.settle();
  t.deepEqual(seen, ['newest 10', 'durable 10']);
});

test('a replica rejects and logs a second, different state under the same ballot', (t) => {
  const bench = new Bench();
  t.deepEqual(bench.after(accept('k', ballotAt(10), 'one'), accept('k', ballotAt(10), 'two')), ['accepted', 'alarm']);
  t.like(bench.alarms[0], { key: 'k' });
});

test('a disk read failure is fatal and produces no reply', (t) => {
  const bench = new Bench();
  bench.store.failure = new Error('input/output error');
  t.deepEqual(bench.after(read('k')), []);
  t.is(bench.fatal.length, 1);
});

test('applying batched writes in place produces the same records as the pure protocol function', async (t) => {
  const context = { now: 100, windowSize: 4, lifetime: 1_000 };
  const write = fc.record({
    value: fc.option(fc.string({ maxLength: 40 })),
    expect: fc.constantFrom(null, 'absent' as const),
  });
  const holds = fc.property(fc.array(write, { minLength: 1, maxLength: 12 }), (writes) => {
    const bench = new Bench();
    bench.after(accept('k', ballotAt(10)));
    const expected = [bench.store.records.get('k')!];
    const messages = writes.map(({ value, expect }, i): OwnerWriteMessage => {
      const operation = value === null ? deleteOperation(20 + i, { expect }) : putOperation(20 + i, value, { expect });
      expected.push(applyOwnerWrite(expected[i]!, operation, context)!.record);
      return { kind: 'ownerWrite', key: 'k', parent: expected[i]!.accepted, operation };
    });
    const { ownerPath } = bench.replica;
    ownerPath.applyOwnerWrites(ownerPath.pack({ context, messages }), 'n2', () => undefined);
    bench.timeline.settle();
    const made = bench.store.writes.at(-1)!.frames![0]!.changes.map(({ record }) => record!);
    assert.deepEqual(made.map(encodeRecord), expected.slice(1).map(encodeRecord));
  });
  await t.notThrowsAsync(fc.assert(holds));
});

test('a cached read is unaffected by later writes and decodes recent operation IDs only if needed', (t) => {
  const bench = new Bench();
  const state = lwwState(putOperation(10, 'old'));
  bench.after({ kind: 'accept', key: 'k', ballot: ballotAt(10), state });
  const request = { kind: 'get', key: 'k', level: 'ONE', allowStale: false, timeoutMs: 1 } as const;
  const seen = { accepted: ballotAt(10), version: state.version };
  const found = [{}, { after: seen }, { includesState: true as const }].map(
    (more) => bench.replica.cachedDurable({ ...request, ...more })!.state!,
  );
  bench.after(accept('k', ballotAt(11), 'new'.repeat(10)));
  t.deepEqual(
    found.map(({ value, window }) => [text(value), window.size]),
    [
      ['old', 0],
      ['old', 1],
      ['old', 1],
    ],
  );
});

/** Returns a replica that has the key `k` on disk but not in its cache. */
function uncached(): Bench {
  const bench = new Bench();
  bench.store.records.set('k', { promised: ballotAt(10), accepted: ballotAt(10), state: stateOf('v'), maxOpTime: 0 });
  return bench;
}

test('a replica confirms a ballot from the header, and caches the record once the key is read again', (t) => {
  const bench = uncached();
  t.deepEqual([bench.after(read('k', ballotAt(10))), bench.store.reads], [['same'], []]);
  bench.after(read('k', ballotAt(10)));
  bench.store.holdReads = true;
  t.deepEqual(bench.after(read('k', ballotAt(10))), ['same', 'same', 'same']);
});

test('a read of an uncached key with another ballot returns the value', (t) => {
  const bench = uncached();
  bench.after(read('k', ballotAt(5)));
  t.like(bench.sink.heard[0]!.reply, { kind: 'found', state: { value: bytes('v') } });
});

test('listing the ballot of a key never loads its record', (t) => {
  const bench = uncached();
  const times: number[] = [];
  for (let i = 0; i < 3; i += 1) {
    bench.replica.accepted('k', ({ time }) => times.push(time));
    bench.after();
  }
  t.deepEqual([times, bench.store.reads], [[10, 10, 10], []]);
});

test('a header that shows a concurrent write is confirmed only once the write is on disk', (t) => {
  const bench = uncached();
  const { store } = bench;
  store.holdReads = store.holdWrites = true;
  const held = bench.after(read('k', ballotAt(20)));
  store.holdReads = false;
  bench.after(accept('k', ballotAt(20)));
  store.records.set('k', store.writes[0]!.records[0]!.record!);
  store.release(1);
  t.deepEqual([held, bench.after()], [[], []]);
  store.release();
  t.deepEqual(bench.after(), ['accepted', 'same']);
});

test('a replica with less memory remembers fewer created keys', (t) => {
  const { created } = new Bench(undefined, 4 / CREATED_KEYS_MAX).replica;
  for (const key of 'abcde') created.add(key);
  t.deepEqual([created.remembers(0), created.remembers(1)], [false, true]);
});
