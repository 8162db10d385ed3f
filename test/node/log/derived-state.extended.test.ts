/** Tests the saved key filter and record summary with a real replica on a simulated disk. */
import test from 'ava';
import { recordCodec } from '../../../src/adapters/disk/record-codec.js';
import { replicationCodec } from '../../../src/adapters/wire/replication-codec.js';
import { NO_BALLOT } from '../../../src/core/register/ballot.js';
import { emptyRecord, type ReplicaRecord } from '../../../src/core/register/register.js';
import { Ring } from '../../../src/core/ring.js';
import { checkpointFrom, checkpointEntry } from '../../../src/node/log/checkpoints.js';
import { MerkleIndex } from '../../../src/node/repair/merkle-index.js';
import { Replica } from '../../../src/node/replica/replica.js';
import type { CoordinatorContext } from '../../../src/node/requests/coordinator-context.js';
import type { LoggedStore, MetadataChange, MetadataEntry, Store, StoreChange } from '../../../src/ports/store.js';
import { ballotAt, promiseOnly, recordOf, tombstone } from '../../conformance/records.js';
import { checkSavedSummary } from '../../sim/checkers/saved-summary.js';
import { clockOf, MachineClock } from '../../sim/cluster/sim-clock.js';
import { SimDisk } from '../../sim/cluster/sim-disk.js';
import { TimingScheduler } from '../../sim/cluster/timing-scheduler.js';
import { Prng } from '../../sim/plan/prng.js';
import { NULL_OBSERVER } from '../../sim/checkers/observer.js';

const nothing = (): void => undefined;
const log = { debug: nothing, info: nothing, warn: nothing, error: nothing };
const RING = new Ring({ nodes: ['n1', 'n2', 'n3'], replicas: 3 });
const self = { node: 'n1', incarnation: ballotAt(1).incarnation };
/** The tests replace records in any order, which only this cause allows. */
const UNCHECKED = 'drop';
const keysOf = (prefix: string, length: number): string[] => Array.from({ length }, (_, at) => `${prefix}${at}`);

function onFatal(error: Error): never {
  throw error;
}

class Machine {
  readonly #scheduler = new TimingScheduler();
  readonly random: Prng;
  readonly disk: SimDisk;
  #host = { dead: false, paused: false, keep: nothing };
  #time = 10;
  store!: Store;
  replica!: Replica;
  index!: MerkleIndex;

  constructor(seed = 1, segmentBytes = 1e8) {
    this.random = new Prng(seed, 'disk');
    this.disk = new SimDisk(
      'n1',
      this.#scheduler,
      this.random,
      { writeMs: 1, readMs: 0.1 },
      segmentBytes,
      NULL_OBSERVER,
    );
    this.restart();
  }

  /** Cuts the power, and checks every record and the summary. Returns whether the node started without a scan. */
  restart(ring = RING): boolean {
    this.#host.dead = true;
    this.disk.crash();
    this.#host = { dead: false, paused: false, keep: nothing };
    const clock = clockOf(new MachineClock(this.#scheduler, 0), this.#host);
    const store = this.until<LoggedStore>((done) => this.disk.open(this.#host, { clock, log, policy: 'PC/EC' }, done));
    checkSavedSummary(store, this.disk, () => ring);
    const replica = new Replica({
      self,
      clock,
      store,
      log,
      onFatal,
      recordCodec,
      ownerWriteCodec: replicationCodec,
      random: this.random,
      cacheBytesMax: 1e5,
      floor: ballotAt(1),
      piggyback: () => undefined,
    });
    const context = { self, clock, replica } as CoordinatorContext;
    const throttle = { run: (work: () => void) => work() };
    const index = new MerkleIndex({ context, ring, store, throttle, onFatal });
    replica.watchedBy({
      changed: (change) => {
        index.trackAhead(change.key, change.after);
        index.changed(change);
      },
      ownerWriteApplied: nothing,
      late: nothing,
      summarize: () => index.summarize(),
    });
    [this.store, this.replica, this.index] = [store, replica, index];
    index.start();
    return index.forest.isComplete;
  }

  until<T>(begin: (done: (result: T) => void) => void): T {
    const results: T[] = [];
    begin((result) => results.push(result));
    while (results.length === 0) this.#scheduler.next()!.run();
    return results[0]!;
  }

  /** By default, runs until all scans and checkpoints have ended. */
  run(steps = 5_000): this {
    for (let step = 0; step < steps; step += 1) this.#scheduler.next()?.run();
    return this;
  }

  put(keys: readonly string[], record: ReplicaRecord = recordOf({}, ++this.#time)): this {
    let left = keys.length;
    this.until<null>((done) => {
      for (const key of keys)
        this.replica.learn(
          UNCHECKED,
          key,
          () => record,
          () => --left === 0 && done(null),
        );
    });
    return this;
  }

  /** Writes as a release without summaries does. */
  putUnsummarized(records: readonly StoreChange[]): this {
    this.until((done) => this.store.write({ records, metadata: [] }, done));
    return this;
  }

  writeForever(): void {
    const records = [recordOf({}, ++this.#time), tombstone, promiseOnly, emptyRecord(NO_BALLOT)];
    this.replica.learn(
      UNCHECKED,
      `k${this.random.below(40)}`,
      () => records[this.random.below(4)]!,
      () => this.writeForever(),
    );
    // A scan flushes records between checkpoints.
    if (this.random.chance(0.1)) this.store.scan('', 1, nothing);
  }

  saved(prefix: string): readonly MetadataEntry[] {
    return this.until((done) => this.store.metadata('log', prefix, '', 1_000, (_, metadata) => done(metadata)));
  }

  /** Changes the backing store without the WAL. */
  tamper(metadata: readonly MetadataChange[], records: readonly StoreChange[] = []): void {
    const copy = this.disk.copy();
    this.until((done) => copy.records.storeFor(this.#host).write({ records, metadata }, done));
    this.disk.replace(copy);
  }

  /** Counts the keys for which a read finds a record. */
  found(keys: readonly string[]): number {
    return this.until((done) => this.store.read(keys, (_, records) => done(records.filter(Boolean).length)));
  }

  /** Counts the absent keys that a read looks up in the backing store, by planting records there. */
  lookups(keys: readonly string[]): number {
    this.tamper(
      [],
      keys.map((key) => ({ key, record: tombstone })),
    );
    return this.found(keys);
  }
}

test('after a power cut at any step, every key is found and the saved summary equals a rebuilt one', (t) => {
  for (let steps = 1; steps <= 60; steps += 1) {
    for (const keepsUnsynced of [true, false]) {
      const machine = new Machine(1, 400).run();
      machine.disk.keepsUnsynced = keepsUnsynced;
      for (const life of [steps, 60]) {
        machine.writeForever();
        machine.writeForever();
        t.true(machine.run(life).restart(), `${steps} steps`);
      }
    }
  }
});

test('a power cut at any step of a rebuild under load leaves a correct summary or none', (t) => {
  const outcomes = new Set<boolean>();
  for (let steps = 1; steps <= 60; steps += 1) {
    const machine = new Machine(steps, 400).putUnsummarized(
      keysOf('k', 30).map((key) => ({ key, record: promiseOnly })),
    );
    t.false(machine.restart());
    machine.writeForever();
    machine.writeForever();
    outcomes.add(machine.run(steps).restart());
  }
  t.is(outcomes.size, 2);
});

test('a restart restores the key counts and the keys with pending promises, and the grown Bloom filter skips absent keys', (t) => {
  const machine = new Machine().run().put(keysOf('k', 4_000)).put(['promised'], promiseOnly).run();
  t.true(machine.put(['k1'], emptyRecord(ballotAt(1))).restart());
  t.is(machine.index.keys.count, 3_999);
  t.deepEqual(machine.index.ahead('').keys, ['promised']);
  t.true(machine.lookups(keysOf('absent', 1_000)) < 10);
});

test('a checkpoint saves only the changes, and old deltas are deleted', (t) => {
  const machine = new Machine().run().put(keysOf('k', 500)).run();
  const before = new Set(
    machine
      .put(['k0'])
      .run()
      .saved('')
      .map(({ name }) => name),
  );
  const added = machine
    .put(['new'])
    .run()
    .saved('')
    .filter(({ name }) => !before.has(name));
  t.deepEqual(
    added.map(({ bytes }) => bytes.length < 100),
    [true, true],
  );
  for (let round = 0; round < 200; round += 1) machine.put(['k0']).run(50);
  t.true(machine.saved('summary/').length < 100);
  t.true(machine.restart());
});

test('the key Bloom filter drops removed keys, and keeps those written during its rebuild', (t) => {
  const keys = keysOf('old', 10_000);
  const machine = new Machine().run().put(keysOf('z', 1_100));
  machine.putUnsummarized(keys.map((key) => ({ key, record: tombstone }))).run();
  machine.putUnsummarized(keys.map((key) => ({ key, record: null })));
  for (const key of keysOf('a', 20)) {
    machine.putUnsummarized([{ key, record: tombstone }]);
    machine.store.scan('', 1, nothing);
  }
  machine.run().restart();
  t.true(machine.lookups(keys) < 100);
});

const STALE: Record<string, (machine: Machine) => void> = {
  'an older release wrote and crashed': (machine) =>
    void machine.putUnsummarized([{ key: 'k0', record: recordOf({}, 99) }]),
  'an older release took a checkpoint': (machine) => {
    const { id, position } = checkpointFrom(machine.saved('checkpoint')[0]!.bytes);
    machine.tamper([checkpointEntry({ id, position })]);
  },
  'chunks are damaged': (machine) => {
    const chunks = ['filter/', 'summary/'].map((prefix) => machine.saved(prefix).at(-1)!);
    machine.tamper(chunks.map(({ name, bytes }) => ({ space: 'log', name, bytes: bytes.with(-4, ~bytes.at(-4)!) })));
  },
  'chunks are missing': (machine) => {
    machine.tamper(
      ['filter/', 'summary/'].map((prefix) => ({
        space: 'log',
        name: machine.saved(prefix).at(-1)!.name,
        bytes: null,
      })),
    );
  },
};

for (const [cause, apply] of Object.entries(STALE))
  test(`the saved record summary is rebuilt once if ${cause}`, (t) => {
    const machine = new Machine().run().put(keysOf('k', 50)).run();
    apply(machine);
    t.false(machine.restart());
    t.true(machine.run().restart());
    t.is(machine.index.keys.count, 50);
    t.is(machine.lookups(['absent']), 0);
  });

test('the saved record summary is rebuilt once if the ring layout changed', (t) => {
  const ring = new Ring({ nodes: ['n1', 'n2', 'n3', 'n4'], replicas: 3 });
  const machine = new Machine().run().put(keysOf('k', 50)).run();
  t.false(machine.restart(ring));
  t.true(machine.run().restart(ring));
});

test('the saved state is discarded if the WAL has lost entries that were already flushed', (t) => {
  const machine = new Machine().run().put(['first']).run();
  const { files } = machine.disk.copy();
  machine.put(['flushed']).until((done) => machine.store.scan('', 1, done));
  machine.disk.replace({ ...machine.disk.copy(), files });
  t.false(machine.restart());
  machine.put(['next']).restart();
  t.is(machine.found(['first', 'flushed', 'next']), 3);
});

test('replay keeps a byte order mark at the start of a key', (t) => {
  const machine = new Machine().run().put(['\uFEFFkey'], promiseOnly);
  machine.restart();
  t.is(machine.found(['\uFEFFkey']), 1);
  t.deepEqual(machine.index.ahead('').keys, ['\uFEFFkey']);
});
