/** Reads hand-written JSON with jsonc-parser. Tracks the line of each value and explains syntax errors. */
import { visit, type JSONVisitor } from 'jsonc-parser';
import type { Path } from '../../core/cluster-file/schema-validator.js';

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
  const visitor = new DocumentVisitor(text);
  visit(text, visitor, { disallowComments: true });
  const lineOf = (path: Path): number =>
    path.reduce((location, step) => location?.children?.get(step), visitor.root)?.line ?? 1;
  return { value: JSON.parse(text), lineOf };
}

/** The line on which a value starts, and the locations of its fields or items. */
interface Location {
  readonly line: number;
  readonly children?: Map<Path[number], Location>;
  readonly closer?: '}' | ']';
}

const NESTING_MAX = 32;
/** The most characters of the input that an error repeats. */
const EXCERPT_LENGTH_MAX = 80;
const STRING_ESCAPE_HINT = 'in a string, write a backslash as \\\\ and a tab as \\t';
const TOKEN_PATTERN = /"(?:[^"\\\n]|\\.)*"|[-+.\w]+/y;
const CHARACTER_HINTS: readonly (readonly [RegExp, string])[] = [
  [/[/#]/, 'JSON does not allow comments'],
  [/\u00a0/, 'a no-break space (U+00A0) is not allowed; use ordinary spaces'],
  [/[“”]/, 'strings need straight double quotes, not curly ones'],
  [/'/, 'strings need double quotes'],
];

/** The parser calls these handlers unbound, and with 0-based lines. */
class DocumentVisitor implements JSONVisitor {
  root: Location | undefined;
  readonly #openContainers: Required<Location>[] = [];
  /** The kind of the last valid token, which determines how an error is explained. */
  #previousToken: 'bracket' | 'name' | 'colon' | 'value' | 'comma' | undefined;
  #fieldName = '';
  #valueEndLine = 1;

  constructor(private readonly text: string) {}

  onObjectBegin = (offset: number, _length: number, line: number): void => {
    const closer = this.text[offset] === '{' ? '}' : ']';
    const container: Required<Location> = { line: line + 1, children: new Map(), closer };
    this.#add(container);
    this.#openContainers.push(container);
    this.#previousToken = 'bracket';
  };
  onArrayBegin = this.onObjectBegin;

  onObjectEnd = (offset: number, _length: number, line: number): void => {
    // The parser also ends an unclosed container, just before it reports the error.
    if (offset >= this.text.length) return;
    this.#openContainers.pop();
    this.#endValue(line + 1);
  };
  onArrayEnd = this.onObjectEnd;

  onObjectProperty = (name: string, _offset: number, _length: number, line: number): void => {
    if (this.#openContainers.at(-1)!.children.has(name)) throw new JsonProblem(line + 1, `"${name}" is given twice`);
    this.#fieldName = name;
    this.#previousToken = 'name';
  };

  onLiteralValue = (_value: unknown, offset: number, length: number, line: number): void => {
    // The parser takes the start of an unquoted 10.0.0.1 for a number.
    if (this.#wordAt(offset).length > length) throw new JsonProblem(line + 1, this.#explain(offset));
    this.#add({ line: line + 1 });
    this.#endValue(line + 1);
  };

  onSeparator = (character: string): void => {
    this.#previousToken = character === ',' ? 'comma' : 'colon';
  };

  onError = (_code: number, offset: number, _length: number, line: number): never => {
    // The parser reports a keyword and the stray characters after it, as in `true;`, as one token.
    const word = this.#wordAt(offset);
    const isKeyword = /^(?:true|false|null)$/.test(word) && this.#expectsValue;
    if (isKeyword) this.#endValue(line + 1);
    const next = this.text.charAt(isKeyword ? offset + word.length : offset);
    const hint = CHARACTER_HINTS.find(([pattern]) => pattern.test(next));
    if (hint !== undefined) throw new JsonProblem(line + 1, hint[1]);
    const closer = this.#openContainers.at(-1)?.closer;
    if (this.#previousToken === 'comma' && next === closer)
      throw new JsonProblem(this.#valueEndLine, `a trailing comma is not allowed before ${closer}`);
    if (this.#previousToken !== 'value') throw new JsonProblem(line + 1, this.#explain(offset));
    if (closer === undefined) throw new JsonProblem(line + 1, 'nothing may follow the end of the document');
    if (next === '') throw new JsonProblem(line + 1, `the JSON input ends without a closing ${closer}`);
    throw new JsonProblem(this.#valueEndLine, `expected a comma or ${closer} at the end of the line`);
  };

  /** Explains an error where a field name, a colon or a value should be. */
  #explain(offset: number): string {
    if (this.#previousToken === 'name') return `a colon is missing after "${this.#fieldName}"`;
    const isQuoted = this.text[offset] === '"';
    if (!this.#expectsValue && !isQuoted) return 'expected a field name in double quotes';
    const word = this.#wordAt(offset);
    if (word === '') return offset >= this.text.length ? 'unexpected end of the JSON input' : 'expected a JSON value';
    return `${word.slice(0, EXCERPT_LENGTH_MAX)} is not valid JSON: ${isQuoted ? STRING_ESCAPE_HINT : 'strings need double quotes'}`;
  }

  get #expectsValue(): boolean {
    return this.#openContainers.at(-1)?.closer === '}'
      ? this.#previousToken === 'colon'
      : this.#previousToken !== 'value';
  }

  #add(location: Location): void {
    if (this.#openContainers.length > NESTING_MAX)
      throw new JsonProblem(location.line, `the document is nested too deeply, beyond ${NESTING_MAX} levels`);
    const parent = this.#openContainers.at(-1);
    if (parent === undefined) this.root = location;
    else parent.children.set(parent.closer === '}' ? this.#fieldName : parent.children.size, location);
  }

  #endValue(line: number): void {
    this.#previousToken = 'value';
    this.#valueEndLine = line;
  }

  #wordAt(offset: number): string {
    TOKEN_PATTERN.lastIndex = offset;
    return TOKEN_PATTERN.exec(this.text)?.[0] ?? '';
  }
}
