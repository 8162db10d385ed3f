/** Keeps one folder's copies in compressed scratch files, so that only one folder at a time is read into memory. */
import { readFile, rm, writeFile } from 'node:fs/promises';
import { packPart, unpackPart, type BackupEntry } from '../../adapters/backup/part-files.js';
import { decodeRecord, encodeRecord } from '../../adapters/disk/record-codec.js';
import type { ByteKey } from '../../adapters/salvage/byte-keys.js';
import { ENTRY_HEAD_BYTES } from '../../core/log/entry.js';
import { PayloadReader, PayloadWriter } from '../../core/log/payload.js';
import { NO_BALLOT } from '../../core/register/ballot.js';
import type { SalvagedCopy } from './salvaged-copy.js';

const FILE_BYTES = 1024 * 1024;
const [CERTAIN, UNLINKED] = [1, 2];

export class CopySpool {
  #filesWritten = 0;
  #filesRead = 0;
  /** In reverse key order. */
  #page: BackupEntry[] = [];

  constructor(private readonly pathPrefix: string) {}

  async write(copies: AsyncIterable<[ByteKey, SalvagedCopy]>): Promise<void> {
    const payload = new PayloadWriter();
    const entries: BackupEntry[] = [];
    let bytes = 0;
    for await (const [key, copy] of copies) {
      const record = encodeCopy(payload, copy);
      entries.push({ key, record });
      bytes += key.length + record.length;
      if (bytes < FILE_BYTES) continue;
      await this.#writeFile(entries.splice(0));
      bytes = 0;
    }
    if (entries.length > 0) await this.#writeFile(entries);
  }

  /** Whether {@link load} must be called before the next key is known. */
  get needsLoad(): boolean {
    return this.#page.length === 0 && this.#filesRead < this.#filesWritten;
  }

  async load(): Promise<void> {
    const name = `${this.pathPrefix}-${this.#filesRead++}`;
    this.#page = (await unpackPart({ name, bytes: await readFile(name) })).entries.toReversed();
    await rm(name);
  }

  get nextKey(): ByteKey | undefined {
    return this.#page.at(-1)?.key;
  }

  take(): SalvagedCopy {
    const payload = new PayloadReader(this.#page.pop()!.record);
    const [flags, record, unread] = [payload.count(), payload.blob(), payload.blob()];
    return {
      isCertain: (flags & CERTAIN) !== 0,
      isUnlinked: (flags & UNLINKED) !== 0,
      record: record === null ? undefined : decodeRecord(record),
      unread: unread === null ? undefined : decodeRecord(unread).promised,
    };
  }

  async #writeFile(entries: readonly BackupEntry[]): Promise<void> {
    await writeFile(`${this.pathPrefix}-${this.#filesWritten++}`, (await packPart({ entries })).bytes);
  }
}

function encodeCopy(payload: PayloadWriter, { isCertain, isUnlinked, record, unread }: SalvagedCopy): Uint8Array {
  payload.begin();
  payload.count((isCertain ? CERTAIN : 0) | (isUnlinked === true ? UNLINKED : 0));
  payload.blob(record === undefined ? null : encodeRecord(record));
  // A record that holds only a promise is the encoding of one ballot.
  payload.blob(unread ? encodeRecord({ promised: unread, accepted: NO_BALLOT, state: null, maxOpTime: 0 }) : null);
  return payload.end().slice(ENTRY_HEAD_BYTES);
}
