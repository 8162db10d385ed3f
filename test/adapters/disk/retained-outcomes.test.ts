import { cpSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import test from 'ava';
import { Level } from 'level';
import { FORMAT_KEY } from '../../../src/adapters/disk/level-database.js';
import { openLevelStore } from '../../../src/adapters/disk/level-store.js';
import { withoutRetained } from '../../../src/core/register/state.js';
import { plain, recordOf, retainedOf } from '../../conformance/records.js';
import { read, write } from '../../conformance/store-calls.js';
import { openedNodeStore } from './opened-node-store.js';

const KEYS = ['deleted', 'small', 'large'];
const RECORDS = [null, new Uint8Array(3), new Uint8Array(600)].map((value) =>
  recordOf({ value, retained: retainedOf(2) }),
);
const CHANGES = KEYS.map((key, at) => ({ key, record: RECORDS[at]! }));

async function formatOf(folder: string): Promise<string | undefined> {
  const level = new Level(folder);
  const format = await level.get(FORMAT_KEY);
  await level.close();
  return format;
}

test('retained outcomes need format 5, and a rollback removes them from stored and replayed records', async (t) => {
  const folder = mkdtempSync(join(tmpdir(), 'fulcrum-retained-'));
  t.teardown(() => rmSync(folder, { recursive: true, force: true }));
  const store = await openLevelStore({ folder, valueFiles: () => true });
  await write(store, CHANGES);
  t.deepEqual((await read(store, KEYS)).map(plain), RECORDS.map(plain));
  await store.close();
  t.is(await formatOf(folder), '5');

  const held = await openLevelStore({ folder, valueFiles: () => true, recordHeaders: 'remove' });
  const older = RECORDS.map(withoutRetained).map(plain);
  t.deepEqual((await read(held, KEYS)).map(plain), older);
  await write(held, CHANGES);
  t.deepEqual((await read(held, KEYS)).map(plain), older);
  await held.close();
  t.is(await formatOf(folder), '4');
});

test('a rollback after a crash leaves no retained outcome in the write-ahead log', async (t) => {
  const root = mkdtempSync(join(tmpdir(), 'fulcrum-retained-'));
  t.teardown(() => rmSync(root, { recursive: true, force: true }));
  const [running, crashed] = [join(root, 'running'), join(root, 'crashed')];
  await (await openedNodeStore(running)).close();
  cpSync(join(running, 'store'), join(crashed, 'store'), { recursive: true });
  const store = await openedNodeStore(running);
  await write(store, CHANGES);
  cpSync(join(running, 'log'), join(crashed, 'log'), { recursive: true });
  await store.close();

  const held = await openedNodeStore(crashed, { recordHeaders: 'remove' });
  const [unflushedBytes, records] = [held.unflushedBytes, await read(held, KEYS)];
  await held.close();
  t.deepEqual(records.map(plain), RECORDS.map(withoutRetained).map(plain));
  t.is(unflushedBytes, 0);
});
