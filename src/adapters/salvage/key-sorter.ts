/** Sorts more items by key than fit in memory, in a temporary LevelDB database. Items of one key keep their order. */
import { Level } from 'level';
import type { ByteKey } from './byte-keys.js';

const BATCH_BYTES = 256 * 1024;
const PAGE_ITEMS = 1_000;
/** Ends the key and precedes the item's number. A zero byte in a key is escaped, so that this sorts lower. */
const KEY_TERMINATOR = '\0\0';
const NUMBER_DIGITS = 10;

interface Item {
  readonly key: ByteKey;
  readonly bytes: Buffer;
}

export class KeySorter {
  readonly #database: Level<Buffer, Buffer>;
  #batch: { type: 'put'; key: Buffer; value: Buffer }[] = [];
  #batchBytes = 0;
  #count = 0;

  constructor(folder: string) {
    this.#database = new Level(folder, { keyEncoding: 'buffer', valueEncoding: 'buffer' });
  }

  /** Returns true if the caller should wait for {@link flush}. */
  add(key: ByteKey, bytes: Buffer): boolean {
    const number = (this.#count++).toString(36).padStart(NUMBER_DIGITS, '0');
    const sorted = Buffer.from(key.replaceAll('\0', '\0\x01') + KEY_TERMINATOR + number, 'latin1');
    this.#batch.push({ type: 'put', key: sorted, value: bytes });
    return (this.#batchBytes += sorted.length + bytes.length) >= BATCH_BYTES;
  }

  flush(): Promise<void> {
    this.#batchBytes = 0;
    return this.#database.batch(this.#batch.splice(0));
  }

  async *sorted(): AsyncGenerator<Item, undefined> {
    await this.flush();
    const iterator = this.#database.iterator({ highWaterMarkBytes: BATCH_BYTES });
    for (let page = await iterator.nextv(PAGE_ITEMS); page.length > 0; page = await iterator.nextv(PAGE_ITEMS))
      for (const [sorted, bytes] of page) {
        const escaped = sorted.toString('latin1', 0, sorted.length - KEY_TERMINATOR.length - NUMBER_DIGITS);
        yield { key: escaped.replaceAll('\0\x01', '\0'), bytes };
      }
  }

  close(): Promise<void> {
    return this.#database.close();
  }
}
