import { createHash } from 'node:crypto';
import { appendFileSync, cpSync, mkdirSync, mkdtempSync, readdirSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import test from 'ava';
import { SeededRandom } from '../../../chaos/measure/seeded-random.js';
import { waitUntil } from '../../../cluster/processes/wait.js';
import { openLevelDatabase } from '../../../src/adapters/disk/level-database.js';
import { openLevelStore, type LevelStoreOptions } from '../../../src/adapters/disk/level-store.js';
import { LevelWriter, type MakeChanges } from '../../../src/adapters/disk/level-writer.js';
import { encodeRecord } from '../../../src/adapters/disk/record-codec.js';
import { ValueFileGc } from '../../../src/adapters/disk/value-file-gc.js';
import { ValueFiles } from '../../../src/adapters/disk/value-files.js';
import { decodePointer } from '../../../src/adapters/disk/value-pointer.js';
import { ValueReader } from '../../../src/adapters/disk/value-reader.js';
import type { Store } from '../../../src/ports/store.js';
import { textOf, textRecord } from '../../conformance/records.js';
import { list, read, scan, write } from '../../conformance/store-calls.js';
import { MemoryDisk, MemoryStore } from './memory-store.js';

const root = mkdtempSync(join(tmpdir(), 'fulcrum-value-files-'));
test.after.always(() => rmSync(root, { recursive: true, force: true }));

const KEYS = Array.from({ length: 40 }, (_, index) => `${['k', '\ufeffé', '東'.repeat(300)][index % 3]}/${index}`);
const newFolder = () => mkdtempSync(join(root, 'store-'));
const open = (folder: string, options: Partial<LevelStoreOptions> = {}) => openLevelStore({ folder, ...options });
const filesIn = (folder: string) =>
  readdirSync(folder)
    .filter((name) => name.endsWith('.val'))
    .map((name) => join(folder, name));
const bytesIn = (folder: string) =>
  filesIn(folder).reduce((sum, file) => sum + (statSync(file, { throwIfNoEntry: false })?.size ?? 0), 0);
const noise = (seed: string, outputLength = 600) =>
  createHash('shake128', { outputLength }).update(seed).digest('base64');
const texts = async (store: Store) => (await read(store, KEYS)).map(textOf);
const put = (store: Store, text: (key: string) => string, keys = KEYS) =>
  write(
    store,
    keys.map((key) => ({ key, record: textRecord(text(key)) })),
  );

function copyOf(folder: string): string {
  const copy = newFolder();
  cpSync(folder, copy, { recursive: true });
  return copy;
}

async function filled(text: (key: string) => string = noise): Promise<string> {
  const folder = newFolder();
  const store = await open(folder);
  await put(store, text);
  await store.close();
  return folder;
}

async function textsIn(folder: string) {
  const store = await open(folder);
  try {
    return await texts(store);
  } finally {
    await store.close();
  }
}

function compacting() {
  const seen = { collected: 0, failures: [] as unknown[] };
  const listener = {
    compacted: () => void (seen.collected += 1),
    failed: (error: unknown) => void seen.failures.push(error),
  };
  return { seen, compaction: { listener, periodMs: 1 } };
}

/** Opens a store's components, and calls `step` before and after each durable step of a write. */
async function components(folder: string, step: () => unknown = () => undefined) {
  const opened = await openLevelDatabase(folder, {});
  const [{ database }, values] = [opened, new ValueFiles(folder)];
  await opened.confirm();
  await values.open(database);
  const writer = new LevelWriter(database);
  const queue = async (make: MakeChanges) => {
    await step();
    values.begin();
    await writer.stage(values.withListing(await make()));
    await values.append();
    await step();
    await writer.commit();
    await step();
  };
  const reader = new ValueReader(values);
  const collector = new ValueFileGc({ database, values, reader, write: queue, readsEnded: async () => undefined });
  return { database, values, collector, close: () => Promise.all([database.close(), values.close()]) };
}

test('a store with value files returns the same results as one in memory, across garbage collections and restarts', async (t) => {
  const [random, folder, { seen, compaction }] = [new SeededRandom(1), newFolder(), compacting()];
  const reference = new MemoryStore(new MemoryDisk());
  const recordOf = (seed: string) => {
    const text = [
      undefined,
      seed,
      'x'.repeat(511 + random.below(2)),
      seed.repeat(2_000),
      noise(seed, random.below(9_000)),
    ][random.below(5)];
    return text === undefined ? null : textRecord(text);
  };
  for (let restart = 0; restart < 8 || seen.collected < 5; restart += 1) {
    const store = await open(folder, { compaction });
    for (let round = 0; round < 10; round += 1) {
      const changes = KEYS.filter(() => random.below(5) === 0).map((key) => ({
        key,
        record: recordOf(String(random.below(1e6))),
      }));
      const [from, limit, reverse] = [KEYS[random.below(KEYS.length)]!, 1 + random.below(40), random.below(2) === 0];
      const answers = async (one: Store) => {
        await write(one, changes);
        const { entries, more } = await scan(one, from, limit);
        return [
          await texts(one),
          await list(one, { from, reverse }, limit),
          more,
          entries.map(({ key, record }) => [key, textOf(record)]),
        ];
      };
      t.deepEqual(await answers(store), await answers(reference));
    }
    await store.close();
  }
  await reference.close();
  t.deepEqual(seen.failures, []);
});

test('overwrites and deletions free disk space while reads continue', async (t) => {
  const [folder, { seen, compaction }] = [newFolder(), compacting()];
  const store = await open(folder, { compaction });
  const large = noise('large', 150_000);
  const kept = KEYS.slice(0, 4);
  await put(store, noise, kept);
  const work = (async () => {
    for (let round = 0; round < 12; round += 1) await put(store, () => large, KEYS.slice(4));
    await write(
      store,
      KEYS.slice(4).map((key) => ({ key, record: null })),
    );
    return waitUntil(() => bytesIn(folder) < 2 ** 22, 120_000);
  })();
  const pending = () => new Promise((resolve) => setTimeout(resolve, 1, 'pending'));
  while ((await Promise.race([work, pending()])) === 'pending')
    t.deepEqual(
      (await read(store, kept)).map(textOf),
      kept.map((key) => noise(key)),
    );
  t.true(await work);
  await store.close();
  t.deepEqual(seen.failures, []);
});

test('a page counts the size of the records, not of their pointers or compressed entries', async (t) => {
  const folder = await filled(() => 'x'.repeat(1_000_000));
  t.true(bytesIn(folder) < 4_000_000);
  const store = await open(folder);
  const { entries, more } = await scan(store);
  await store.close();
  t.deepEqual([entries.length, more], [5, true]);
});

test('a power cut at any step of a collection loses nothing', async (t) => {
  const text = (key: string) => noise(key, 90_000);
  const folder = await filled(text);
  const cuts: string[] = [];
  const { collector, close } = await components(folder, () => cuts.push(copyOf(folder)));
  await collector.collect(1);
  await close();
  t.true(cuts.length >= 12);
  for (const cut of [...cuts, folder]) {
    for (const file of filesIn(cut)) appendFileSync(file, 'a torn append');
    const store = await open(cut);
    await put(store, noise, ['later']);
    await store.close();
    t.true((await textsIn(cut)).every((found, at) => found === text(KEYS[at]!)));
  }
});

test('value file garbage collection does not restore a record that was replaced after it was found live', async (t) => {
  const folder = await filled();
  let steps = 0;
  const { database, collector, close } = await components(folder, async () => {
    // The first write seals the file. The second one moves the entries.
    if ((steps += 1) !== 4) return;
    await database.put(`r${KEYS[0]}`, encodeRecord(textRecord('newer')).slice());
    await database.del(`r${KEYS[1]}`);
  });
  await collector.collect(1);
  await close();
  t.deepEqual((await textsIn(folder)).slice(0, 3), ['newer', undefined, noise(KEYS[2]!)]);
});

test('a file that cannot be collected is reported once, and later files are still collected', async (t) => {
  const [folder, { seen, compaction }] = [await filled(), compacting()];
  const earlier = await open(folder);
  await put(earlier, noise, ['later']);
  await earlier.close();
  const [unreadable, intact] = filesIn(folder).toSorted() as [string, string];
  const store = await open(folder, { compaction });
  // The store keeps reading through its open descriptor, but the collector opens the path.
  rmSync(unreadable);
  mkdirSync(unreadable);
  await put(store, () => 'small');
  t.true(await waitUntil(() => seen.failures.length > 0, 120_000));
  await put(store, () => 'small', ['later']);
  t.true(await waitUntil(() => !filesIn(folder).includes(intact), 120_000));
  await store.close();
  t.deepEqual(filesIn(folder), [unreadable]);
  t.is(seen.failures.length, 1);
});

test('the number of writes in a garbage collection depends on the live data, not on the garbage', async (t) => {
  const folder = newFolder();
  const keys = Array.from({ length: 9_000 }, (_, index) => `key/${index}`);
  const isKept = (key: string) => key.endsWith('500');
  const text = noise('text');
  const store = await open(folder);
  await put(store, () => text, keys);
  await put(
    store,
    () => 'small',
    keys.filter((key) => !isKept(key)),
  );
  await store.close();
  let steps = 0;
  const { collector, close } = await components(folder, () => (steps += 1));
  await collector.collect(1);
  await close();
  t.is(steps / 3, 3, 'one write each seals the file, moves its entries and unlists it');
  const reopened = await open(folder);
  const found = (await read(reopened, keys)).map(textOf);
  await reopened.close();
  t.true(keys.every((key, at) => found[at] === (isKept(key) ? text : 'small')));
});

test('reads in the thread pool return the same records as synchronous ones', async (t) => {
  const { database, values, close } = await components(await filled());
  const resolved = async (readMs: number, keys: readonly string[]) => {
    const pointers = keys.map((key) => decodePointer(key, database.getSync(`r${key}`)));
    let clockReads = 0;
    const stored = await new ValueReader(values, () => readMs * clockReads++).read(pointers);
    return { stored, synchronous: clockReads / 2 };
  };
  // Every third key is left out, so that the entries form adjacent pairs.
  const pairs = KEYS.slice(1).filter((_, at) => at % 3 < 2);
  const [fast, slow] = [await resolved(0, pairs), await resolved(1, pairs)];
  await close();
  t.deepEqual(slow.stored, fast.stored);
  t.is(fast.synchronous, pairs.length / 2);
  t.true(slow.synchronous < 10);
});
