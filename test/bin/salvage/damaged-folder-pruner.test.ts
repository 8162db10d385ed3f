import { existsSync, linkSync, mkdirSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import test, { type ExecutionContext } from 'ava';
import { DamagedFolderPruner } from '../../../src/bin/node-process/damaged-folder-pruner.js';
import type { OldRecord, Redundancy } from '../../../src/node/repair/redundancy-check.js';
import { metadataCodec } from '../../../src/adapters/disk/metadata-codec.js';
import { dataBlocksOf, entriesOfBlock } from '../../../src/adapters/salvage/table-blocks.js';
import { ballotAt, stateOf } from '../../conformance/records.js';
import { until } from '../../until.js';
import {
  dataFiles,
  flipBit,
  salvage,
  scratchFolder,
  unreported,
  valuesOf,
  writeBatches,
  writeHistory,
} from './salvage-fixture.js';

const ignore = (): void => undefined;
const contentsOf = (aside: string): Map<string, Buffer> =>
  new Map(dataFiles(aside).map((file) => [file, readFileSync(file)]));
const filesLike = (aside: string, pattern: RegExp): string[] => dataFiles(aside).filter((file) => pattern.test(file));
const allocatedBytes = (files: readonly string[]): number =>
  files.reduce((sum, file) => sum + 512 * statSync(file).blocks, 0);

async function damagedFolder(t: ExecutionContext, folder = scratchFolder(t), name = 'damaged-1') {
  const aside = join(folder, name);
  return { folder, aside, expected: await writeHistory(aside, ['n1', 'n2', 'n3']) };
}

function startPruner(
  t: ExecutionContext,
  folder: string,
  answer: (record: OldRecord) => Redundancy,
  isShort = () => true,
) {
  const seen = { pauses: 0, hasWarned: false };
  const space = {
    get stats() {
      return { level: 'low', freeBytes: isShort() ? 149 : 150, reserveBytes: 100, capacityBytes: 1_000 } as const;
    },
    pause: () => ((seen.pauses += 1), sleep(1, true)),
    makeRoom: () => Promise.resolve(Infinity),
  };
  const log = { debug: ignore, info: ignore, warn: () => void (seen.hasWarned = true), error: ignore };
  const pruner = new DamagedFolderPruner({ folder, log, space, check: (record, done) => done(answer(record)) });
  t.teardown(() => pruner.stop());
  return { seen, pruner };
}

/** Runs one pass on a disk that stays nearly full. */
async function prune(t: ExecutionContext, folder: string, answer: (record: OldRecord) => Redundancy): Promise<void> {
  const { seen, pruner } = startPruner(t, folder, answer);
  await until(() => seen.hasWarned);
  await pruner.stop();
}

test('pruning frees the redundant records, and salvage still finds the others and reports the rest', async (t) => {
  const { folder, aside, expected } = await damagedFolder(t);
  const needed = [...expected.keys()].filter((_, index) => index % 40 === 0);
  const before = allocatedBytes(filesLike(aside, /\.(val|ldb)$/));
  writeFileSync(join(aside, 'pruning.tmp'), 'left by a crash');
  await prune(t, folder, ({ key }) => (needed.includes(key) ? 'needed' : 'redundant'));
  t.true(allocatedBytes(filesLike(aside, /\.(val|ldb)$/)) < 0.7 * before);
  t.deepEqual(readdirSync(aside).sort(), ['log', 'store']);
  const result = await salvage(aside);
  const values = valuesOf(result);
  for (const key of needed) t.is(values.get(key), expected.get(key), key);
  t.deepEqual(unreported(expected, result), []);

  const pruned = contentsOf(aside);
  await prune(t, folder, ({ key }) => (needed.includes(key) ? 'needed' : 'redundant'));
  t.deepEqual(contentsOf(aside), pruned, 'a second process changes nothing');
});

test('nothing is erased while there is space, or while a replica does not answer', async (t) => {
  const { folder, aside } = await damagedFolder(t);
  const before = contentsOf(aside);
  const withSpace = startPruner(
    t,
    folder,
    () => 'redundant',
    () => false,
  );
  let checks = 0;
  const withoutPeer = startPruner(t, folder, () => ((checks += 1) % 3 === 0 ? 'unknown' : 'redundant'));
  await until(() => withSpace.seen.pauses > 5 && withoutPeer.seen.pauses > 5);
  t.deepEqual(contentsOf(aside), before);
});

test('a file that is damaged or cannot be read stays as it is, and the others are pruned', async (t) => {
  const { folder, aside } = await damagedFolder(t);
  const [values, tables] = [filesLike(aside, /\.val$/), filesLike(aside, /\.ldb$/)];
  const damaged = [values[0]!, tables[0]!];
  for (const file of damaged) flipBit(file, statSync(file).size >> 1);
  const before = damaged.map((file) => readFileSync(file));
  rmSync(values[1]!);
  mkdirSync(values[1]!);
  await prune(t, folder, () => 'redundant');
  t.deepEqual(
    damaged.map((file) => readFileSync(file)),
    before,
  );
  t.true(existsSync(values[1]!));
  t.is(allocatedBytes(values.slice(2)), 0);
});

test('the oldest folder is pruned first, and only until there is space', async (t) => {
  const { folder, aside } = await damagedFolder(t);
  const newer = await damagedFolder(t, folder, 'damaged-2');
  const [first, ...others] = filesLike(aside, /\.val$/);
  const before = [contentsOf(newer.aside), allocatedBytes(others)];
  let isFull = false;
  const { seen } = startPruner(
    t,
    folder,
    () => 'redundant',
    () => isFull || statSync(first!).size > 0,
  );
  await until(() => seen.pauses > 5);
  t.deepEqual([contentsOf(newer.aside), allocatedBytes(others)], before);
  isFull = true;
  await until(() => seen.hasWarned);
  t.is(allocatedBytes(filesLike(newer.aside, /\.val$/)), 0);
});

test('a hint stays until the replicas have its write, also in a table with two names', async (t) => {
  const folder = scratchFolder(t);
  const aside = join(folder, 'damaged-1');
  const hintsFor = (key: string) => {
    const hint = { target: 'n2', key, ballot: ballotAt(1), state: stateOf(), storedAtMs: 1 };
    return [{ space: 'hint', name: `n2\n${key}`, bytes: metadataCodec.packHint(hint).slice() } as const];
  };
  const keys = Array.from({ length: 1_000 }, (_, at) => `key/${at}`);
  await writeBatches(aside, [{ records: [], metadata: keys.flatMap(hintsFor) }]);
  await writeBatches(aside, []);
  const table = filesLike(aside, /\.ldb$/).toSorted((a, b) => statSync(b).size - statSync(a).size)[0]!;
  const link = join(aside, 'store', 'undo', basename(table, '.ldb') + '.table');
  mkdirSync(join(aside, 'store', 'undo'), { recursive: true });
  linkSync(table, link);
  const before = allocatedBytes([table]);
  await prune(t, folder, ({ key }) => (key === 'key/500' ? 'needed' : 'redundant'));
  t.true(allocatedBytes([table]) < before && allocatedBytes([link]) < before);
  const blocks = dataBlocksOf(readFileSync(table)).filter((block) => block !== undefined);
  t.true(blocks.flatMap(entriesOfBlock).some(({ key }) => key.endsWith('\nkey/500')));
});
