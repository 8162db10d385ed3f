/**
 * A sorted map that may exceed the memory. It is a temporary SQLite database, whose file is private and has no name, so
 * that nothing remains after a kill. A small table never leaves the memory.
 */
import { DatabaseSync } from 'node:sqlite';
import { messageOf, permanentRefusal } from '../../core/errors.js';

export class ScratchTable<Value extends string | Uint8Array> implements Disposable {
  readonly #database = new DatabaseSync('', { returnArrays: true });
  readonly #statements;

  constructor() {
    // Keys are blobs, because they may contain U+0000. One open transaction avoids the cost of a commit for each row.
    this.#database.exec('PRAGMA journal_mode = OFF; CREATE TABLE rows (key BLOB PRIMARY KEY, value); BEGIN');
    this.#statements = {
      set: this.#database.prepare('REPLACE INTO rows VALUES (?, ?)'),
      delete: this.#database.prepare('DELETE FROM rows WHERE key = ?'),
      get: this.#database.prepare('SELECT value FROM rows WHERE key = ?'),
      atOrAfter: this.#database.prepare('SELECT value FROM rows WHERE key >= ? ORDER BY key LIMIT 1'),
      all: this.#database.prepare('SELECT key, value FROM rows ORDER BY key'),
    };
  }

  set(key: string, value: Value): void {
    try {
      this.#statements.set.run(Buffer.from(key), value);
    } catch (error) {
      const message = `A temporary file cannot be written: ${messageOf(error)}. Set TMPDIR to a folder with more space.`;
      throw permanentRefusal('UNAVAILABLE', message, error);
    }
  }

  delete(key: string): void {
    this.#statements.delete.run(Buffer.from(key));
  }

  get(key: string): Value | undefined {
    return this.#statements.get.get(Buffer.from(key))?.[0] as Value | undefined;
  }

  /** Returns the value of the first key that is not below `key`. */
  atOrAfter(key: string): Value | undefined {
    return this.#statements.atOrAfter.get(Buffer.from(key))?.[0] as Value | undefined;
  }

  /** Yields the rows in the byte order of their keys. */
  *entries(): Generator<[string, Value]> {
    for (const row of this.#statements.all.iterate())
      yield [Buffer.from(row[0] as Uint8Array).toString(), row[1] as Value];
  }

  [Symbol.dispose](): void {
    this.#database.close();
  }
}
