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
  const root: Place = { line: 1, inside: undefined };
  const value = new Reader(text).document(root);
  const lineOf = (path: Path): number =>
    path.reduce<Place | undefined>((place, step) => place?.inside?.get(step), root)?.line ?? 1;
  return { value, lineOf };
}

/** The line on which a value starts, and the places of its fields or items. */
interface Place {
  line: number;
  inside: Map<Path[number], Place> | undefined;
}

function placeIn(parent: Place, step: Path[number]): Place {
  const place: Place = { line: parent.line, inside: undefined };
  (parent.inside ??= new Map()).set(step, place);
  return place;
}

const NESTING_MAX = 32;
/** The most characters of the input that an error repeats. */
const QUOTED_MAX = 80;
const BAD_STRING = 'in a string, write a backslash as \\\\ and a tab as \\t';
const SPACE = /[ \t\r\n]*/y;
const SCALAR = /"(?:[^"\\\n]|\\.)*"|[-+.\w]+/y;

class Reader {
  #at = 0;
  #line = 1;

  constructor(private readonly text: string) {}

  document(root: Place): unknown {
    const value = this.#value(root, 0);
    if (this.#next() !== '') throw this.#problem('nothing may follow the end of the document');
    return value;
  }

  #value(place: Place, depth: number): unknown {
    const first = this.#next();
    place.line = this.#line;
    if (depth > NESTING_MAX) throw this.#problem(`the document is nested too deeply, beyond ${NESTING_MAX} levels`);
    return first === '{' ? this.#object(place, depth) : first === '[' ? this.#list(place, depth) : this.#scalar();
  }

  #object(place: Place, depth: number): unknown {
    const fields = new Map<string, unknown>();
    this.#items('}', () => {
      if (this.#next() !== '"') throw this.#problem('expected a field name in double quotes');
      const name = this.#scalar() as string;
      if (fields.has(name)) throw this.#problem(`"${name}" is given twice`);
      if (this.#next() !== ':') throw this.#problem(`a colon is missing after "${name}"`);
      this.#at += 1;
      fields.set(name, this.#value(placeIn(place, name), depth + 1));
    });
    return Object.fromEntries(fields);
  }

  #list(place: Place, depth: number): unknown[] {
    const items: unknown[] = [];
    this.#items(']', () => items.push(this.#value(placeIn(place, items.length), depth + 1)));
    return items;
  }

  /** Reads comma-separated items up to the closing bracket. */
  #items(end: '}' | ']', read: () => void): void {
    this.#at += 1;
    if (this.#next() !== end) {
      for (;;) {
        read();
        const line = this.#line;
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
      throw this.#problem(
        `${word.slice(0, QUOTED_MAX)} is not valid JSON: ${word.startsWith('"') ? BAD_STRING : 'strings need double quotes'}`,
      );
    }
  }

  /** Skips whitespace and peeks at the next character. Returns '' at the end of the input. */
  #next(): string {
    SPACE.lastIndex = this.#at;
    const space = SPACE.exec(this.text)![0];
    this.#at += space.length;
    this.#line += space.split('\n').length - 1;
    const next = this.text[this.#at] ?? '';
    if (next === '/' || next === '#') throw this.#problem('JSON does not allow comments');
    if (next === '\u00a0') throw this.#problem('a no-break space (U+00A0) is not allowed; use ordinary spaces');
    if (next === '“' || next === '”') throw this.#problem('strings need straight double quotes, not curly ones');
    if (next === "'") throw this.#problem('strings need double quotes');
    return next;
  }

  #problem(message: string): JsonProblem {
    return new JsonProblem(this.#line, message);
  }
}
