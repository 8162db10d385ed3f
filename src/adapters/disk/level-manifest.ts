/**
 * Reads LevelDB's manifest, which lists the files that make up the database. LevelDB's db/version_edit.cc defines the
 * format, which uses protobuf-style varints.
 */
import { closeSync, fstatSync, openSync, readFileSync, readSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import protobuf from 'protobufjs';
import { LOG_BLOCK_BYTES, recordsAndDamageOffsets, recordsOf } from './level-log-format.js';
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

/** An internal key ends with the type of the change (1 byte) and its sequence number (7). */
export const KEY_TAG_BYTES = 8;

export interface ListedTable {
  readonly level: number;
  readonly size: number;
  /** LevelDB's internal keys, which end with a sequence number. */
  readonly smallest: Buffer;
  readonly largest: Buffer;
}

/** One record of the manifest. Its deletions apply first. */
export interface ManifestEdit {
  readonly added: Map<number, ListedTable>;
  readonly deleted: number[];
  logNumber?: number;
  lastSequence?: number;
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
  return manifestAfter(Array.from(recordsOf(manifest), parseEdit));
}

export function fileName(number: number, ending: 'log' | 'ldb'): string {
  return `${String(number).padStart(6, '0')}.${ending}`;
}

export function manifestAfter(edits: readonly ManifestEdit[]): LevelManifest {
  const manifest = { tables: new Map<number, ListedTable>(), logNumber: 0, lastSequence: 0 };
  for (const { added, deleted, ...numbers } of edits) {
    for (const number of deleted) manifest.tables.delete(number);
    for (const [number, table] of added) manifest.tables.set(number, table);
    Object.assign(manifest, numbers);
  }
  return manifest;
}

export function parseEdit(record: Buffer): ManifestEdit {
  const edit: ManifestEdit = { added: new Map(), deleted: [] };
  for (const reader = protobuf.Reader.create(record); reader.pos < reader.len;) {
    const tag = reader.uint32();
    if (tag === COMPARATOR) reader.bytes();
    else if (tag === LOG_NUMBER) edit.logNumber = reader.uint32();
    else if (tag === LAST_SEQUENCE) edit.lastSequence = Number(reader.uint64());
    // The following three tags start with the LevelDB compaction level.
    else if (tag === COMPACTED_UP_TO) reader.skip().bytes();
    else if (tag === TABLE_DELETED) edit.deleted.push(reader.skip().uint32());
    else if (tag === TABLE_ADDED) {
      const [level, number, size] = [reader.uint32(), reader.uint32(), reader.uint32()];
      edit.added.set(number, { level, size, smallest: reader.bytes() as Buffer, largest: reader.bytes() as Buffer });
    } else reader.skip();
  }
  return edit;
}

/** Reads the edits that an open database appends to its manifest. */
export class ManifestFollower {
  readonly #descriptor: number;
  readonly #probe = Buffer.alloc(1);
  /** The length of the file when it last ended with a complete record. */
  #offset = 0;
  /** How many records after that offset have been returned. */
  #returned = 0;

  constructor(folder: string) {
    this.#descriptor = openSync(join(folder, readFileSync(join(folder, CURRENT), 'utf8').trimEnd()), 'r');
  }

  /** Costs one system call if there are none. */
  newEdits(): ManifestEdit[] {
    if (readSync(this.#descriptor, this.#probe, 0, 1, this.#offset) === 0) return [];
    const from = this.#offset % LOG_BLOCK_BYTES;
    const start = this.#offset - from;
    const tail = Buffer.allocUnsafe(fstatSync(this.#descriptor).size - start);
    const length = readSync(this.#descriptor, tail, 0, tail.length, start);
    const read = [...recordsAndDamageOffsets(tail.subarray(0, length), from)];
    const records = read.filter((record) => typeof record !== 'number');
    // LevelDB may still be writing the last record.
    if (records.some((record, at) => record !== read[at])) throw new Error('corruption: the manifest is damaged');
    const edits = records.slice(this.#returned).map(parseEdit);
    if (records.length < read.length) this.#returned = records.length;
    else [this.#offset, this.#returned] = [start + length, 0];
    return edits;
  }

  close(): void {
    closeSync(this.#descriptor);
  }
}
