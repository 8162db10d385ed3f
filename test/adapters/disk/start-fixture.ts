/** The data folder of a killed node in which every kind of file holds writes that no other file has. */
import { createHash } from 'node:crypto';
import { cpSync, existsSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join, relative } from 'node:path';
import { openDataFolder } from '../../../src/adapters/disk/data-folder.js';
import type { NodeStoreOptions } from '../../../src/bin/node-process/node-store.js';
import { textOf, textRecord } from '../../conformance/records.js';
import { list, read, write } from '../../conformance/store-calls.js';
import { until } from '../../until.js';
import { openedNodeStore } from './opened-node-store.js';

/** Small enough that the WAL reuses its segments, and so cannot replace what LevelDB loses. */
const SEGMENT_BYTES = 3_000;
const HEAD_BYTES = 7;

/** A lookup of this name marks the end of a start in a trace of system calls. */
export const STARTED = 'started';

export const KEYS = Array.from({ length: 60 }, (_, index) => `key/${String(index).padStart(2, '0')}`);
/** Every second value is large enough for a value file. */
const textAt = (key: string): string => key.repeat(KEYS.indexOf(key) % 2 === 0 ? 150 : 1);

export async function start(folder: string, options: Partial<NodeStoreOptions> = {}) {
  await openDataFolder({ folder, cluster: 'c', node: 'n1' });
  return openedNodeStore(folder, { segmentBytes: SEGMENT_BYTES, isOnlyCopy: true, ...options });
}

export async function writeFixture(folder: string): Promise<void> {
  const live = `${folder}-live`;
  for (const keys of [KEYS.slice(0, 20), KEYS.slice(20)]) {
    const store = await start(live);
    for (const key of keys.slice(0, -1)) await write(store, [{ key, record: textRecord(textAt(key)) }]);
    const last = keys.at(-1)!;
    // A copy is consistent only if no checkpoint is running.
    await until(async () => {
      const before = filesOf(live);
      await list(store);
      await new Promise((resolve) => store.forgetExpiries([], resolve));
      return JSON.stringify(before) === JSON.stringify(filesOf(live));
    });
    await write(store, [{ key: last, record: textRecord(textAt(last)) }]);
    if (last === KEYS.at(-1)) cpSync(live, folder, { recursive: true });
    await store.close();
  }
  rmSync(live, { recursive: true });
}

/** Starts on the folder and returns the keys that a read or a listing gets wrong. */
export async function wrongKeys(folder: string): Promise<string[]> {
  const store = await start(folder);
  try {
    existsSync(join(folder, STARTED));
    const listed = (await list(store, {}, KEYS.length - 1)).keys;
    const found = await read(store, KEYS);
    return KEYS.filter((key, at) => textOf(found[at]) !== textAt(key) || (listed[at] ?? KEYS.at(-1)) !== key);
  } finally {
    await store.close();
  }
}

/** Returns a hash of each file, except LevelDB's lock and diagnostic logs, and the second links to its tables. */
export function filesOf(folder: string): Record<string, string> {
  const files = readdirSync(folder, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile() && !/^(LOCK|LOG)|\.table$/.test(entry.name))
    .map((entry) => join(entry.parentPath, entry.name));
  return Object.fromEntries(
    files.sort().map((file) => [relative(folder, file), createHash('sha1').update(readFileSync(file)).digest('hex')]),
  );
}

/** Returns the paths of LevelDB's files with this ending, oldest first. */
export function storeFiles(folder: string, ending: string): string[] {
  const names = readdirSync(join(folder, 'store')).filter((name) => name.endsWith(ending));
  return names.sort().map((name) => join(folder, 'store', name));
}

/** Moves the last write of LevelDB's log to a second log, as LevelDB has while it writes a table. */
export function splitLog(folder: string): void {
  const [file] = storeFiles(folder, '.log') as [string];
  const log = readFileSync(file);
  if (log.length > 32_768) throw new Error('a log of several blocks cannot be split');
  let last = 0;
  for (let at = 0; at < log.length; at += HEAD_BYTES + log.readUint16LE(at + 4)) last = at;
  writeFileSync(file, log.subarray(0, last));
  // LevelDB gives this number to its own new log if it overlooks the file.
  const next = file.replace(/\d+(?=\.log$)/, (number) => String(Number(number) + 2).padStart(6, '0'));
  writeFileSync(next, log.subarray(last));
}
