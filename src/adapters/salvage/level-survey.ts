/** Finds out which files make up a damaged LevelDB database, and which parts of them cannot be read. */
import { join } from 'node:path';
import { changesIn, recordsAndDamageOffsets, recordSequenceRange } from '../disk/level-log-format.js';
import { fileName, manifestAfter, parseEdit, type ListedTable, type ManifestEdit } from '../disk/level-manifest.js';
import { isIntact } from '../disk/level-table-check.js';
import { replacedTables, tableLinkName } from '../disk/level-table-links.js';
import { LAST_KEY, type ByteKey, type KeySpan } from './byte-keys.js';
import { numberedFiles, fileNumberOf, readDamagedFile } from './damaged-file.js';
import { dataBlocksOf, entriesOfBlock, userKeyOf, type LevelEntry } from './table-blocks.js';

export interface SurveyedTable extends KeySpan {
  readonly name: string;
  /** Of two tables with the same key, the one of higher rank has the newer version. Undefined without a manifest. */
  readonly rank: number | undefined;
  /** The unreadable parts. Each extends to the readable keys on either side. */
  readonly gaps: readonly KeySpan[];
  readonly readableBlocks: number;
}

interface LoggedEntry extends LevelEntry {
  /** Whether an earlier write in LevelDB's logs is unreadable. */
  readonly followsDamage: boolean;
}

export interface LevelSurvey {
  readonly folder: string;
  readonly tables: readonly SurveyedTable[];
  /** The changes in LevelDB's logs, oldest first. LevelDB's write buffer limits their size. */
  readonly logged: readonly LoggedEntry[];
  /** The logs that lack writes. */
  readonly damagedLogs: readonly string[];
  /** If false, a missing table file may go unnoticed. */
  readonly hasManifest: boolean;
}

/** Reads every table once. `onTable` is called after each. */
export async function surveyLevel(
  folder: string,
  onTable: (done: number, total: number) => void = () => undefined,
): Promise<LevelSurvey> {
  const present = await numberedFiles(folder, /^\d+\.ldb$/);
  const logs = await numberedFiles(folder, /^\d+\.log$/);
  const { edits, isComplete } = await newestManifest(folder);
  const manifest = manifestAfter(edits);
  const listed = [...manifest.tables.keys()].map((number) => fileName(number, 'ldb'));
  const missing = listed.filter((name) => !present.includes(name));
  const hasLog = logs.includes(fileName(manifest.logNumber, 'log'));
  // A truncated manifest looks intact, but describes an earlier set of files.
  const isOutdated = (missing.length > 0 || !hasLog) && present.some((name) => !listed.includes(name));
  const hasManifest = isComplete && manifest.logNumber > 0 && !isOutdated;
  const sources = hasManifest
    ? await tablesBeforeDamagedCompaction(folder, edits)
    : new Map(present.map((name) => [name, manifest.tables.get(fileNumberOf(name))]));
  const tables: SurveyedTable[] = [];
  for (const [name, table] of sources) {
    tables.push(await surveyTable(folder, name, table, hasManifest));
    onTable(tables.length, sources.size);
  }
  for (const name of hasManifest ? [] : missing) {
    const lost = await surveyTable(folder, name, manifest.tables.get(fileNumberOf(name)), false);
    const replacesIt = ({ name: other, from, to, readableBlocks }: SurveyedTable): boolean =>
      !listed.includes(other) && readableBlocks > 0 && from <= lost.to && to >= lost.from;
    // A compaction that the manifest no longer shows may have replaced the table.
    if (!tables.some(replacesIt)) tables.push(lost);
  }
  const live = logs.filter((name) => fileNumberOf(name) >= manifest.logNumber);
  const isLogMissing = hasManifest ? !hasLog : live.length === 0;
  const damagedLogs = new Set(isLogMissing ? [fileName(manifest.logNumber, 'log')] : []);
  const logged = await readLogs(folder, live, damagedLogs);
  return { folder, tables, logged, damagedLogs: [...damagedLogs], hasManifest };
}

/** Prefers the manifest that CURRENT names, because a newer one may be the remainder of an interrupted start. */
async function newestManifest(folder: string): Promise<{ edits: ManifestEdit[]; isComplete: boolean }> {
  const names = await numberedFiles(folder, /^MANIFEST-\d+$/);
  const current = (await readDamagedFile(join(folder, 'CURRENT'))).bytes.toString().trimEnd();
  const name = names.includes(current) ? current : names.at(-1);
  const read =
    name === undefined ? [] : [...recordsAndDamageOffsets((await readDamagedFile(join(folder, name))).bytes)];
  const records = read.filter((record) => typeof record !== 'number');
  return { edits: records.map(parseEdit), isComplete: records.length === read.length };
}

/**
 * Returns the tables to read, by file name. A compaction gives a damaged block a valid checksum, so the inputs of such a
 * compaction, and of all later ones, take the place of their outputs.
 */
async function tablesBeforeDamagedCompaction(
  folder: string,
  edits: readonly ManifestEdit[],
): Promise<Map<string, ListedTable>> {
  const replaced = await replacedTables(folder, manifestAfter(edits));
  const damaged = new Set<number>();
  for (const number of replaced)
    if (!isIntact((await readDamagedFile(join(folder, tableLinkName(number)))).bytes)) damaged.add(number);
  const first = edits.findIndex(({ added, deleted }) => deleted.some((one) => damaged.has(one) && !added.has(one)));
  const tables = new Map(manifestAfter(first < 0 ? edits : edits.slice(0, first)).tables);
  // An edit that deletes nothing adds the newest writes.
  for (const { added, deleted } of first < 0 ? [] : edits.slice(first))
    if (deleted.length === 0) for (const [number, table] of added) tables.set(number, { ...table, level: 0 });
  const nameOf = (number: number): string =>
    replaced.includes(number) ? tableLinkName(number) : fileName(number, 'ldb');
  return new Map(Array.from(tables, ([number, table]) => [nameOf(number), table]));
}

async function surveyTable(
  folder: string,
  name: string,
  listed: ListedTable | undefined,
  isRanked: boolean,
): Promise<SurveyedTable> {
  const blocks = dataBlocksOf((await readDamagedFile(join(folder, name))).bytes);
  const keyIn = (block: Buffer | undefined, at: number): ByteKey | undefined =>
    block && entriesOfBlock(block).at(at)?.key;
  const from = keyIn(blocks[0], 0) ?? (listed === undefined ? '' : userKeyOf(listed.smallest));
  const to = keyIn(blocks.at(-1), -1) ?? (listed === undefined ? LAST_KEY : userKeyOf(listed.largest));
  const gaps: KeySpan[] = [];
  for (let at = 0; at < blocks.length; at += 1) {
    if (blocks[at] !== undefined) continue;
    const before = blocks[at - 1];
    while (at < blocks.length && blocks[at] === undefined) at += 1;
    gaps.push({ from: keyIn(before, -1) ?? from, to: keyIn(blocks[at], 0) ?? to });
  }
  // The tables of level 0 overlap, and are numbered in the order of their age.
  const rank = listed === undefined || !isRanked ? undefined : listed.level === 0 ? fileNumberOf(name) : -listed.level;
  return { name, from, to, rank, gaps, readableBlocks: blocks.filter((block) => block !== undefined).length };
}

async function readLogs(folder: string, names: readonly string[], damaged: Set<string>): Promise<LoggedEntry[]> {
  const logged: LoggedEntry[] = [];
  let next: number | undefined;
  for (const name of names)
    for (const record of recordsAndDamageOffsets((await readDamagedFile(join(folder, name))).bytes)) {
      if (typeof record === 'number') {
        damaged.add(name);
        continue;
      }
      let { first: sequence } = recordSequenceRange(record);
      if (sequence > (next ?? sequence)) damaged.add(name);
      for (const { key, value } of changesIn(record))
        logged.push({ key: key.toString('latin1'), sequence: sequence++, value, followsDamage: damaged.size > 0 });
      next = sequence;
    }
  return logged;
}
