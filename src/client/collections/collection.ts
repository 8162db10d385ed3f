import { boundProblem } from '../../core/scan/key-range.js';
import { FulcrumError } from '../../core/errors.js';
import { checkOptions } from '../../core/options/option-names.js';
import { isList, type Entry } from '../calls/batch.js';
import { batchResult } from '../calls/batch-result.js';
import type { CallGate } from '../calls/call-gate.js';
import { SCOPE, type CollectionScope } from '../calls/collection-scope.js';
import { captureOptions, deepCopy } from '../calls/copy-arguments.js';
import {
  BATCH_OPTION_NAMES,
  COMPARE_AND_SET_OPTION_NAMES,
  type BatchOptions,
  type CallOptions,
  type CompareAndSetOptions,
  type CreateOptions,
  type DeleteOptions,
  type GetOptions,
  type PutManyOptions,
  type PutOptions,
  type UpdateOptions,
  type ReadOptions,
} from '../calls/options.js';
import { refuse } from '../calls/settings.js';
import { KeyEdits } from '../update/key-edits.js';
import type { Change, ExpireResult, UpdateResult } from '../update/types.js';
import { checkUpdateCallback } from '../update/updater.js';
import type { GetResult, MutateResult, OrPlain, ReadResult } from '../results.js';
import {
  COUNT_OPTION_NAMES,
  PAGE_OPTION_NAMES,
  type CountOptions,
  type KeysPage,
  type Page,
  type PageOptions,
  type RangeOptions,
  type ScanItem,
  type ScanOptions,
} from '../scan/scan-options.js';
import { isInternalKey } from '../scan/internal-keys.js';
import { tagWithOrigin } from './read-origins.js';
import { SchemaCheck } from './schema-check.js';
import type { CheckedValue } from './schema-writer.js';
import { isObject } from './value-diff.js';
import { allOf, andThen, type MaybePromise } from './maybe-promise.js';
import type { StandardSchema } from './standard-schema.js';
import { allHaveOpIds, PUT_ENTRY_FIELD_NAMES, type PutRow } from '../calls/put-entry.js';
import type { DeletePrefixOptions, DeletePrefixResult } from '../bulk/delete-prefix.js';
import { WATCH_OPTION_NAMES, type WatchOptions } from '../watch/watch-options.js';
import { LiveMap, type LiveMapOptions } from '../watch/live-map.js';
import { CollectionReads, splitOnInvalid, type ReadDefaults, type SkipOptions } from './collection-reads.js';
import type { CollectionDeps, CollectionStore } from './collection-store.js';
import { CollectionWatcher } from './collection-watcher.js';
import { CollectionIndex } from './indexes/index-reader.js';
import { IndexedWrites } from './indexes/indexed-writes.js';
import { Indexes, type IndexOptions } from './indexes/indexes.js';
import { Migration, type MigrateOptions, type MigrationResult } from './migration.js';

/** Like {@link Change}, but receives the schema's output type and returns its input type. */
export type CollectionChange<Input, Output> = (
  value: Output | undefined,
  read: GetResult<Output>,
) => Input | undefined | Promise<Input | undefined>;

/** The names of the fields of a type, or of any of its alternatives. */
type FieldName<T> = unknown extends T ? string : T extends unknown ? keyof T & string : never;

export interface CollectionOptions<Output = unknown, IndexName extends string = string> {
  /** The indexes by name. One that is not named after a field must list its `fields`. */
  readonly indexes?:
    | {
        readonly [Name in IndexName]: IndexOptions<FieldName<Output>> &
          (string extends Name ? unknown : Name extends FieldName<Output> ? unknown : { readonly fields: unknown });
      }
    | undefined;
  /** The defaults of gets, scans, pages, counts and look-ups, which replace the client's. */
  readonly reads?: ReadDefaults | undefined;
}

/** The smallest key suffix. Starting a range at `prefix + MIN_SUFFIX` excludes the key that equals the prefix. */
const MIN_SUFFIX = '\0';
/** The options that are copied even if they are inherited or getters. */
const COPIED_OPTION_NAMES = {
  ...BATCH_OPTION_NAMES,
  ...COMPARE_AND_SET_OPTION_NAMES,
  ...PAGE_OPTION_NAMES,
  ...COUNT_OPTION_NAMES,
  ...WATCH_OPTION_NAMES,
  onInvalid: true,
};

/**
 * A typed view of the keys under a prefix, created by `client.collection()`.
 *
 * The methods have the same options, results and errors as the client's. Keys are passed and returned without the
 * prefix, including a range's `prefix`, `from` and `to`. If there is a schema, values are validated before writing and
 * after reading. An invalid value fails with INVALID_ARGUMENT: `error.issues` lists the problems, and for a stored
 * value `error.currentVersion` is the version to replace.
 */
export class Collection<Input = unknown, Output = Input, IndexName extends string = string> {
  /** The prefix of the stored keys. `client.get(users.prefix + key)` reads a value without validation. */
  readonly prefix: string;
  readonly #store: CollectionStore;
  readonly #validator: SchemaCheck<Output>;
  readonly #gate: CallGate;
  readonly #hasSchema: boolean;
  readonly #deps: CollectionDeps;
  readonly #reads: CollectionReads<Output>;
  readonly #indexes: Indexes;
  /** Undefined if the collection declares no index. */
  readonly #indexedWrites: IndexedWrites | undefined;
  readonly #scope: CollectionScope;

  /** Internal: use `client.collection()`. Throws INVALID_ARGUMENT. */
  constructor(
    store: CollectionStore,
    prefix: string,
    schema: StandardSchema<Input, Output> | undefined,
    deps: CollectionDeps,
    options: CollectionOptions<Output, IndexName> = {},
  ) {
    const problem = boundProblem('the prefix of a collection', prefix);
    if (problem !== undefined) refuse(problem);
    checkOptions('collection', options, { indexes: true, reads: true });
    this.prefix = prefix;
    this.#store = store;
    this.#deps = deps;
    this.#validator = new SchemaCheck(schema, deps.dispatch.codec);
    this.#gate = deps.dispatch.gate;
    this.#hasSchema = schema !== undefined;
    this.#reads = new CollectionReads(prefix, this.#validator, this.#gate, options.reads);
    this.#indexes = new Indexes(prefix, options.indexes ?? {}, this.#validator, {
      isEmpty: async () => (await this.scanKeys({ limit: 1, level: 'QUORUM', allowStale: false }).next()).done === true,
      clusterTimeMs: () => deps.dispatch.clusterTimeMs(),
    });
    const writes = this.#indexes.declared.length === 0 ? undefined : new IndexedWrites(this.#indexes, deps);
    this.#indexedWrites = writes;
    this.#scope = { mutate: writes?.mutate.bind(writes) };
  }

  /** Internal: what a transaction needs to read and write a collection's keys. */
  static internalsOf<In, Out>(
    collection: Collection<In, Out>,
  ): { storedKey: (key: string) => string; check: SchemaCheck<Out>; indexes: Indexes | undefined } {
    const indexes = collection.#indexedWrites && collection.#indexes;
    return { storedKey: (key) => collection.#prefixedKey(key), check: collection.#validator, indexes };
  }

  /** Returns one of the declared indexes, by which values can be read and paged. */
  index(name: IndexName): CollectionIndex<Output> {
    return new CollectionIndex(name, this.#indexes, this.#store, this.#reads);
  }

  /**
   * Rewrites every value for which `change` returns one, and builds the indexes. Other clients may write meanwhile.
   * Expiries are kept. If the call fails, repeat it to finish.
   *
   * @throws CONDITION_FAILED if two values are duplicates in a unique index.
   * @example
   * await users.migrate({ change: (stored) => (User.safeParse(stored).success ? undefined : fromOldUser(stored)) });
   */
  migrate(options: MigrateOptions<Input> = {}): Promise<MigrationResult> {
    const deps = {
      store: this.#store,
      indexes: this.#indexes,
      validator: this.#validator,
      range: this.#prefixedRange({}),
    };
    return this.#gate.runOuter('migrate', () => new Migration({ ...this.#deps, ...deps }, copyOptions(options)).run());
  }

  /** Like `client.get`, and validates the stored value. */
  // oxlint-disable-next-line typescript/no-unnecessary-type-parameters -- see OrPlain
  async get<_T = unknown, Known extends string = ''>(
    key: string,
    options?: ReadOptions<Known>,
  ): Promise<ReadResult<Output> | OrPlain<GetResult<Output>, Known>> {
    return this.#withSchema(async () =>
      this.#validateReadResult(key, await this.#store.get(this.#prefixedKey(key), this.#withDefaults(options))),
    );
  }

  /** Like `client.put`, and validates the value first. */
  put(key: string, value: Input, options?: PutOptions): Promise<MutateResult> {
    const captured = this.#scoped(options);
    return this.#write(key, value, (stored, checked) => this.#store.put(stored, checked, captured));
  }

  /** Like `client.compareAndSet`, and validates the value first. */
  compareAndSet(key: string, value: Input, options: CompareAndSetOptions): Promise<MutateResult> {
    const captured = this.#scoped(options);
    return this.#write(key, value, (stored, checked) => this.#store.compareAndSet(stored, checked, captured));
  }

  /** Like `client.create`, and validates the value first. */
  create(key: string, value: Input, options?: CreateOptions): Promise<MutateResult> {
    const captured = this.#scoped(options);
    return this.#write(key, value, (stored, checked) => this.#store.create(stored, checked, captured));
  }

  /** Like `client.delete`. The stored value does not have to match the schema. */
  async delete(key: string, options?: DeleteOptions): Promise<MutateResult> {
    return { ...(await this.#store.delete(this.#prefixedKey(key), this.#scoped(options))), key };
  }

  /** Like `client.update`, and validates both values. The stored parts that the function does not change are kept. */
  async update(
    key: string,
    change: CollectionChange<Input, Output>,
    options?: UpdateOptions,
  ): Promise<UpdateResult<Output>> {
    return this.#withSchema(() => this.#update(key, change, options));
  }

  async #update(
    key: string,
    change: CollectionChange<Input, Output>,
    options?: UpdateOptions,
  ): Promise<UpdateResult<Output>> {
    checkUpdateCallback(change);
    const stored = this.#prefixedKey(key);
    let written: CheckedValue<Output> | undefined;
    const changeStored: Change<unknown> = async (_, found) => {
      const read = await this.#validateReadResult(key, found);
      const next = await change(read.value, read);
      if (next === undefined) return undefined;
      written = await this.#validator.written(stored, next, found.value);
      return written.stored;
    };
    const result = await (this.#indexedWrites ?? this.#store).update(stored, changeStored, options);
    if (result.value === undefined) return { ...result, key, value: undefined };
    if (result.value === written?.stored) return { ...result, key, value: written.value };
    // The value was left unchanged, or was written by an earlier call with the same opId.
    try {
      return { ...result, key, value: await this.#validator.read(stored, result.value, result.version) };
    } catch (error) {
      // The update was applied, so do not throw the schema error: the caller would conclude that nothing was written.
      if (result.changed) return { ...result, key, value: undefined };
      throw error;
    }
  }

  /** Like `client.getAndDelete`. An invalid value fails the call, and is not deleted. */
  async getAndDelete(key: string, options: CallOptions = {}): Promise<ReadResult<Output>> {
    return this.#edits.getAndDelete(this.#prefixedKey(key), options, (read) => this.#validateReadResult(key, read));
  }

  /** Like `client.expire`. The stored value does not have to match the schema. */
  async expire(key: string, ttlMs: number, options: CallOptions = {}): Promise<ExpireResult> {
    return { ...(await this.#edits.expire(this.#prefixedKey(key), ttlMs, options)), key };
  }

  get #edits(): KeyEdits {
    return new KeyEdits(this.#deps.dispatch, (...args) => (this.#indexedWrites ?? this.#store).update(...args));
  }

  /** Like `client.getMany`. An invalid value fails only its own entry. */
  // oxlint-disable-next-line typescript/no-unnecessary-type-parameters -- see OrPlain
  async getMany<_T = unknown, Known extends string = '', AllSettled extends boolean = false>(
    keys: readonly string[],
    options?: ReadOptions<Known> & BatchOptions<AllSettled>,
  ): Promise<Entry<ReadResult<Output> | OrPlain<GetResult<Output>, Known>, AllSettled>[]> {
    const captured = this.#withDefaults(options);
    return batchResult('getMany', await this.#withSchema(() => this.#getMany(keys, captured)), captured);
  }

  async #getMany(keys: readonly string[], options?: GetOptions & BatchOptions): Promise<Entry<GetResult<Output>>[]> {
    const asked = isList(keys) ? [...keys] : keys;
    const stored = isList(asked) ? asked.map((key) => this.#prefixedKey(key)) : asked;
    const entries = await this.#store.getMany(stored, settling(options));
    return Promise.all(
      entries.map(async (entry, index) => {
        const key = asked[index]!;
        if (!entry.ok) return { ...entry, key };
        return toBatchEntry(key, () => this.#validateReadResult(key, entry.result));
      }),
    );
  }

  /** Like `client.putMany`. An invalid value fails only its own entry, and the others are written. */
  async putMany<AllSettled extends boolean = false>(
    entries: readonly PutRow<Input>[],
    options?: PutManyOptions<AllSettled>,
  ): Promise<Entry<MutateResult, AllSettled>[]> {
    if (!isList(entries)) return this.#store.putMany(entries, options);
    const [captured, isIdempotent] = [this.#scoped(options), allHaveOpIds(entries)];
    return batchResult(
      'putMany',
      await this.#withSchema(() => this.#putMany(entries, captured)),
      captured,
      isIdempotent,
    );
  }

  async #putMany(entries: readonly PutRow<Input>[], options?: PutManyOptions): Promise<Entry<MutateResult>[]> {
    const keys = Array.from(entries, (entry) => (isObject(entry) ? entry.key : ''));
    const checks = Array.from(entries, (entry) => this.#entryToPut(entry));
    // If any validation is asynchronous, copy the entries, because the caller may modify their values during the wait.
    const pending = allOf(checks.some((check) => check instanceof Promise) ? checks.map(deepCopy) : checks);
    const checked = pending instanceof Promise ? await pending : pending;
    const fit = checked.filter((entry): entry is PutRow => !(entry instanceof FulcrumError));
    const written = (await this.#store.putMany(fit, settling(options))).values();
    return checked.map((entry, index) => {
      const key = keys[index] ?? '';
      if (entry instanceof FulcrumError) return { key, ok: false, result: undefined, error: entry };
      return withKey(written.next().value!, key);
    });
  }

  /** Like `client.deleteMany`. The stored values do not have to match the schema. */
  async deleteMany<AllSettled extends boolean = false>(
    keys: readonly string[],
    options?: BatchOptions<AllSettled>,
  ): Promise<Entry<MutateResult, AllSettled>[]> {
    if (!isList(keys)) return this.#store.deleteMany(keys, options);
    const asked = [...keys];
    const stored = asked.map((key) => this.#prefixedKey(key));
    const captured = this.#scoped(options);
    const entries = await this.#store.deleteMany(stored, settling(captured));
    return batchResult(
      'deleteMany',
      entries.map((entry, index) => withKey(entry, asked[index]!)),
      captured,
    );
  }

  /** Like `client.deletePrefix`, within the collection. `deletePrefix('', { all: true })` empties the collection. */
  deletePrefix(prefix: string, options?: DeletePrefixOptions): Promise<DeletePrefixResult> {
    return this.#store.deletePrefixIn(this.prefix, prefix, this.#scoped(options));
  }

  /** Like `client.scan`, within the collection. An invalid value ends the scan, unless `onInvalid` is set. */
  scan(options?: ScanOptions & SkipOptions): AsyncGenerator<ScanItem<Output>, void, undefined> {
    const [onInvalid, within] = splitOnInvalid(this.#listing(options));
    const items = this.#validateScanItems(this.#store.scan(within), onInvalid);
    const next = items.next.bind(items);
    items.next = () => this.#withSchema(next);
    return items;
  }

  /** Like `client.page`, within the collection. Rejects if any value is invalid, unless `onInvalid` is set. */
  async page(options?: PageOptions & SkipOptions): Promise<Page<Output>> {
    return this.#withSchema(async () => {
      const [onInvalid, within] = splitOnInvalid(this.#listing(options));
      const { items, pagination } = await this.#store.page(within);
      return { items: await this.#reads.items(items, onInvalid), pagination };
    });
  }

  /** Like `client.scanKeys`, within the collection. Values are not validated. */
  scanKeys(options?: ScanOptions): AsyncGenerator<string, void, undefined> {
    return this.#stripKeyPrefixes(this.#store.scanKeys(this.#listing(options)));
  }

  /** Like `client.pageKeys`, within the collection. Values are not validated. */
  async pageKeys(options?: PageOptions): Promise<KeysPage> {
    const { keys, pagination } = await this.#store.pageKeys(this.#listing(options));
    return { keys: keys.map((key) => key.slice(this.prefix.length)), pagination };
  }

  /** Like `client.count`, within the collection. Values are not validated. */
  async count(options?: CountOptions): Promise<number> {
    return this.#store.count(this.#listing(options));
  }

  /** Like `client.watch`, within the collection. An invalid value ends the watch, unless `onInvalid` is set. */
  watch(options?: WatchOptions & SkipOptions): CollectionWatcher<Output> {
    const [onInvalid, within] = splitOnInvalid(
      options?.key === undefined
        ? this.#prefixedRange(options)
        : { ...copyOptions(options), key: this.#prefixedKey(options.key) },
    );
    return new CollectionWatcher(this.#store.watch(within), async (change) =>
      isInternalKey(change.key) ? undefined : this.#reads.convert(change, onInvalid),
    );
  }

  /** Loads the collection into a read-only Map that follows its changes. */
  liveMap(options?: LiveMapOptions): Promise<LiveMap<Output>> {
    return LiveMap.open<Output>(
      {
        watch: (given) => this.#store.watch({ ...this.#prefixedRange({}), ...given }),
        keyOf: (key) => (isInternalKey(key) ? undefined : key.slice(this.prefix.length)),
        valueOf: ({ key, value, version }) => this.#validator.read(key, value, version),
      },
      options,
    );
  }

  /** Runs a call that validates values. A schema may delay the call's request, or use the client itself. */
  #withSchema<T>(call: () => Promise<T>): Promise<T> {
    return this.#hasSchema ? this.#gate.holdOpen(call) : call();
  }

  /** Adds the prefix. An empty or non-string key is passed through, so that the client rejects it. */
  #prefixedKey(key: string): string {
    if (typeof key !== 'string' || key === '') return key;
    const stored = this.prefix + key;
    if (isInternalKey(stored))
      refuse('keys with U+10FFFF and "index/" are reserved for indexes, and those under "#result/" for transactions');
    return stored;
  }

  /** Copies the options of a write. With indexes, the client then runs the write as a transaction. */
  #scoped<Options>(options: Options): Options {
    const copy = copyOptions(options);
    const isValid = copy === undefined || (isObject(copy) && !Array.isArray(copy));
    return isValid && this.#indexedWrites !== undefined ? { ...copy, [SCOPE]: this.#scope } : copy;
  }

  #withDefaults<Options extends GetOptions>(options: Options | undefined): Options | undefined {
    return this.#reads.withDefaults(copyOptions(options));
  }

  #listing<Options extends ScanOptions>(options: Options | undefined): Options & RangeOptions {
    return this.#reads.withDefaults(this.#prefixedRange(options));
  }

  async #validateReadResult(key: string, result: GetResult): Promise<GetResult<Output>> {
    const stored = this.#prefixedKey(key);
    const hasValue = result.found && !result.unchanged;
    const value = hasValue ? await this.#validator.read(stored, result.value, result.version) : undefined;
    return tagWithOrigin({ key: stored, value: result.value }, { ...result, key, value });
  }

  async #write(
    key: string,
    value: Input,
    send: (stored: string, checked: unknown) => Promise<MutateResult>,
  ): Promise<MutateResult> {
    const stored = this.#prefixedKey(key);
    const sent = this.#withSchema(async () =>
      andThen(this.#validator.written(stored, value), (checked) => send(stored, checked.stored)),
    );
    return { ...(await sent), key };
  }

  /** Validates one `putMany` entry. A non-object is passed through, so that the client rejects it. */
  #entryToPut(entry: PutRow<Input>): MaybePromise<PutRow | FulcrumError> {
    if (!isObject(entry)) return entry;
    const key = this.#prefixedKey(entry.key);
    const captured = captureOptions(entry, PUT_ENTRY_FIELD_NAMES);
    try {
      const checked = this.#validator.written(key, entry.value);
      const toPut = ({ stored }: CheckedValue<Output>): PutRow => ({ ...captured, key, value: stored });
      return checked instanceof Promise ? checked.then(toPut, rethrowUnlessFulcrumError) : toPut(checked);
    } catch (error) {
      return rethrowUnlessFulcrumError(error);
    }
  }

  #prefixedRange<Options extends RangeOptions>(options: Options | undefined): Options & RangeOptions {
    if (typeof options === 'string' && options !== '')
      refuse('the options must be an object such as { prefix }, not a string');
    const { prefix, from, to } = options ?? {};
    const within = { prefix: this.prefix, from: this.prefix + MIN_SUFFIX };
    if (prefix !== undefined && prefix !== '') within.prefix = this.#prefixedKey(prefix);
    if (from !== undefined && from !== '') within.from = this.#prefixedKey(from);
    return {
      ...copyOptions(options)!,
      ...within,
      [SCOPE]: this.#scope,
      to: to === undefined ? undefined : this.#prefixedKey(to),
    };
  }

  async *#stripKeyPrefixes(keys: AsyncIterable<string>): AsyncGenerator<string, void, undefined> {
    for await (const key of keys) yield key.slice(this.prefix.length);
  }

  async *#validateScanItems(
    items: AsyncGenerator<ScanItem, void, undefined>,
    onInvalid: SkipOptions['onInvalid'],
  ): AsyncGenerator<ScanItem<Output>, void, undefined> {
    for await (const stored of items) {
      const item = await this.#reads.convert(stored, onInvalid);
      if (item !== undefined) yield item;
    }
  }
}

function withKey(entry: Entry<MutateResult>, key: string): Entry<MutateResult> {
  return entry.ok ? { ...entry, key, result: { ...entry.result, key } } : { ...entry, key };
}

async function toBatchEntry<R>(key: string, read: () => Promise<R>): Promise<Entry<R>> {
  try {
    return { key, ok: true, result: await read(), error: undefined };
  } catch (error) {
    return { key, ok: false, result: undefined, error: rethrowUnlessFulcrumError(error) };
  }
}

/** Copies an options object, because the caller may modify it while asynchronous validation delays the write. */
function copyOptions<Options>(options: Options): Options {
  return isObject(options) && !Array.isArray(options) ? captureOptions(options, COPIED_OPTION_NAMES) : options;
}

/** Makes the client return failed entries, whose keys still have the prefix. Invalid options are left for it to refuse. */
function settling<Options extends BatchOptions>(options: Options | undefined): Options | BatchOptions {
  if (options === undefined) return { allSettled: true };
  const isValid = isObject(options) && !Array.isArray(options) && typeof (options.allSettled ?? false) === 'boolean';
  return isValid ? { ...options, allSettled: true } : options;
}

function rethrowUnlessFulcrumError(error: unknown): FulcrumError {
  if (error instanceof FulcrumError) return error;
  throw error;
}
