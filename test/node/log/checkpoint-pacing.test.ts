/** A periodic checkpoint leaves time for requests, but nothing waits for its pauses. */
import test from 'ava';
import { recordCodec } from '../../../src/adapters/disk/record-codec.js';
import { Checkpoints } from '../../../src/node/log/checkpoints.js';
import { PendingChanges } from '../../../src/node/log/pending-changes.js';
import type { StoreBatch } from '../../../src/ports/store.js';
import { FakeClock } from '../../client/fake-clock.js';
import { recordOf } from '../../conformance/records.js';
import { keysOf, nothing } from './machine.js';

const SLICE_MS = 50;
const RECORDS = 10 * 2_048;

/** Runs a periodic checkpoint of ten slices until just after the first one is written. */
async function startCheckpoint() {
  const [clock, pending, stored] = [new FakeClock(), new PendingChanges(recordCodec, 1), new Set<string>()];
  pending.add({ records: keysOf('k', RECORDS).map((key) => ({ key, record: recordOf({}, 1) })), metadata: [] });
  const log = { isAhead: true, isLong: false, assertCheckpoint: nothing, release: nothing };
  const journal = { takeUpdate: () => ({ chunks: [], deletions: [] }), flushed: nothing };
  const write = ({ records }: StoreBatch, done: (error: null) => void) =>
    clock.setTimer(SLICE_MS, () => {
      for (const { key } of records) stored.add(key);
      done(null);
    });
  const retries = { run: (operation: (done: unknown) => void, done: unknown) => operation(done) };
  const deps = { store: { write }, log, pending, filter: journal, summary: journal, clock, retries, onEnd: nothing };
  const checkpoints = new Checkpoints(deps as unknown as ConstructorParameters<typeof Checkpoints>[0]);
  checkpoints.changed();
  await clock.pass(10_000 + SLICE_MS + 1);
  return { checkpoints, clock, log, stored };
}

test('a periodic checkpoint works half of the time', async (t) => {
  const { checkpoints, clock, stored } = await startCheckpoint();
  await clock.pass(9 * SLICE_MS);
  t.is(stored.size, RECORDS / 2);
  await clock.pass(11 * SLICE_MS);
  t.is(stored.size, RECORDS);
  t.false(checkpoints.isRunning);
});

test('a checkpoint stops pausing when the log grows long or the store closes', async (t) => {
  const [long, closing] = [await startCheckpoint(), await startCheckpoint()];
  long.log.isLong = true;
  closing.checkpoints.stopPausing();
  for (const { clock, stored } of [long, closing]) {
    await clock.pass(10 * SLICE_MS);
    t.is(stored.size, RECORDS);
  }
});

test('a flush for a query does not wait for a pause', async (t) => {
  const { checkpoints } = await startCheckpoint();
  t.plan(1);
  checkpoints.flush(new PendingChanges(recordCodec, 1).unlisted(), (error) => t.is(error, null));
});
