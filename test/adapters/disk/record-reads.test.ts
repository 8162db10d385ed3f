/** Tests how a LevelDB store reads headers, and pages of entries from its value files. */
import { createHash } from 'node:crypto';
import { mkdtempSync, rmSync, statSync, truncateSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { crc32 } from 'node:zlib';
import test, { type ExecutionContext } from 'ava';
import { openLevelStore } from '../../../src/adapters/disk/level-store.js';
import { LISTED_BYTES_MAX } from '../../../src/core/defaults.js';
import { isDamaged } from '../../../src/core/register/damaged-record.js';
import { plainHeader } from '../../conformance/headers.js';
import { recordOf } from '../../conformance/records.js';
import { EVERYTHING, headers, read, readHeaders, write } from '../../conformance/store-calls.js';

const KEYS = Array.from({ length: 60 }, (_, index) => `k${10 + index}`);
const noise = (seed: string, outputLength: number) =>
  new Uint8Array(createHash('shake128', { outputLength }).update(seed).digest());

async function filled(t: ExecutionContext, valueBytes: number) {
  const folder = mkdtempSync(join(tmpdir(), 'fulcrum-record-reads-'));
  const store = await openLevelStore({ folder });
  t.teardown(() => store.close().finally(() => rmSync(folder, { recursive: true })));
  await write(
    store,
    KEYS.map((key, at) => ({ key, record: recordOf({ value: noise(key, valueBytes) }, 1 + at) })),
  );
  return { store, file: join(folder, '000001.val') };
}

test('a page of headers ends by the size of only those records that the query counts', async (t) => {
  const { store } = await filled(t, 32_768);
  const { through } = await headers(store, EVERYTHING, { limit: 100, bytesMax: LISTED_BYTES_MAX, selects: () => true });
  const [bytesMax, selects] = [LISTED_BYTES_MAX, (key: string) => key >= 'k20'];
  const queries = [{}, { bytesMax }, { bytesMax, selects }, { bytesMax, selects, countsAll: true }];
  const pages = await Promise.all(queries.map((query) => headers(store, EVERYTHING, { limit: 100, ...query })));
  t.is(through, 'k41');
  t.deepEqual(
    pages.map((page) => page.through),
    [null, through, 'k51', through],
  );
});

test('lost entries keep their headers, and do not damage the entries that are read with them', async (t) => {
  const { store, file } = await filled(t, 600);
  const intact = (await read(store, KEYS)).map(plainHeader);
  truncateSync(file, statSync(file).size / 2 + 1);
  t.deepEqual((await readHeaders(store, KEYS)).map(plainHeader), intact);
  const { entries } = await headers(store, EVERYTHING, { limit: 100, selects: (key) => key < 'k50' });
  t.deepEqual(
    entries.map(({ header }) => plainHeader(header)),
    intact,
  );
  t.deepEqual(
    entries.filter(({ record }) => isDamaged(record)).map(({ key }) => key),
    KEYS.slice(30, 40),
  );
});

test('a read returns the values in the order of its keys, also for repeated and missing ones', async (t) => {
  const { store } = await filled(t, 5_000);
  const keys = [...KEYS.toReversed(), 'absent', 'k11', 'k30'];
  const sums = (await read(store, keys)).map((record) => record && crc32(record.state!.value!));
  t.deepEqual(
    sums,
    keys.map((key) => (key === 'absent' ? undefined : crc32(noise(key, 5_000)))),
  );
});
