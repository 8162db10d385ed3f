/**
 * LevelDB's tables, looked at before LevelDB does. Their blocks have checksums, but its binding for Node never has them
 * compared. The checksum of a record does not make up for that: with a wrong bit in a key or an index the record is not found,
 * and the node would vote with an older one, or none (PROTOCOL.md rule 2). The formats are those of doc/table_format.md and
 * db/version_edit.cc in LevelDB; their numbers are written as protocol buffers write them.
 */
import { join } from 'node:path';
import protobuf from 'protobufjs';
import snappy from 'snappyjs';
import { checksumAt, checksumOf, recordsOf } from './level-log.js';
import { readIfThere } from './private-files.js';

/** What a record of the manifest says, by its tags; those that are not here are followed by one number. */
const COMPARATOR = 1;
const COMPACTED_UP_TO = 5;
const TABLE_DELETED = 6;
const TABLE_ADDED = 7;

/** Where the two blocks are that name the others, and at the end a magic number. */
const FOOTER_BYTES = 48;
const MAGIC = Buffer.from('57fb808b247547db', 'hex');
/** After each block: how it is compressed 1, checksum 4. */
const TRAILER_BYTES = 5;
const SNAPPY = 1;

/** Throws where a table of the store in `folder` is not as it was written. Reads every table through. */
export async function checkTables(folder: string): Promise<void> {
  for (const number of await tablesOf(folder)) {
    const file = `${String(number).padStart(6, '0')}.ldb`;
    // LevelDB tells of one that is missing; a process which has the store open may just have merged it.
    const table = await readIfThere(join(folder, file));
    if (table !== undefined && !isWhole(table)) throw new Error(`corruption: ${file} does not match its checksums`);
  }
}

/** Those that the manifest names: a crash may have left others, half written. */
async function tablesOf(folder: string): Promise<ReadonlySet<number>> {
  const named = async (): Promise<string | undefined> => (await readIfThere(join(folder, 'CURRENT')))?.toString();
  const root = await named();
  if (root === undefined) return new Set();
  const manifest = /^MANIFEST-\d+\n$/.test(root) ? await readIfThere(join(folder, root.trimEnd())) : undefined;
  if (manifest !== undefined) return tablesIn(manifest);
  // Another process is opening the store.
  if ((await named()) !== root) return new Set();
  throw new Error('corruption: the file CURRENT names no manifest that is there');
}

function tablesIn(manifest: Uint8Array): ReadonlySet<number> {
  const tables = new Set<number>();
  for (const record of recordsOf(manifest))
    for (const edit = protobuf.Reader.create(record); edit.pos < edit.len;) {
      const tag = edit.uint32();
      if (tag === COMPARATOR) edit.bytes();
      else edit.skip();
      // In the next three, what was skipped is a level.
      if (tag === COMPACTED_UP_TO) edit.bytes();
      else if (tag === TABLE_DELETED) tables.delete(edit.uint32());
      else if (tag === TABLE_ADDED) {
        tables.add(edit.uint32());
        // Its size, its first key and its last one.
        edit.skip().bytes();
        edit.bytes();
      }
    }
  return tables;
}

function isWhole(table: Buffer): boolean {
  if (table.length < FOOTER_BYTES || !table.subarray(-MAGIC.length).equals(MAGIC)) return false;
  const footer = protobuf.Reader.create(table.subarray(-FOOTER_BYTES));
  // That of the filters, and that of the keys.
  const indexes = [blockAt(table, footer), blockAt(table, footer)];
  return indexes.every(
    (index) => index !== undefined && placesIn(index).every((place) => blockAt(table, place) !== undefined),
  );
}

/** The block whose place is read next, with how it is compressed as its last byte; undefined: it is not whole. */
function blockAt(table: Buffer, place: protobuf.Reader): Buffer | undefined {
  const start = place.uint32();
  const end = start + place.uint32();
  if (end + TRAILER_BYTES > table.length) return undefined;
  const block = table.subarray(start, end + 1);
  return checksumOf(block) === checksumAt(table, end + 1) ? block : undefined;
}

/** The values of an index: each is the place of a block. */
function placesIn(index: Buffer): protobuf.Reader[] {
  const packed = index.subarray(0, -1);
  const block = index.at(-1) === SNAPPY ? snappy.uncompress(packed) : packed;
  // It ends with places to search from, of four bytes each, and how many they are.
  const restarts = protobuf.Reader.create(block.subarray(-4)).fixed32();
  const entries = protobuf.Reader.create(block.subarray(0, -4 * (restarts + 1)));
  const places: protobuf.Reader[] = [];
  while (entries.pos < entries.len) {
    // What its key shares with the one before is of no use here.
    const keyBytes = entries.skip().uint32();
    const valueBytes = entries.uint32();
    const start = entries.skip(keyBytes).pos;
    places.push(protobuf.Reader.create(block.subarray(start, entries.skip(valueBytes).pos)));
  }
  return places;
}
