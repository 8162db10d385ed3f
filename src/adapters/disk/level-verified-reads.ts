/**
 * Reads LevelDB, and verifies every table block on which the answer depends. The Node binding cannot make LevelDB check
 * its checksums. A block's checksum covers keys as well as values, so a flipped bit can neither give a value to another
 * key, nor hide a key, nor reveal an older version (docs/protocol.md rule 2).
 *
 * The verification after the read decides whether the answer is used. The one before it keeps the process alive: LevelDB
 * aborts on some malformed blocks, and an unreadable sector in a mapped file raises SIGBUS.
 */
import type { LevelDatabase } from './level-database.js';
import { readUnverifiedEntries, type Bounds, type EntryPage } from './level-iterator.js';
import { ReadVerifier } from './level-read-verifier.js';

type Values = (Uint8Array | undefined)[];

/** Returns the keys' values in the given order. Throws a DamagedStore if a table is damaged. */
export async function readValues(
  database: LevelDatabase,
  keys: string[],
  read = (): Promise<Values> => database.getMany(keys),
): Promise<Values> {
  try {
    const verifier = new ReadVerifier(database);
    await verifier.beforeGets(keys.map((key) => Buffer.from(key)));
    const values = await read();
    await verifier.afterGets(values);
    return values;
  } catch (error) {
    throw database.tables.damageAfter(error) ?? error;
  }
}

/**
 * Returns the first `limit` entries. It may return fewer once their size exceeds `bytesMax`, and then sets `isCut`.
 * Throws a DamagedStore if a table is damaged. The database must stay open until this settles.
 */
export async function readEntries(
  database: LevelDatabase,
  bounds: Bounds,
  limit: number,
  bytesMax = 2 ** 31,
): Promise<EntryPage> {
  const isReverse = bounds.reverse === true;
  try {
    await new ReadVerifier(database).beforeRange(startOf(bounds), Buffer.from(bounds.lt), {
      isReverse,
      limit,
      bytesMax,
    });
    return await (isReverse ? readBackward : readForward)(database, bounds, limit, bytesMax);
  } catch (error) {
    throw database.tables.damageAfter(error) ?? error;
  }
}

async function readForward(
  database: LevelDatabase,
  bounds: Bounds,
  limit: number,
  bytesMax?: number,
): Promise<EntryPage> {
  const page = await readUnverifiedEntries(database, bounds, limit, bytesMax);
  const last = lastKeyUnlessComplete(page, limit);
  const to = last === undefined ? Buffer.from(bounds.lt) : highestEncodingOf(last);
  await new ReadVerifier(database).afterRange(startOf(bounds), to);
  return page;
}

/**
 * Going backward, LevelDB passes any number of deleted entries outside the range, and a damaged key among them can end
 * up in the page. The blocks that matter are unknown, so a forward read of the same snapshot confirms the page.
 */
async function readBackward(
  database: LevelDatabase,
  bounds: Bounds,
  limit: number,
  bytesMax: number,
): Promise<EntryPage> {
  const snapshot = database.snapshot();
  try {
    const page = await readUnverifiedEntries(database, { ...bounds, snapshot }, limit, bytesMax);
    const last = lastKeyUnlessComplete(page, limit);
    const covered = last === undefined ? { ...bounds, reverse: false } : { gte: last, lt: bounds.lt };
    const { entries } = await readForward(database, { ...covered, snapshot }, page.entries.length + 1);
    entries.reverse();
    if (entries.length !== page.entries.length || entries.some(([key], at) => key !== page.entries[at]![0]))
      throw new Error('corruption: a key range has different keys in the two directions');
    return { entries, isCut: page.isCut };
  } finally {
    await snapshot.close();
  }
}

function startOf(bounds: Bounds): Buffer {
  return Buffer.from('gt' in bounds ? bounds.gt : bounds.gte);
}

function lastKeyUnlessComplete({ entries, isCut }: EntryPage, limit: number): string | undefined {
  return isCut || entries.length === limit ? entries.at(-1)?.[0] : undefined;
}

/** A replacement character can stand for any damaged bytes that are not UTF-8. */
function highestEncodingOf(key: string): Buffer {
  const at = key.indexOf('\ufffd');
  return at < 0 ? Buffer.from(key) : Buffer.concat([Buffer.from(key.slice(0, at)), Buffer.of(0xff)]);
}
