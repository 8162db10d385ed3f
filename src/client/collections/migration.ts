/** One call of `collection.migrate`: rewrites the values and builds the indexes, each value in its own transaction. */
import { FulcrumError } from '../../core/errors.js';
import { checkOptions, type OptionNames } from '../../core/options/option-names.js';
import { KEEP_EXPIRY } from '../../core/register/operation.js';
import { keyAfter } from '../../core/scan/key-range.js';
import { sameBytes } from '../../core/register/state.js';
import type { EncodedValue } from '../../ports/value-codec.js';
import { ENTRIES_IN_FLIGHT_MAX, isList } from '../calls/batch.js';
import type { CallOptions } from '../calls/options.js';
import { refuse } from '../calls/settings.js';
import { INDEX_MARK } from '../scan/internal-keys.js';
import { checkOnProgress, type PageOptions, type ScanItem } from '../scan/scan-options.js';
import type { CollectionDeps, CollectionStore } from './collection-store.js';
import { indexId } from './indexes/index-keys.js';
import type { CommitDraft } from './indexes/index-maintenance.js';
import type { Catalog, Indexes, StoredIndex } from './indexes/indexes.js';
import type { SchemaCheck } from './schema-check.js';

export interface MigrationResult {
  /** The number of values that this call has read. */
  readonly checked: number;
  /** The number of values that it has rewritten. */
  readonly changed: number;
}

/** The options of `migrate`. `timeoutMs` applies to each step, not to the whole call. */
export interface MigrateOptions<Input = unknown> extends Omit<CallOptions, 'level'> {
  /**
   * Receives a value as it is stored, without validation. Returns the value that replaces it, or undefined if it needs
   * no change. The function may run several times for a value, and also gets the values that it has already migrated.
   */
  readonly change?: ((stored: unknown, key: string) => Input | undefined | Promise<Input | undefined>) | undefined;
  /** The names of indexes to remove, which the collection no longer declares. */
  readonly dropIndexes?: readonly string[] | undefined;
  /** Called after each page. A returned promise is awaited. */
  readonly onProgress?: ((progress: MigrationResult & { readonly cursor: string | undefined }) => unknown) | undefined;
  /** Resumes the same migration after the page whose progress had this cursor. */
  readonly cursor?: string | null | undefined;
}

const MIGRATE_OPTION_NAMES: OptionNames<MigrateOptions> = {
  change: true,
  dropIndexes: true,
  onProgress: true,
  cursor: true,
  timeoutMs: true,
  signal: true,
};

const CURRENT = { level: 'QUORUM', allowStale: false } as const;

interface MigrationDeps extends CollectionDeps {
  readonly store: CollectionStore;
  readonly indexes: Indexes;
  readonly validator: SchemaCheck<unknown>;
  /** Selects the collection's values. */
  readonly range: PageOptions;
}

export class Migration {
  readonly #terms: Omit<CallOptions, 'level'>;
  #checked = 0;
  #changed = 0;
  #cursor: string | undefined;

  /** Throws INVALID_ARGUMENT if an option is invalid. */
  constructor(
    private readonly deps: MigrationDeps,
    private readonly options: MigrateOptions,
  ) {
    checkOptions('migrate', options, MIGRATE_OPTION_NAMES);
    const { change, dropIndexes = [], onProgress, cursor, timeoutMs, signal } = options;
    checkOnProgress(onProgress);
    if (change !== undefined && typeof change !== 'function') refuse('change must be a function');
    if (!isList(dropIndexes)) refuse('dropIndexes must be an array of index names');
    if (typeof (cursor ?? '') !== 'string') refuse('cursor must be the cursor that onProgress has received');
    this.#terms = { timeoutMs, signal };
  }

  async run(): Promise<MigrationResult> {
    const { indexes, range } = this.deps;
    if (this.options.change !== undefined) await this.#refuseInnerIndexes();
    // Once this has committed, every writer keeps all the indexes, so only the existing values lack entries.
    const catalog = await this.#editCatalog((stored) => this.#withoutDropped(stored));
    // A cursor skips values only if they were checked for the same indexes.
    const build = `${catalog.length}-${Math.max(0, ...catalog.map(({ addedAtMs }) => addedAtMs))}.`;
    const start = this.options.cursor?.startsWith(build) === true ? this.options.cursor.slice(build.length) : undefined;
    await this.#eachPage({ ...range, cursor: start }, async (items, next) => {
      await settleAll(items.map((item) => this.#migrate(item, catalog.length > 0)));
      if (next !== undefined) this.#cursor = build + next;
    });
    const entries = { prefix: indexes.catalogKey, from: keyAfter(indexes.catalogKey) };
    await this.#eachPage(entries, (items) => this.#removeStale(items, catalog));
    const isCovered = (index: StoredIndex): boolean =>
      catalog.some((own) => indexId(own) === indexId(index) && own.addedAtMs === index.addedAtMs);
    await this.#editCatalog((stored) =>
      stored.map((index) => (isCovered(index) ? { ...index, isBuilt: true } : index)),
    );
    return { checked: this.#checked, changed: this.#changed };
  }

  /** The indexes of a collection under a longer prefix would not follow the changed values. */
  async #refuseInnerIndexes(): Promise<void> {
    const { prefix, catalogKey } = this.deps.indexes;
    for await (const key of this.deps.store.scanKeys({ ...this.#terms, ...CURRENT, prefix, to: catalogKey })) {
      if (!key.includes(INDEX_MARK)) continue;
      const inner = JSON.stringify(key.slice(0, key.indexOf(INDEX_MARK)));
      refuse(
        `the collection ${inner} has indexes of its own. Nothing was changed; migrate each such collection itself`,
      );
    }
  }

  #withoutDropped(catalog: Catalog): Catalog {
    const declared = this.deps.indexes.declared.map(indexId);
    return catalog.filter(
      (index) => declared.includes(indexId(index)) || !this.options.dropIndexes?.includes(index.name),
    );
  }

  #editCatalog(edit: (stored: Catalog) => Catalog): Promise<Catalog> {
    const { indexes } = this.deps;
    return this.#transact(async (draft) => {
      const stored = ((await draft.finalValue(indexes.catalogKey)) ?? []) as Catalog;
      const edited = edit(stored);
      if (JSON.stringify(edited) !== JSON.stringify(stored)) draft.setFinalValue(indexes.catalogKey, edited);
      return draft.maintenanceOf(indexes).catalog();
    });
  }

  async #eachPage(
    range: PageOptions,
    work: (items: readonly ScanItem[], next?: string) => Promise<void>,
  ): Promise<void> {
    const { store, dispatch } = this.deps;
    const options = {
      ...range,
      ...this.#terms,
      ...CURRENT,
      limit: ENTRIES_IN_FLIGHT_MAX,
    } as const;
    let { cursor } = range;
    do {
      const { items, pagination } = await store.page({ ...options, cursor });
      cursor = pagination.nextCursor;
      await work(items, cursor);
      const progress = { checked: this.#checked, changed: this.#changed, cursor: this.#cursor };
      await dispatch.gate.callBack(() => this.options.onProgress?.(progress));
    } while (cursor !== undefined);
  }

  async #migrate({ key, value }: ScanItem, hasIndexes: boolean): Promise<void> {
    const { indexes } = this.deps;
    const ownKey = key.slice(indexes.prefix.length);
    this.#checked += 1;
    if (!hasIndexes && (await this.options.change?.(value, ownKey)) === undefined) return;
    const isChanged = await this.#transact(async (draft) => {
      const [{ encoded }] = await Promise.all([draft.stored(key), draft.stored(indexes.catalogKey)]);
      draft.maintenanceOf(indexes).keys.add(ownKey);
      const next = encoded && (await this.#changedForm(ownKey, encoded));
      if (next === undefined) return false;
      if ((await this.#changedForm(ownKey, next)) !== undefined) throw repeatedChangeError(key);
      draft.setFinalWrite(key, { value: next.bytes, encoding: next.encoding, ttlMs: KEEP_EXPIRY });
      return true;
    });
    if (isChanged) this.#changed += 1;
  }

  /** Returns what to store instead of a value, or undefined if it stays the same. */
  async #changedForm(key: string, stored: EncodedValue): Promise<EncodedValue | undefined> {
    const { dispatch, validator, indexes } = this.deps;
    const given = await this.options.change?.(dispatch.codec.decode(stored.bytes, stored.encoding), key);
    if (given === undefined) return undefined;
    const { value } = await validator.written(indexes.prefix + key, given);
    // As in an update, the fields that the schema does not know are kept.
    const next = dispatch.encode((await validator.written(indexes.prefix + key, value, given)).stored);
    return next.encoding === stored.encoding && sameBytes(next.bytes, stored.bytes) ? undefined : next;
  }

  /** Removes the entries of dropped indexes, and those left by writes that bypassed the collection. */
  async #removeStale(entries: readonly ScanItem[], catalog: Catalog): Promise<void> {
    const { store, indexes } = this.deps;
    const keys = entries.map(({ value }) => indexes.prefix + String(value));
    const reads = await store.getMany(keys, { ...this.#terms, ...CURRENT });
    await settleAll(
      entries.map(async ({ key: entry, value: key }, at) => {
        const fields = await indexes.fieldsOf(reads[at]!.result!.value);
        if (catalog.some((index) => indexes.entryOf(index, String(key), fields) === entry)) return;
        await this.#transact((draft) => draft.maintenanceOf(indexes).removeIfStale(entry));
      }),
    );
  }

  #transact<T>(run: (draft: CommitDraft) => Promise<T>): Promise<T> {
    return this.deps.transaction(run, this.#terms);
  }
}

/** Like `Promise.all`, but rejects only after all have ended, so that no write follows the migration's error. */
async function settleAll(steps: readonly Promise<void>[]): Promise<void> {
  await Promise.allSettled(steps);
  await Promise.all(steps);
}

function repeatedChangeError(key: string): FulcrumError {
  const message =
    `the migration would change ${JSON.stringify(key)} a second time, as it would after a resume or a newer write. ` +
    'That value is unchanged; make change return undefined for a value that is already migrated';
  return new FulcrumError({ code: 'INVALID_ARGUMENT', message, definite: true, retryable: false, key });
}
