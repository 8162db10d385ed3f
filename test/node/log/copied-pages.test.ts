/** Tests the pages of a bulk copy, which bypass the WAL. Each restart checks every record and the saved summary. */
import test from 'ava';
import type { ReplicaRecord } from '../../../src/core/register/register.js';
import type { StreamedRecord } from '../../../src/core/register/replica-catch-up.js';
import { keyOfLeafIndexName } from '../../../src/core/repair/merkle-tree.js';
import { promiseOnly, recordOf } from '../../conformance/records.js';
import { keysOf, Machine, nothing } from './machine.js';

const always = (): boolean => true;
const pageOf = (keys: readonly string[], record = recordOf({}, 5)): StreamedRecord[] =>
  keys.map((key) => ({ key, ...record }));

/** Returns the keys that were left to the caller. */
function copy(
  machine: Machine,
  page: readonly StreamedRecord[],
  mayCreate: (key: string) => boolean = always,
): string[] {
  return machine.until((done) =>
    machine.replica.bulk.write(page, mayCreate, (left) => done(left.map(({ key }) => key))),
  );
}

function indexed(machine: Machine): string[] {
  return machine.until((done) =>
    machine.store.metadata('place', '', '', 1e6, (_, found) =>
      done(found.map(({ name }) => keyOfLeafIndexName(name)).sort()),
    ),
  );
}

test('copied values are not written to the WAL, and a checkpoint saves their summary and key filter', (t) => {
  const [machine, value] = [new Machine().run(), Buffer.from('a copied value')];
  t.deepEqual(copy(machine, pageOf(keysOf('k', 50), recordOf({ value }, 5))), []);
  t.false(machine.disk.copy().files.some((file) => Buffer.from(file).includes(value)));
  t.true(machine.run().restart());
  t.is(machine.index.keys.count, 50);
  t.is(machine.found(keysOf('k', 50)), 50);
  t.is(machine.lookups(['absent']), 0);
});

test('a copied page replaces no record, and leaves newer ones to the caller', (t) => {
  const machine = new Machine().run().put(['older'], recordOf({}, 4)).put(['newer'], recordOf({}, 6));
  machine.put(['promised'], promiseOnly).restart();
  machine.put(['cached'], recordOf({}, 6));
  const page = pageOf(['absent', 'cached', 'newer', 'older', 'promised', 'refused', 'twice', 'twice']);
  t.deepEqual(copy(machine, page, (key) => key !== 'refused').sort(), [
    'cached',
    'older',
    'promised',
    'refused',
    'twice',
  ]);
  t.deepEqual(indexed(machine), ['absent', 'cached', 'newer', 'older', 'twice']);
  t.deepEqual(machine.disk.synced('newer')!.accepted, recordOf({}, 6).accepted);
});

test('a read of a key in a copied page waits until the page is durable, and other keys do not wait', (t) => {
  const machine = new Machine().run();
  machine.disk.speed.storeMs = 1_000;
  machine.replica.bulk.write(pageOf(['copied']), always, nothing);
  machine.put(['first']).put(['second']);
  t.is(machine.disk.synced('copied'), undefined);
  t.truthy(machine.until<ReplicaRecord>((done) => machine.replica.durable('copied', done)).state);
  t.truthy(machine.disk.synced('copied'));
});

test('a removal in the WAL never deletes a later copy of its key', (t) => {
  for (let steps = 0; steps < 12; steps += 1) {
    const machine = new Machine().run().put(['k']).run();
    machine.restart();
    machine.until((done) => machine.replica.bulk.drop(['k'], always, done));
    machine.restart();
    machine.disk.speed.storeMs = 1_000;
    t.deepEqual(copy(machine.run(steps), pageOf(['k'])), []);
    machine.restart();
    t.deepEqual([machine.run().found(['k']), indexed(machine)], [1, ['k']], `${steps} steps`);
  }
});

test('after a power cut at any step of a copy under load, the records, their index and the summary agree', (t) => {
  for (let steps = 1; steps <= 80; steps += 1) {
    const machine = new Machine(steps, 400).run();
    const acknowledged: string[] = [];
    const copyForever = (page: number): void =>
      machine.replica.bulk.write(pageOf([`k${page % 40}`, `page${page}`]), always, () => {
        acknowledged.push(`page${page}`);
        copyForever(page + 2);
      });
    for (const first of [0, 1]) copyForever(first);
    machine.writeForever();
    machine.run(2 * steps).restart();
    t.is(machine.found(acknowledged), acknowledged.length);
    t.deepEqual(indexed(machine), [...machine.disk.keys].filter((key) => machine.disk.synced(key)!.state).sort());
    t.true(machine.run().restart());
  }
});

test('a store that has lost a copied page does not open', (t) => {
  const machine = new Machine().run();
  copy(machine, pageOf(['first']));
  const { records } = machine.disk.copy();
  copy(machine, pageOf(['second']));
  machine.put(['later']);
  machine.disk.replace({ ...machine.disk.copy(), records });
  t.throws(() => machine.restart(), { message: /has lost records that were copied/ });
});
