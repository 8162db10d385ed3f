/** The indexes that one collection object declares, and the entries that a value has in an index. */
import { invalidArgument, type FulcrumError } from '../../../core/errors.js';
import { keyProblem } from '../../../core/limits/key-value-limits.js';
import { checkFlag, checkOptions } from '../../../core/options/option-names.js';
import { isList } from '../../calls/batch.js';
import { refuse } from '../../calls/settings.js';
import { INDEX_MARK } from '../../scan/internal-keys.js';
import type { SchemaCheck } from '../schema-check.js';
import { isObject } from '../value-diff.js';
import { encodePart, INDEX_VALUE_TYPES, indexId, MISSING_PART, type IndexDefinition } from './index-keys.js';

/** A write uses up to three keys per index, and a transaction has at most 100. */
const INDEXES_MAX = 30;

export interface IndexOptions<Field extends string = string> {
  /** The top-level fields by which the index sorts. Default: the field that has the index's name. */
  readonly fields?: readonly Field[] | undefined;
  /** Whether a write is refused if another value has the same fields. Default: false. */
  readonly unique?: boolean | undefined;
}

/** An index in a collection's catalog. Every writer keeps all of them, also those that it does not declare. */
export interface StoredIndex extends IndexDefinition {
  /** Whether every value has its entry. */
  readonly isBuilt: boolean;
  /** Tells the index apart from an earlier one with the same ID, which was dropped. */
  readonly addedAtMs: number;
}

export type Catalog = readonly StoredIndex[];
type Fields = Readonly<Record<string, unknown>>;

interface IndexDeps {
  /** Whether the collection has no value, by a read at QUORUM. */
  isEmpty(): Promise<boolean>;
  clusterTimeMs(): number;
}

export class Indexes {
  readonly declared: readonly IndexDefinition[];
  readonly catalogKey: string;

  /** Throws INVALID_ARGUMENT if a declaration is invalid. */
  constructor(
    readonly prefix: string,
    declarations: Readonly<Record<string, IndexOptions>>,
    private readonly validator: SchemaCheck<unknown>,
    readonly deps: IndexDeps,
  ) {
    if (!isObject(declarations) || isList(declarations))
      refuse('indexes must be an object such as { email: { unique: true } }');
    this.declared = Object.entries(declarations).map(([name, options]) => parseIndex(name, options));
    this.catalogKey = prefix + INDEX_MARK;
  }

  /**
   * Returns the catalog with all declared indexes, which is `stored` itself if none is missing. Every writer creates
   * the catalog, so the indexes of a collection that has neither a catalog nor a value are built.
   */
  async complete(stored: Catalog | undefined): Promise<Catalog | undefined> {
    const missing = new Map(this.declared.map((index) => [indexId(index), index]));
    for (const index of stored ?? []) missing.delete(indexId(index));
    if (missing.size === 0) return stored;
    if (missing.size + (stored?.length ?? 0) > INDEXES_MAX)
      refuse(`a collection has at most ${INDEXES_MAX} indexes. Remove some with migrate({ dropIndexes })`);
    const isBuilt = stored === undefined && (await this.deps.isEmpty());
    const addedAtMs = Math.floor(this.deps.clusterTimeMs());
    return [...(stored ?? []), ...missing.values().map((index) => ({ ...index, isBuilt, addedAtMs }))];
  }

  /** Returns the fields that readers see. A field that the schema omits, or any of an invalid value, counts as stored. */
  async fieldsOf(stored: unknown): Promise<Fields> {
    const forms = stored === undefined ? [] : [stored, await this.validator.outputOf(stored)];
    return Object.assign({}, ...forms.filter((form) => isObject(form) && !ArrayBuffer.isView(form))) as Fields;
  }

  /** Returns the key of a value's entry, an error if it cannot have one, or undefined if its first field is missing. */
  entryOf(index: IndexDefinition, key: string, fields: Fields): string | FulcrumError | undefined {
    const parts = index.fields.map((field) => encodePart(Object.hasOwn(fields, field) ? fields[field] : undefined));
    if (parts[0] === MISSING_PART) return undefined;
    const isExclusive = index.unique && !parts.includes(MISSING_PART);
    const entry = this.entryPrefix(index) + parts.join('') + (isExclusive ? '' : key);
    const unfit = index.fields[parts.indexOf(undefined)];
    const problem = unfit === undefined ? keyProblem(entry) : `${JSON.stringify(unfit)} must be ${INDEX_VALUE_TYPES}`;
    if (problem === undefined) return entry;
    const subject = `the value for ${JSON.stringify(this.prefix + key)} cannot be in the index ${JSON.stringify(index.name)}`;
    const cause = unfit === undefined ? `its entry is a key that contains the fields, and ${problem}` : problem;
    return invalidArgument(`${subject}: ${cause}. Nothing was written`);
  }

  entryPrefix(index: IndexDefinition): string {
    return this.catalogKey + indexId(index);
  }
}

function parseIndex(name: string, options: IndexOptions): IndexDefinition {
  checkOptions(`the index ${JSON.stringify(name)}`, options, { fields: true, unique: true });
  checkFlag('unique', options.unique);
  const { fields = [name], unique = false } = options;
  if (!isList(fields) || fields.length === 0 || fields.some((field) => typeof field !== 'string'))
    refuse(`the fields of the index ${JSON.stringify(name)} must be an array of field names`);
  return { name, fields: [...fields], unique };
}
