import test from 'ava';
import { CreatedKeys } from '../../../src/node/replica/created-keys.js';
import { NO_BALLOT, type Ballot } from '../../../src/core/register/ballot.js';
import { emptyRecord } from '../../../src/core/register/register.js';
import { GroupCommit, type NewRecord } from '../../../src/node/replica/group-commit.js';
import { recordCodec } from '../../../src/adapters/disk/record-codec.js';
import { RecordTable } from '../../../src/node/records/record-table.js';
import { ballotAt } from '../../core/register/operations.js';
import { FakeStore } from '../fake-store.js';
import { Timeline } from '../timeline.js';

function promiseOf(key: string, promised: Ballot, overwrites = false): NewRecord {
  return { key, record: { ...emptyRecord(NO_BALLOT), promised }, overwrites };
}

class Bench {
  readonly timeline = new Timeline();
  readonly store = new FakeStore(this.timeline);
  readonly fatal: Error[] = [];
  readonly log: string[] = [];
  readonly cache = new RecordTable(1 << 16, recordCodec, 1);
  readonly commit = new GroupCommit({
    cache: this.cache,
    created: new CreatedKeys(),
    piggyback: () => undefined,
    store: this.store,
    floor: () => NO_BALLOT,
    clock: this.timeline.clock(),
    onFatal: (error) => this.fatal.push(error),
  });

  /** Changes a key, and logs an event when the change is durable. */
  change(key: string, promised: Ballot, entry: string): void {
    this.commit.add(promiseOf(key, promised));
    this.wait(key, entry);
  }

  wait(key: string, entry: string): void {
    this.commit.whenDurable(this.cache.get(key)!.commit, () => this.log.push(entry));
  }

  /** Describes each written batch by its keys and the timestamps of their promised ballots. */
  get batches(): string[][] {
    return this.store.writes.map(({ records }) => records.map(({ key, record }) => `${key}@${record?.promised.time}`));
  }
}

test('changes from one event loop iteration are written once, in one batch', (t) => {
  const bench = new Bench();
  bench.change('a', ballotAt(1), 'a1');
  bench.change('b', ballotAt(1), 'b1');
  bench.change('a', ballotAt(2), 'a2');
  t.deepEqual(bench.batches, []);
  bench.timeline.settle();
  t.deepEqual(bench.batches, [['a@2', 'b@1']]);
  t.deepEqual(bench.log, ['a1', 'b1', 'a2']);
  t.is(bench.commit.commits, 1);
  t.is(bench.commit.recordsCommitted, 2);
});

test('a change is acknowledged only after its batch is on disk', (t) => {
  const bench = new Bench();
  bench.store.holdWrites = true;
  bench.change('a', ballotAt(1), 'a1');
  bench.timeline.settle();
  t.is(bench.batches.length, 1);
  t.deepEqual(bench.log, []);
  bench.store.release();
  bench.timeline.settle();
  t.deepEqual(bench.log, ['a1']);
});

test('changes made during a write form the next batch, with the latest record of each key', (t) => {
  const bench = new Bench();
  bench.store.holdWrites = true;
  bench.change('a', ballotAt(1), 'a1');
  bench.timeline.settle();
  for (const time of [2, 3]) {
    bench.change('a', ballotAt(time), `a${time}`);
    bench.change('b', ballotAt(time), `b${time}`);
    bench.timeline.settle();
  }
  t.is(bench.batches.length, 1);
  bench.store.release();
  bench.timeline.settle();
  t.deepEqual(bench.batches, [['a@1'], ['a@3', 'b@3']]);
  t.deepEqual(bench.log, ['a1']);
  bench.store.release();
  bench.timeline.settle();
  t.deepEqual(bench.log, ['a1', 'a2', 'b2', 'a3', 'b3']);
});

test('a read of a record that is being committed does not wait for the following commit', (t) => {
  const bench = new Bench();
  bench.store.holdWrites = true;
  bench.change('a', ballotAt(1), 'written');
  bench.timeline.settle();
  bench.wait('a', 'a reader');
  bench.change('b', ballotAt(1), 'later');
  bench.store.release();
  bench.timeline.settle();
  t.deepEqual(bench.log, ['written', 'a reader']);
});

test('a read of a record that changed again during a commit waits until the new change is durable', (t) => {
  const bench = new Bench();
  bench.store.holdWrites = true;
  bench.change('a', ballotAt(1), 'first');
  bench.timeline.settle();
  bench.change('a', ballotAt(2), 'second');
  bench.wait('a', 'a reader');
  bench.store.release();
  bench.timeline.settle();
  t.deepEqual(bench.log, ['first']);
  bench.store.release();
  bench.timeline.settle();
  t.deepEqual(bench.log, ['first', 'second', 'a reader']);
});

test('a record that changed while its earlier state was written is not durable when that write ends', (t) => {
  const bench = new Bench();
  bench.store.holdWrites = true;
  bench.change('a', ballotAt(1), 'first');
  bench.timeline.settle();
  bench.change('a', ballotAt(2), 'second');
  bench.store.release();
  bench.timeline.settle();
  bench.wait('a', 'a late reader');
  t.deepEqual(bench.log, ['first']);
  bench.store.release();
  bench.timeline.settle();
  t.deepEqual(bench.log, ['first', 'second', 'a late reader']);
});

test('waiting for a durable commit completes synchronously', (t) => {
  const bench = new Bench();
  bench.change('a', ballotAt(1), 'a1');
  bench.timeline.settle();
  bench.wait('a', 'now');
  t.deepEqual(bench.log, ['a1', 'now']);
});

test('a disk write failure is fatal and stops all acknowledgements', (t) => {
  const bench = new Bench();
  bench.store.holdWrites = true;
  bench.change('a', ballotAt(1), 'a1');
  bench.timeline.settle();
  bench.change('b', ballotAt(1), 'b1');
  bench.store.failure = new Error('no space left');
  bench.store.release();
  bench.timeline.settle();
  t.deepEqual(
    bench.fatal.map(({ message }) => message),
    ['no space left'],
  );
  bench.store.failure = null;
  bench.store.holdWrites = false;
  bench.change('c', ballotAt(1), 'c1');
  bench.wait('a', 'later');
  bench.timeline.settle();
  t.deepEqual(bench.log, []);
  t.is(bench.batches.length, 1);
});

test('whenIdle() waits until nothing is left to write', (t) => {
  const bench = new Bench();
  const note = (what: string) => (): void => {
    bench.log.push(what);
  };
  bench.commit.whenIdle(note('idle from the start'));
  bench.store.holdWrites = true;
  bench.change('a', ballotAt(1), 'a1');
  bench.timeline.settle();
  bench.change('b', ballotAt(1), 'b1');
  bench.commit.whenIdle(note('idle'));
  bench.store.release();
  bench.timeline.settle();
  t.deepEqual(bench.log, ['idle from the start', 'a1']);
  bench.store.release();
  bench.timeline.settle();
  t.deepEqual(bench.log, ['idle from the start', 'a1', 'b1', 'idle']);
});

test('a key created and then overwritten in one commit is stored in its final state, as a new key', (t) => {
  const bench = new Bench();
  bench.commit.add(promiseOf('a', ballotAt(1)));
  bench.commit.addFramed(promiseOf('a', ballotAt(2), true));
  bench.timeline.settle();
  t.deepEqual(bench.batches, [['a@2']]);
  t.false(bench.store.writes[0]!.records[0]!.overwrites);
});

test('a lock in the same commit as a write does not hide the write from watchers', (t) => {
  const bench = new Bench();
  const steps = { a: [false, true], b: [true, false], c: [true, true] };
  for (const [key, flags] of Object.entries(steps))
    for (const keepsValue of flags) bench.commit.add({ ...promiseOf(key, ballotAt(1)), keepsValue });
  bench.timeline.settle();
  t.deepEqual(
    bench.store.writes[0]!.records.map(({ keepsValue }) => keepsValue),
    [false, false, true],
  );
});
