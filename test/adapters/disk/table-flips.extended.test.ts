/** Random bits flip in the tables of an open store. Every read returns the right answer or reports damage. */
import { cpSync, mkdirSync, rmSync, statSync } from 'node:fs';
import { basename, join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import test from 'ava';
import type { LevelDatabase } from '../../../src/adapters/disk/level-database.js';
import { fileName } from '../../../src/adapters/disk/level-manifest.js';
import { LevelRecords } from '../../../src/adapters/disk/level-records.js';
import { DamagedStore } from '../../../src/adapters/disk/store-failures.js';
import { ValueFiles } from '../../../src/adapters/disk/value-files.js';
import { ValueReader } from '../../../src/adapters/disk/value-reader.js';
import { seeded } from '../../client/resilience/seeded-random.js';
import { textOf } from '../../conformance/records.js';
import { SEED } from '../../property-testing.js';
import { compactAll, flipBit, KEYS, newFolder, openDatabase, tablesIn, writeTables } from './table-fixture.js';

const FLIPS = Number(process.env.FULCRUM_TABLE_FLIPS ?? 100);
const RANGES = 24;
/** A table ends with its filters, index and footer. */
const TAIL_BYTES = 700;

interface Read {
  readonly title: string;
  readonly run: (records: LevelRecords) => Promise<unknown>;
  readonly expected: unknown;
}

function readOfKey(key: string, isHeader: boolean, texts: ReadonlyMap<string, string>): Read {
  if (!isHeader)
    return { title: `get ${key}`, run: async (from) => textOf((await from.read([key]))[0]), expected: texts.get(key) };
  const run: Read['run'] = async (from) => (await from.readHeaders([key]))[0]?.state?.valueLength;
  return { title: `header ${key}`, run, expected: texts.get(key)?.length };
}

function randomRangeRead(below: (count: number) => number, texts: ReadonlyMap<string, string>): Read {
  const first = below(KEYS.length - 1);
  const last = Math.min(KEYS.length - 1, first + 1 + below(150));
  const query = { limit: 1 + below(60), selects: () => true };
  const bounds = { gte: `r${KEYS[first]!}`, lt: `r${KEYS[last]!}`, reverse: below(2) === 0 };
  const keys = KEYS.slice(first, last).filter((key) => texts.has(key));
  if (bounds.reverse) keys.reverse();
  return {
    title: `range ${JSON.stringify(bounds)} limit ${query.limit}`,
    run: async (from) => {
      const { entries, through } = await from.headers(bounds, query);
      return [entries.map(({ key, record }) => [key, textOf(record)]), through !== null];
    },
    expected: [keys.slice(0, query.limit).map((key) => [key, texts.get(key)]), keys.length > query.limit],
  };
}

/**
 * Many gets start a compaction, which aborts the process if it meets keys that are out of order. LevelDB starts none
 * after one has failed, so this blocks the names of the next tables.
 */
async function disableCompaction(database: LevelDatabase, folder: string, newestTable: string): Promise<void> {
  const newest = Number.parseInt(basename(newestTable), 10);
  for (let number = newest + 1; number < newest + 10; number += 1) mkdirSync(join(folder, fileName(number, 'ldb')));
  await compactAll(database);
}

for (const compression of [true, false])
  test.serial(`no flipped bit changes an answer (compression: ${compression})`, async (t) => {
    const [template, folder] = ['template', 'store'].map((name) => join(newFolder(t), name)) as [string, string];
    const texts = await writeTables(template, compression);
    const random = seeded(SEED);
    const below = (count: number): number => Math.floor(random.unit() * count);
    const wrong: string[] = [];
    const counts = { right: 0, damaged: 0 };
    for (let flip = 0; flip < FLIPS; flip += 1) {
      rmSync(folder, { recursive: true, force: true });
      cpSync(template, folder, { recursive: true });
      const tables = tablesIn(folder);
      const opened = await openDatabase(folder);
      await disableCompaction(opened.database, folder, tables.at(-1)!);
      // The first damage normally fails all later reads. Here each read must find the damage for itself.
      opened.database.tables.throwIfDamaged = () => undefined;
      opened.database.tables.slowReads.prefersPool = () => flip % 10 === 9;
      const records = new LevelRecords(opened.database, new ValueReader(new ValueFiles(folder)));
      if (flip % 2 === 0) t.is((await records.scan({ gt: 'r', lt: 's' }, KEYS.length)).entries.length, texts.size);
      const table = tables[below(tables.length)]!;
      const { size } = statSync(table);
      const [at, bit] = [size - 1 - below(flip % 3 === 0 ? Math.min(size, TAIL_BYTES) : size), below(8)];
      flipBit(table, at, bit);
      const reads = [
        ...Array.from({ length: RANGES }, () => randomRangeRead(below, texts)),
        ...KEYS.map((key) => readOfKey(key, below(4) === 0, texts)),
      ];
      for (const { title, run, expected } of reads) {
        const found = await run(records).catch((error: unknown) => error);
        if (found instanceof DamagedStore) counts.damaged += 1;
        else if (isDeepStrictEqual(found, expected)) counts.right += 1;
        else wrong.push(`bit ${bit} of byte ${at} in ${basename(table)}: ${title} gave ${String(found).slice(0, 80)}`);
      }
      await opened.close();
    }
    t.log(counts, `${wrong.length} wrong`);
    t.deepEqual(wrong.slice(0, 5), [], `seed ${SEED}`);
    t.true(counts.right > counts.damaged && counts.damaged > FLIPS);
  });
