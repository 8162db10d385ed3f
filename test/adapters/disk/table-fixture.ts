/** A LevelDB store whose tables shadow each other, and the tools to damage it while it is open. */
import { closeSync, mkdtempSync, openSync, readdirSync, readFileSync, rmSync, writeSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { ExecutionContext } from 'ava';
import { BYTE_KEYS, openLevelDatabase, type LevelDatabase } from '../../../src/adapters/disk/level-database.js';
import { openLevelStore } from '../../../src/adapters/disk/level-store.js';
import { textRecord } from '../../conformance/records.js';
import { write } from '../../conformance/store-calls.js';

/** The lengths differ, because LevelDB's hash treats the last bytes of a key apart. */
export const KEYS = Array.from(
  { length: 400 },
  (_, id) => `account/${String(id).padStart(4, '0')}${['', 'é', '/', '€'][id % 4]!}`,
);

/** Each generation becomes one table. The second purges a long run of keys, which an iterator must pass. */
const GENERATIONS: ((id: number) => string | null | undefined)[] = [
  (id) => (id % 10 === 9 ? undefined : `first ${id}`),
  (id) => (id % 7 === 0 || (id > 150 && id < 250) ? null : id % 3 === 0 ? `second ${id}` : undefined),
  (id) => (id % 5 === 0 && id >= 300 ? `third ${id}` : undefined),
];

export function newFolder(t: ExecutionContext): string {
  const folder = mkdtempSync(join(tmpdir(), 'fulcrum-tables-'));
  t.teardown(() => rmSync(folder, { recursive: true, force: true }));
  return folder;
}

/** Returns the text of each key that has a record. */
export async function writeTables(folder: string, compression: boolean): Promise<Map<string, string>> {
  const texts = new Map<string, string>();
  for (const textFor of GENERATIONS) {
    const changes = KEYS.map((key, id) => ({ key, text: textFor(id) })).filter(({ text }) => text !== undefined);
    const store = await openLevelStore({ folder, compression });
    await write(
      store,
      changes.map(({ key, text }) => ({ key, record: text === null ? null : textRecord(text!) })),
    );
    await store.close();
    for (const { key, text } of changes)
      if (text === null) texts.delete(key);
      else texts.set(key, text!);
  }
  // Opening turns LevelDB's log into a table.
  await (await openLevelStore({ folder, compression })).close();
  return texts;
}

/** Returns the paths of the tables, oldest first. */
export function tablesIn(folder: string): string[] {
  const names = readdirSync(folder).filter((name) => name.endsWith('.ldb'));
  return names.sort().map((name) => join(folder, name));
}

export function flipBit(file: string, at: number, bit = 0): void {
  const descriptor = openSync(file, 'r+');
  writeSync(descriptor, Buffer.of(readFileSync(file)[at]! ^ (1 << bit)), 0, 1, at);
  closeSync(descriptor);
}

/** Flips a bit in the last byte of the first occurrence of `text`. */
export function flipBitIn(file: string, text: string, bit = 0): void {
  const at = readFileSync(file).indexOf(text);
  if (at < 0) throw new Error(`${file} does not contain ${text}`);
  flipBit(file, at + Buffer.byteLength(text) - 1, bit);
}

export async function openDatabase(folder: string): ReturnType<typeof openLevelDatabase> {
  const opened = await openLevelDatabase(folder, { compression: false });
  await opened.confirm();
  return opened;
}

export function compactAll(database: LevelDatabase): Promise<void> {
  return database.compactRange(Buffer.of(0), Buffer.of(0xff), BYTE_KEYS);
}
