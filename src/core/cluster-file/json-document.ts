/** A JSON parser for hand-written files. It tracks the line of each value and explains syntax errors. */
import type { Path } from './schema-validator.js';

export interface JsonDocument {
  readonly value: unknown;
  /** Returns the 1-based line on which the value at `path` starts. */
  lineOf(path: Path): number;
}

export class JsonProblem extends Error {
  constructor(
    readonly line: number,
    message: string,
  ) {
    super(message);
  }
}

/** Throws {@link JsonProblem} at the first syntax error. */
export function readJson(text: string): JsonDocument {
  const lines = new Map<string, number>();
  const value = new Reader(text, lines).document();
  return { value, lineOf: (path) => lines.get(keyOf(path)) ?? 1 };
}

const NESTING_MAX = 32;
const SPACE = /[ \t\r\n]*/y;
const SCALAR = /"(?:[^"\\\n]|\\.)*"|[-+.\w]+/y;

class Reader {
  #at = 0;

  constructor(
    private readonly text: string,
    private readonly lines: Map<string, number>,
  ) {}

  document(): unknown {
    const value = this.#value([]);
    if (this.#next() !== '') throw this.#problem('nothing may follow the end of the document');
    return value;
  }

  #value(path: Path): unknown {
    const first = this.#next();
    this.lines.set(keyOf(path), this.#line());
    if (path.length > NESTING_MAX) throw this.#problem('the document is nested too deeply');
    return first === '{' ? this.#object(path) : first === '[' ? this.#list(path) : this.#scalar();
  }

  #object(path: Path): unknown {
    const fields = new Map<string, unknown>();
    this.#items('}', () => {
      if (this.#next() !== '"') throw this.#problem('expected a field name in double quotes');
      const name = this.#scalar() as string;
      if (fields.has(name)) throw this.#problem(`"${name}" is given twice`);
      if (this.#next() !== ':') throw this.#problem(`a colon is missing after "${name}"`);
      this.#at += 1;
      fields.set(name, this.#value([...path, name]));
    });
    return Object.fromEntries(fields);
  }

  #list(path: Path): unknown[] {
    const items: unknown[] = [];
    this.#items(']', () => items.push(this.#value([...path, items.length])));
    return items;
  }

  /** Reads comma-separated items up to the closing bracket. */
  #items(end: '}' | ']', read: () => void): void {
    this.#at += 1;
    if (this.#next() !== end) {
      for (;;) {
        read();
        const line = this.#line();
        const next = this.#next();
        if (next === end) break;
        if (next === '') throw this.#problem(`the JSON input ends without a closing ${end}`);
        if (next !== ',') throw new JsonProblem(line, `expected a comma or ${end} at the end of the line`);
        this.#at += 1;
        if (this.#next() === end) throw new JsonProblem(line, `a trailing comma is not allowed before ${end}`);
      }
    }
    this.#at += 1;
  }

  #scalar(): unknown {
    SCALAR.lastIndex = this.#at;
    const word = SCALAR.exec(this.text)?.[0];
    if (word === undefined)
      throw this.#problem(this.#next() === '' ? 'unexpected end of the JSON input' : 'expected a JSON value');
    try {
      const value = JSON.parse(word) as unknown;
      this.#at += word.length;
      return value;
    } catch {
      throw this.#problem(`${word} is not valid JSON: strings need double quotes`);
    }
  }

  /** Skips whitespace and peeks at the next character. Returns '' at the end of the input. */
  #next(): string {
    SPACE.lastIndex = this.#at;
    this.#at += SPACE.exec(this.text)![0].length;
    const next = this.text[this.#at] ?? '';
    if (next === '/' || next === '#') throw this.#problem('JSON does not allow comments');
    if (next === "'") throw this.#problem('strings need double quotes');
    return next;
  }

  #problem(message: string): JsonProblem {
    return new JsonProblem(this.#line(), message);
  }

  #line(): number {
    return this.text.slice(0, this.#at).split('\n').length;
  }
}

function keyOf(path: Path): string {
  return JSON.stringify(path);
}
