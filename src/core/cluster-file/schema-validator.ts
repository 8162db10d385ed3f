/** Validates against the subset of JSON Schema (draft 7) that the cluster file uses, with readable messages. */

export interface Schema {
  readonly $schema?: string;
  readonly title?: string;
  readonly type: 'object' | 'array' | 'string' | 'number' | 'integer' | 'boolean';
  /** Describes a valid value. Error messages insert this text after "must be". */
  readonly description: string;
  readonly examples?: readonly unknown[];
  /** For documentation only: the validator does not apply defaults. */
  readonly default?: unknown;
  /** For editors only: the parser checks these constraints itself, to name the node at fault. */
  readonly anyOf?: readonly object[];
  readonly enum?: readonly unknown[];
  readonly pattern?: string;
  readonly minLength?: number;
  readonly minimum?: number;
  readonly exclusiveMinimum?: number;
  readonly maximum?: number;
  readonly minItems?: number;
  readonly maxItems?: number;
  readonly items?: Schema;
  readonly required?: readonly string[];
  readonly properties?: Readonly<Record<string, Schema>>;
  /** The schema of fields not listed in `properties`, or false to refuse them unless they are comments. */
  readonly additionalProperties?: false | Schema;
  /** For editors only: allows the comments. */
  readonly patternProperties?: Readonly<Record<string, object>>;
}

/** The names of fields that hold the user's own notes. No misspelling of a setting has such a name. */
export const COMMENT_PATTERN = '^(\\$?comment$|x-|_|//)';

export function isComment(name: string): boolean {
  return new RegExp(COMMENT_PATTERN).test(name);
}

/** The field names and array indexes that lead from the document root to a value. */
export type Path = readonly (string | number)[];

export interface Problem {
  readonly path: Path;
  readonly text: string;
}

/** Yields every validation error in document order. Undefined fields count as absent. */
export function* findSchemaProblems(value: unknown, schema: Schema, path: Path = []): Generator<Problem> {
  if (!meetsConstraints(value, schema)) {
    const [example] = schema.examples ?? [];
    const such = example === undefined ? '' : `, such as ${JSON.stringify(example)}`;
    yield { path, text: `${formatFieldPath(path)} must be ${schema.description}${such}, not ${previewValue(value)}` };
  } else if (schema.type === 'array') {
    for (const [index, item] of (value as readonly unknown[]).entries()) {
      yield* findSchemaProblems(item, schema.items!, [...path, index]);
    }
  } else if (schema.type === 'object') {
    yield* fieldProblems(value as Fields, schema, path);
  }
}

type Fields = Readonly<Record<string, unknown>>;

function* fieldProblems(value: Fields, schema: Schema, path: Path): Generator<Problem> {
  const { properties = {}, required = [], additionalProperties } = schema;
  for (const [name, item] of Object.entries(value)) {
    if (item === undefined) continue;
    const known = Object.hasOwn(properties, name) ? properties[name] : additionalProperties;
    if (known) yield* findSchemaProblems(item, known, [...path, name]);
    else if (!isComment(name)) {
      const text = `${formatFieldPath([...path, name])} is not known; the fields here are ${Object.keys(properties).join(', ')}. For a note of your own, use "comment" or a name that starts with "x-"`;
      yield { path: [...path, name], text };
    }
  }
  for (const name of required) {
    if (value[name] !== undefined) continue;
    const { description, examples: [example] = [] } = properties[name]!;
    const such = example === undefined ? '' : `, such as ${JSON.stringify(example)}`;
    yield { path, text: `${formatFieldPath([...path, name])} is missing: ${description}${such}` };
  }
}

function meetsConstraints(value: unknown, schema: Schema): boolean {
  switch (schema.type) {
    case 'object':
      return typeof value === 'object' && value !== null && !Array.isArray(value);
    case 'array':
      return Array.isArray(value) && isWithin(value.length, schema.minItems, schema.maxItems);
    case 'boolean':
      return typeof value === 'boolean';
    case 'string':
      return typeof value === 'string' && isText(value, schema);
    case 'integer':
    case 'number':
      return typeof value === 'number' && isNumber(value, schema);
  }
}

function isText(text: string, { pattern, minLength = 0, enum: words }: Schema): boolean {
  return (
    text.length >= minLength &&
    (pattern === undefined || new RegExp(pattern).test(text)) &&
    (words === undefined || words.includes(text))
  );
}

function isNumber(number: number, { type, minimum, exclusiveMinimum = -Infinity, maximum }: Schema): boolean {
  const isKind = type === 'integer' ? Number.isInteger(number) : Number.isFinite(number);
  return isKind && number > exclusiveMinimum && isWithin(number, minimum, maximum);
}

function isWithin(number: number, min = -Infinity, max = Infinity): boolean {
  return number >= min && number <= max;
}

/** Formats a path in JavaScript notation, such as "nodes[0].dial.n2". */
export function formatFieldPath(path: Path): string {
  if (path.length === 0) return 'the file';
  const name = path.map((part) => (typeof part === 'number' ? `[${part}]` : `.${part}`)).join('');
  return `"${name.replace(/^\./, '')}"`;
}

const PREVIEW_LENGTH_MAX = 60;

function previewValue(value: unknown): string {
  // JSON.stringify returns undefined for a function, which an API caller could pass.
  const text = (JSON.stringify(value) as string | undefined) ?? typeof value;
  return text.length <= PREVIEW_LENGTH_MAX ? text : `${text.slice(0, PREVIEW_LENGTH_MAX)}…`;
}
