/** Reads a collection's values through one of its indexes. */
import { invalidArgument } from '../../../core/errors.js';
import { checkOptions, type OptionNames } from '../../../core/options/option-names.js';
import { STALE_READ_OPTION_NAMES, type StaleReadOptions } from '../../calls/options.js';
import { refuse } from '../../calls/settings.js';
import type { GetResult } from '../../results.js';
import { toScanItem } from '../../scan/page-plan.js';
import {
  parseScanLimit,
  SCAN_OPTION_NAMES,
  type Page,
  type RangeOptions,
  type ScanItem,
  type ScanOptions,
} from '../../scan/scan-options.js';
import { splitOnInvalid, type CollectionReads, type SkipOptions } from '../collection-reads.js';
import type { CollectionStore } from '../collection-store.js';
import {
  encodePart,
  INDEX_VALUE_TYPES,
  indexId,
  MISSING_PART,
  type IndexDefinition,
  type IndexValue,
} from './index-keys.js';
import type { Catalog, Indexes } from './indexes.js';

/** Selects values by the fields of an index. Without `equals`, `from` and `to`, all values of the index are selected. */
export interface IndexQuery extends Omit<ScanOptions, 'prefix' | 'from' | 'to'>, SkipOptions {
  /** The value of the first field, or the values of the first few fields. */
  readonly equals?: IndexValue | readonly IndexValue[];
  /** The inclusive lower bound of the field that follows those in `equals`. */
  readonly from?: IndexValue | undefined;
  /** The exclusive upper bound of that field. */
  readonly to?: IndexValue | undefined;
}

const { prefix: _prefix, ...SHARED_OPTION_NAMES } = SCAN_OPTION_NAMES;
const QUERY_OPTION_NAMES: OptionNames<IndexQuery> = { ...SHARED_OPTION_NAMES, equals: true, onInvalid: true };
const SCAN_PAGE_SIZE = 256;

/** One index of a collection, created by `collection.index(name)`. Items are in the order of its fields, then by key. */
export class CollectionIndex<Output = unknown> {
  readonly #definition: IndexDefinition;
  readonly #indexes: Indexes;
  readonly #store: CollectionStore;
  readonly #reads: CollectionReads<Output>;

  /** Internal: use `collection.index()`. */
  constructor(name: string, indexes: Indexes, store: CollectionStore, reads: CollectionReads<Output>) {
    const names = indexes.declared.map((index) => index.name);
    this.#definition =
      indexes.declared[names.indexOf(name)] ??
      refuse(`the collection declares no index ${JSON.stringify(name)}; it has ${names.join(', ') || 'none'}`);
    this.#indexes = indexes;
    this.#store = store;
    this.#reads = reads;
  }

  /**
   * Returns the value that has these fields in a unique index, or undefined.
   *
   * @example
   * const ada = await users.index('email').get('ada@example.com');
   */
  get(
    equals: IndexValue | readonly IndexValue[],
    options: StaleReadOptions = {},
  ): Promise<ScanItem<Output> | undefined> {
    return this.#reads.holdOpen(async () => {
      checkOptions('get', options, STALE_READ_OPTION_NAMES);
      const { name, fields, unique } = this.#definition;
      if (!unique || [equals].flat().length !== fields.length)
        refuse(
          `get needs a unique index and a value for each of its fields. Read the index ${JSON.stringify(name)} with page or scan`,
        );
      const [key, terms] = [this.#rangeOf({ equals }).prefix!, this.#reads.withDefaults(options)];
      let [entry] = await Promise.all([this.#store.get(key, terms), this.#requireBuilt(terms)]);
      while (entry.found) {
        const { version } = entry;
        const read = await this.#store.get(this.#indexes.prefix + String(entry.value), terms);
        if (await this.#matches(entry.key, read)) return this.#reads.convert(toScanItem(read));
        // The fields may have moved to another value between the two reads.
        entry = await this.#store.get(key, terms);
        if (entry.version === version) break;
      }
      return undefined;
    });
  }

  /**
   * Like `collection.page`, for the selected values.
   *
   * @example
   * const { items, pagination } = await users.index('city').page({ equals: 'London', limit: 20 });
   */
  page(query: IndexQuery = {}): Promise<Page<Output>> {
    return this.#reads.holdOpen(async () => {
      checkOptions('page', query, QUERY_OPTION_NAMES);
      const [onInvalid, { equals: _equals, ...options }] = splitOnInvalid(this.#reads.withDefaults(query));
      const { level, allowStale, timeoutMs, signal } = options;
      const [{ items: entries, pagination }] = await Promise.all([
        this.#store.page({ ...options, ...this.#rangeOf(query) } as ScanOptions),
        this.#requireBuilt({ level, allowStale, timeoutMs, signal }),
      ]);
      const keys = entries.map(({ value }) => this.#indexes.prefix + String(value));
      const reads = await this.#store.getMany(keys, { level: pagination.level, allowStale, timeoutMs, signal });
      const found: ScanItem[] = [];
      for (const [at, { result }] of reads.entries())
        if (await this.#matches(entries[at]!.key, result!)) found.push(toScanItem(result!));
      return { items: await this.#reads.items(found, onInvalid), pagination };
    });
  }

  /** Like `collection.scan`, for the selected values. A value whose fields change meanwhile may be missed or repeated. */
  async *scan(query: IndexQuery = {}): AsyncGenerator<ScanItem<Output>, void, undefined> {
    checkOptions('scan', query, QUERY_OPTION_NAMES);
    let [left, cursor] = [parseScanLimit({ limit: query.limit }), query.cursor || undefined];
    do {
      const { items, pagination } = await this.page({ ...query, cursor, limit: Math.min(left, SCAN_PAGE_SIZE) });
      yield* items;
      [left, cursor] = [left - items.length, pagination.nextCursor];
    } while (cursor !== undefined && left > 0);
  }

  async #matches(entry: string, { key, value }: GetResult): Promise<boolean> {
    const indexes = this.#indexes;
    return indexes.entryOf(this.#definition, key.slice(indexes.prefix.length), await indexes.fieldsOf(value)) === entry;
  }

  /** An undefined or empty `equals` is refused, because a request's missing parameter would select every value. */
  #rangeOf(query: IndexQuery): RangeOptions {
    const { name, fields } = this.#definition;
    const partOf = (value: unknown): string => {
      const part = encodePart(value) ?? MISSING_PART;
      return part === MISSING_PART
        ? refuse(`a look-up in the index ${JSON.stringify(name)} takes ${INDEX_VALUE_TYPES}`)
        : part;
    };
    const parts = ('equals' in query ? [query.equals].flat() : []).map(partOf);
    if ('equals' in query && parts.length === 0) refuse('equals needs a value. Omit it to select all values');
    const [from, to] = [query.from, query.to].map((bound) => (bound === undefined ? undefined : partOf(bound)));
    const type = (from ?? to)?.[0] ?? '';
    if (parts.length + type.length > fields.length || (to !== undefined && !to.startsWith(type)))
      refuse(
        `the index ${JSON.stringify(name)} has the fields ${fields.join(', ')}. equals sets the first ones, and from and to bound the next with one type`,
      );
    const start = this.#indexes.entryPrefix(this.#definition) + parts.join('');
    return { prefix: start + type, from: from && start + from, to: to && start + to };
  }

  /** Refuses a look-up that could miss values. */
  async #requireBuilt(options: StaleReadOptions): Promise<void> {
    const indexes = this.#indexes;
    const read = async (terms: StaleReadOptions): Promise<Catalog | undefined> =>
      (await this.#store.get(indexes.catalogKey, terms)).value as Catalog | undefined;
    const isBuilt = (catalog: Catalog | undefined): boolean =>
      catalog?.find((index) => indexId(index) === indexId(this.#definition))?.isBuilt === true;
    if (isBuilt(await read(options)) || (await indexes.deps.isEmpty())) return;
    // The first read may have been stale, or have come before the collection's first write.
    if (isBuilt(await read({ ...options, level: 'QUORUM' }))) return;
    throw invalidArgument(
      `the index ${JSON.stringify(this.#definition.name)} of the collection ${JSON.stringify(indexes.prefix)} is not ` +
        'built, so a look-up could miss values. Call migrate() on the collection',
    );
  }
}
