/** Tests the saved key filter and record summary with a real replica on a simulated disk. */
import test from 'ava';
import { emptyRecord } from '../../../src/core/register/register.js';
import { Ring } from '../../../src/core/placement/ring.js';
import { decodeCheckpoint, checkpointEntry } from '../../../src/node/log/checkpoints.js';
import { ballotAt, promiseOnly, recordOf, tombstone } from '../../conformance/records.js';
import { keysOf, Machine, nothing } from './machine.js';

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
    const { id, position } = decodeCheckpoint(machine.saved('checkpoint')[0]!.bytes);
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

test('at every step of checkpoints and restarts, a scan lists the written keys and only the others are known to be absent', (t) => {
  const machine = new Machine(1, 400).run();
  const keys = keysOf('k', 80);
  for (const [at, key] of keys.entries()) {
    machine.put([key]).run(machine.random.below(6));
    if (machine.random.chance(0.1)) machine.restart();
    const written = keys.slice(0, at + 1);
    t.deepEqual(
      keys.filter((one) => !machine.store.isKnownAbsent!(one)),
      written,
    );
    if (machine.random.chance(0.7)) continue;
    // The second scan must wait for the keys that the first one is flushing.
    machine.store.scan('', 1, nothing);
    const listed = machine.until((done) =>
      machine.store.scan('', 100, (_, { entries }) => done(entries.map((entry) => entry.key))),
    );
    t.deepEqual(listed, written.sort());
  }
});
