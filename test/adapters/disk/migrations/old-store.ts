/** Turns a store into one of an earlier format, and describes what LevelDB holds. */
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { Level } from 'level';
import { openLevelDatabase, RECORD_PREFIX, type LevelTuning } from '../../../../src/adapters/disk/level-database.js';
import { encodeRecord } from '../../../../src/adapters/disk/record-codec.js';
import type { StoreChange } from '../../../../src/ports/store.js';

const OLD_POINTER = 0xf0;
const NEW_POINTER = 0xf1;

export async function inLevel<T>(folder: string, use: (level: Level<string, Buffer>) => Promise<T>): Promise<T> {
  const level = new Level<string, Buffer>(join(folder, 'store'), { valueEncoding: 'buffer' });
  try {
    await level.open();
    return await use(level);
  } finally {
    await level.close();
  }
}

/**
 * Rewrites a node's closed store. For formats 2 and 3, it must have no value files. In format 5, it gets the marker of
 * an unfinished conversion, and the keys that `hasHeader` selects keep their pointers.
 */
export async function makeOld(
  folder: string,
  format: number,
  hasHeader: (key: string) => boolean = () => false,
): Promise<void> {
  await inLevel(folder, async (level) => {
    const batch = level.batch().put('mformat', Buffer.from(String(format)));
    if (format === 5) batch.put('mold-pointers', Buffer.alloc(0));
    for await (const [key, stored] of level.iterator({ gt: 'r', lt: 's' }))
      if (stored[0] === NEW_POINTER && !(format === 5 && hasHeader(key.slice(1))))
        batch.put(key, Buffer.from([OLD_POINTER, ...stored.subarray(1, 17)]));
    await batch.write();
    if (format === 2) await level.clear({ gt: 'n5', lt: 'n6' });
  });
  if (format === 2) rmSync(join(folder, 'log'), { recursive: true });
}

/** Puts records of any size into LevelDB itself, where a store that was migrated from format 3 has them. */
export async function putInLevel(
  storeFolder: string,
  changes: readonly StoreChange[],
  tuning: LevelTuning = {},
): Promise<void> {
  const opened = await openLevelDatabase(storeFolder, tuning);
  await opened.confirm();
  for (const { key, record } of changes)
    if (record === null) await opened.database.del(RECORD_PREFIX + key);
    else await opened.database.put(RECORD_PREFIX + key, encodeRecord(record));
  await opened.close();
}

interface StoreFormat {
  readonly format: string;
  readonly isMarked: boolean;
  readonly oldPointers: number;
  readonly newPointers: number;
  readonly oldTombstones: number;
}

export function formatOf(folder: string): Promise<StoreFormat> {
  return inLevel(folder, async (level) => {
    const records = await level.values({ gt: 'r', lt: 's' }).all();
    return {
      format: String(await level.get('mformat')),
      isMarked: await level.has('mold-pointers'),
      oldPointers: records.filter((stored) => stored[0] === OLD_POINTER).length,
      newPointers: records.filter((stored) => stored[0] === NEW_POINTER).length,
      oldTombstones: (await level.keys({ gt: 'n4', lt: 'n5' }).all()).length,
    };
  });
}

export const MIGRATED = { format: '5', isMarked: false, oldPointers: 0, oldTombstones: 0 } as const;
