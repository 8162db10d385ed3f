/** A running store survives errors that precede a write, and stops the node at once after a failed sync. */
import fs, { mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import test, { type ExecutionContext } from 'ava';
import { DamagedStore } from '../../../src/adapters/disk/store-failures.js';
import { systemClock } from '../../../src/adapters/system/system-clock.js';
import { TransientFailure } from '../../../src/core/storage/transient-failure.js';
import { STOP_TIMEOUT_MS } from '../../../src/node/log/store-retries.js';
import type { Store } from '../../../src/ports/store.js';
import { textOf, textRecord } from '../../conformance/records.js';
import { EVERYTHING, headers, read, scan, write } from '../../conformance/store-calls.js';
import { until } from '../../until.js';
import { openedNodeStore } from './opened-node-store.js';

interface Fault {
  readonly call: 'open' | 'sync' | 'read';
  readonly path: RegExp;
  readonly code: string;
}

let fault: Fault | undefined;

function check(call: Fault['call'], path: unknown): void {
  if (fault?.call === call && fault.path.test(String(path)))
    throw Object.assign(new Error(`${fault.code}: injected`), { code: fault.code, syscall: call });
}

const [{ openSync, readSync }, { open }] = [{ ...fs }, { ...fs.promises }];
const paths = new Map<number, unknown>();
Object.assign(fs, {
  openSync: (...given: Parameters<typeof openSync>) => (check('open', given[0]), openSync(...given)),
  readSync: (...given: Parameters<typeof readSync>) => (check('read', paths.get(given[0])), readSync(...given)),
});
fs.promises.open = async (...given) => {
  check('open', given[0]);
  const handle = await open(...given);
  paths.set(handle.fd, given[0]);
  const sync = handle.sync.bind(handle);
  const checkedSync = async (): Promise<void> => (check('sync', given[0]), sync());
  return Object.assign(handle, { sync: checkedSync, datasync: checkedSync });
};
syncBuiltinESMExports();

const KEYS = Array.from({ length: 12 }, (_, index) => `key/${String(index).padStart(2, '0')}`);
/** Large enough for a value file. Three of them fill a WAL segment. */
const textAt = (key: string): string => key.repeat(200);

async function writeAll(store: Store, keys = KEYS): Promise<void> {
  for (const key of keys) await write(store, [{ key, record: textRecord(textAt(key)) }]);
}

async function started(t: ExecutionContext) {
  const folder = mkdtempSync(join(tmpdir(), 'fulcrum-transient-'));
  const fatal: Error[] = [];
  let skippedMs = 0;
  const clock = Object.assign(Object.create(null) as typeof systemClock, {
    setTimer: systemClock.setTimer.bind(systemClock),
    defer: systemClock.defer.bind(systemClock),
    monotonicMs: () => systemClock.monotonicMs() + skippedMs,
  });
  const store = await openedNodeStore(folder, { segmentBytes: 3_000, clock, onFatal: (error) => fatal.push(error) });
  t.teardown(async () => {
    fault = undefined;
    await store.close();
    rmSync(folder, { recursive: true, force: true });
  });
  return { folder, store, fatal, skip: (ms: number) => (skippedMs += ms) };
}

const OPENED = {
  'a new WAL segment': /log\/\d+\.log$/,
  'the WAL folder for a sync': /\/log$/,
  'a new value file': /\.val$/,
  'the store folder for a sync': /\/store$/,
};

for (const [title, path] of Object.entries(OPENED))
  test.serial(`a failure to open ${title} stalls the store until it ends, and loses nothing`, async (t) => {
    const { folder, store, fatal } = await started(t);
    fault = { call: 'open', path, code: 'EMFILE' };
    const writing = writeAll(store).then(() => scan(store));
    t.regex(await until(() => store.stall), /EMFILE.*No data was lost/);
    fault = undefined;
    t.is((await writing).entries.length, KEYS.length);
    await until(() => store.stall === undefined);
    await store.close();
    t.deepEqual(fatal, []);
    const again = await openedNodeStore(folder);
    t.true(again.isIntact);
    t.deepEqual((await read(again, KEYS)).map(textOf), KEYS.map(textAt));
    await again.close();
  });

test.serial('a failed read of keys is repeated, and a failed range read fails alone', async (t) => {
  const { folder, store } = await started(t);
  await writeAll(store);
  await store.close();
  const again = await openedNodeStore(folder);
  t.teardown(() => again.close());
  fault = { call: 'read', path: /\.val$/, code: 'ENOMEM' };
  await t.throwsAsync(headers(again, EVERYTHING, { limit: 1, selects: () => true }), { instanceOf: TransientFailure });
  const reading = read(again, KEYS);
  t.regex(await until(() => again.stall), /cannot read: ENOMEM/);
  fault = undefined;
  t.deepEqual((await reading).map(textOf), KEYS.map(textAt));
  await until(() => again.stall === undefined);
});

for (const [title, path] of Object.entries({ 'a value file': /\.val$/, 'the store folder': /\/store$/ }))
  test.serial(`a failed sync of ${title} is fatal without a further write`, async (t) => {
    const { store, fatal } = await started(t);
    await writeAll(store, KEYS.slice(0, 1));
    fault = { call: 'sync', path, code: 'EIO' };
    await t.throwsAsync(scan(store), { message: /could not write: EIO/ });
    t.regex(fatal[0]!.message, /could not write: EIO/);
    fault = undefined;
    await t.throwsAsync(writeAll(store));
  });

test.serial('a failed sync of the WAL folder is not repeated', async (t) => {
  const { store } = await started(t);
  fault = { call: 'sync', path: /\/log$/, code: 'EIO' };
  await t.throwsAsync(writeAll(store), { message: /could not write: EIO/ });
  fault = undefined;
  await t.throwsAsync(writeAll(store));
});

test.serial('a store whose files were removed is not reopened as an empty one', async (t) => {
  const { folder, store, fatal } = await started(t);
  await writeAll(store, KEYS.slice(0, 1));
  fault = { call: 'open', path: /\.val$|^\/dev\/null$/, code: 'EMFILE' };
  const scanning = t.throwsAsync(scan(store));
  await until(() => store.stall);
  for (const name of readdirSync(join(folder, 'store'))) rmSync(join(folder, 'store', name));
  fault = undefined;
  await scanning;
  t.true(fatal[0] instanceof DamagedStore);
});

test.serial('a stalled store closes, and its acknowledged writes are replayed', async (t) => {
  const { folder, store, fatal, skip } = await started(t);
  await writeAll(store, KEYS.slice(0, 2));
  fault = { call: 'open', path: /\.val$/, code: 'EMFILE' };
  const closing = store.close();
  await until(() => store.stall);
  skip(STOP_TIMEOUT_MS);
  await closing;
  t.deepEqual(fatal, []);
  fault = undefined;
  const again = await openedNodeStore(folder);
  t.deepEqual((await read(again, KEYS.slice(0, 2))).map(textOf), KEYS.slice(0, 2).map(textAt));
  await again.close();
});
