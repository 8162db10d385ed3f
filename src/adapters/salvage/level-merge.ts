/** Merges the readable parts of a LevelDB database into the newest readable version of each key. */
import { join } from 'node:path';
import { compareByteKeys, LAST_KEY, SpanSet, type ByteKey } from './byte-keys.js';
import { readDamagedFile } from './damaged-file.js';
import type { LevelSurvey, SurveyedTable } from './level-survey.js';
import { dataBlocksOf, entriesOfBlock, type LevelEntry } from './table-blocks.js';

export interface NewestEntry extends LevelEntry {
  /** Whether an unreadable table block may hold a newer version. Damage to LevelDB's logs is not considered. */
  readonly mayBeHidden: boolean;
}

const PAGE_ENTRIES = 1_024;

/** Iterates over one sorted run: a table, or the logs. */
class Cursor {
  entry: LevelEntry | undefined;

  constructor(
    private readonly entries: Iterator<LevelEntry, undefined>,
    readonly table?: SurveyedTable,
  ) {
    this.entry = entries.next().value;
  }

  skipTo(key: ByteKey): void {
    while (this.entry !== undefined && this.entry.key < key) this.entry = this.entries.next().value;
  }

  skipVersionsOf(key: ByteKey): void {
    while (this.entry?.key === key) this.entry = this.entries.next().value;
  }
}

/** Yields pages of the keys with this prefix, including deletions. Only tables that overlap are in memory together. */
export async function* newestEntries(survey: LevelSurvey, prefix: string): AsyncGenerator<NewestEntry[]> {
  const end = prefix + LAST_KEY;
  const waiting = survey.tables.filter(({ from, to }) => from < end && to >= prefix);
  waiting.sort((a, b) => compareByteKeys(b.from, a.from));
  const logged = survey.logged.filter(({ key }) => key.startsWith(prefix));
  logged.sort((a, b) => compareByteKeys(a.key, b.key) || b.sequence - a.sequence);
  const gaps = new SpanSet(survey.tables.flatMap((table) => table.gaps));
  let cursors = [new Cursor(logged.values())];
  const page: NewestEntry[] = [];
  for (;;) {
    const newest = lowestKeyCursor(cursors);
    const key = newest?.entry!.key ?? end;
    if (waiting.length > 0 && waiting.at(-1)!.from <= key) {
      cursors = [...cursors.filter(({ entry }) => entry !== undefined), await openTable(survey, waiting.pop()!)];
      cursors.at(-1)!.skipTo(prefix);
      continue;
    }
    if (newest === undefined || key >= end) break;
    const { sequence, value } = newest.entry!;
    page.push({ key, sequence, value, mayBeHidden: gaps.has(key) && mayBeHidden(survey, key, newest.table) });
    for (const cursor of cursors) cursor.skipVersionsOf(key);
    if (page.length === PAGE_ENTRIES) yield page.splice(0);
  }
  yield page;
}

/** Returns the cursor at the newest version of the lowest key. */
function lowestKeyCursor(cursors: readonly Cursor[]): Cursor | undefined {
  let first: Cursor | undefined;
  for (const cursor of cursors) {
    const [one, best] = [cursor.entry, first?.entry];
    if (one === undefined) continue;
    if (best === undefined || one.key < best.key || (one.key === best.key && one.sequence > best.sequence))
      first = cursor;
  }
  return first;
}

/** `own` is the table of the newest readable version, or undefined for the logs, which are newer than every table. */
function mayBeHidden({ tables }: LevelSurvey, key: ByteKey, own: SurveyedTable | undefined): boolean {
  if (own === undefined) return false;
  return tables.some((table) => {
    // Within a table, the newer versions of a key come first.
    if (table === own) return table.gaps.some(({ from, to }) => key === to && (from < to || from === table.from));
    const isOlder = table.rank !== undefined && own.rank !== undefined && table.rank < own.rank;
    return !isOlder && table.gaps.some(({ from, to }) => from <= key && key <= to);
  });
}

async function openTable({ folder }: LevelSurvey, table: SurveyedTable): Promise<Cursor> {
  const path = join(folder, table.name);
  const blocks = dataBlocksOf((await readDamagedFile(path)).bytes).filter((block) => block !== undefined);
  if (blocks.length !== table.readableBlocks)
    throw new Error(`${path} changed between two reads. Copy the folder to a working disk, and salvage the copy`);
  return new Cursor(entriesOf(blocks), table);
}

function* entriesOf(blocks: readonly Buffer[]): Generator<LevelEntry, undefined> {
  for (const block of blocks) yield* entriesOfBlock(block);
}
