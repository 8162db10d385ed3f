/**
 * Reads LevelDB's manifest, which lists the files that make up the database. LevelDB's db/version_edit.cc defines the
 * format, which uses protobuf-style varints.
 */
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import protobuf from 'protobufjs';
import { recordsOf } from './level-log-format.js';
import { readIfExists } from './private-files.js';

/** The file that names the manifest. LevelDB replaces it by a rename each time it opens the database. */
export const CURRENT = 'CURRENT';

/** Tags in a manifest record. Every other tag is followed by a single varint. */
const COMPARATOR = 1;
const LOG_NUMBER = 2;
const LAST_SEQUENCE = 4;
const COMPACTED_UP_TO = 5;
const TABLE_DELETED = 6;
const TABLE_ADDED = 7;

export interface ListedTable {
  readonly level: number;
  /** LevelDB's internal keys, which end with a sequence number. */
  readonly smallest: Buffer;
  readonly largest: Buffer;
}

export interface LevelManifest {
  /** The live tables by number. Other table files may be partial leftovers of a crash. */
  readonly tables: ReadonlyMap<number, ListedTable>;
  /** Logs with a lower number are obsolete, because the tables hold their writes. */
  readonly logNumber: number;
  /** The sequence number of the newest change when the manifest was last written. The logs may hold later ones. */
  readonly lastSequence: number;
}

export async function readManifest(folder: string): Promise<LevelManifest> {
  const root = await readFile(join(folder, CURRENT), 'utf8');
  const manifest = /^MANIFEST-\d+\n$/.test(root) ? await readIfExists(join(folder, root.trimEnd())) : undefined;
  if (manifest === undefined) throw new Error('corruption: the file CURRENT does not point to an existing manifest');
  return parseManifest(recordsOf(manifest));
}

export function fileName(number: number, ending: 'log' | 'ldb'): string {
  return `${String(number).padStart(6, '0')}.${ending}`;
}

export function parseManifest(records: Iterable<Buffer>): LevelManifest {
  const manifest = { tables: new Map<number, ListedTable>(), logNumber: 0, lastSequence: 0 };
  for (const record of records)
    for (const edit = protobuf.Reader.create(record); edit.pos < edit.len;) {
      const tag = edit.uint32();
      if (tag === COMPARATOR) edit.bytes();
      else if (tag === LOG_NUMBER) manifest.logNumber = edit.uint32();
      else if (tag === LAST_SEQUENCE) manifest.lastSequence = Number(edit.uint64());
      // The following three tags start with the LevelDB compaction level.
      else if (tag === COMPACTED_UP_TO) edit.skip().bytes();
      else if (tag === TABLE_DELETED) manifest.tables.delete(edit.skip().uint32());
      else if (tag === TABLE_ADDED) {
        const [level, number] = [edit.uint32(), edit.uint32()];
        // Skip the table's size.
        const [smallest, largest] = [edit.skip().bytes() as Buffer, edit.bytes() as Buffer];
        manifest.tables.set(number, { level, smallest, largest });
      } else edit.skip();
    }
  return manifest;
}
