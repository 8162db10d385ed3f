/** Holds the lines of an export in key order until no transaction can change them any more. */
import { ScratchTable } from '../../../adapters/disk/scratch-table.js';

/** Consecutive NDJSON lines, and the key of the last one. */
export interface LineChunk {
  readonly key: string;
  readonly text: string;
}

/** A row costs more than formatting a line, so it holds a whole chunk until one of its keys changes. */
export class LineTable implements Disposable {
  readonly #rows = new ScratchTable<string>();

  /** The chunk's keys must follow all others. */
  append({ key, text }: LineChunk): void {
    this.#rows.set(key, text);
  }

  /** Adds or replaces a key's line, or removes it if `line` is undefined. */
  set(key: string, line: string | undefined): void {
    const lines = this.#rows.atOrAfter(key)?.split('\n').slice(0, -1) ?? [];
    if (lines.length > 1) for (const one of lines) this.#rows.set((JSON.parse(one) as { key: string }).key, `${one}\n`);
    if (line === undefined) this.#rows.delete(key);
    else this.#rows.set(key, line);
  }

  chunks(): Iterable<LineChunk> {
    return this.#rows.entries().map(([key, text]) => ({ key, text }));
  }

  [Symbol.dispose](): void {
    this.#rows[Symbol.dispose]();
  }
}
