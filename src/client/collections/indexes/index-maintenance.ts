/**
 * Adds the changes of index entries to a transaction. The catalog, the values and the entries are all checked by its
 * commit. An entry counts only while its value matches it, so one that outlives an expired value blocks nothing.
 */
import { EXPIRY_MARGIN_MS } from '../../../core/defaults.js';
import { FulcrumError } from '../../../core/errors.js';
import { TTL_MS_MAX } from '../../../core/limits/key-value-limits.js';
import { KEEP_EXPIRY } from '../../../core/register/operation.js';
import { DELETION, type ItemWrite, type ValueWrite } from '../../../core/register/transaction.js';
import type { EncodedValue } from '../../../ports/value-codec.js';
import type { EncodedReadResult } from '../../update/key-requests.js';
import type { Catalog, Indexes, StoredIndex } from './indexes.js';

/** The SDK's own access to a transaction's reads and writes, which lasts after its function has returned. */
export interface CommitDraft {
  /** Returns the key's state before the transaction. The key is read once, and the commit checks it. */
  stored(key: string): Promise<EncodedReadResult>;
  finalWrite(key: string): ItemWrite | undefined;
  /** Returns the key's value after its final write. A sum that only the node knows counts as no value. */
  finalValue(key: string): Promise<unknown>;
  setFinalWrite(key: string, write: ValueWrite): void;
  setFinalValue(key: string, value: unknown, ttlMs?: number): void;
  decode(encoded: EncodedValue | undefined): unknown;
  /** Returns the collection's maintenance, which runs before the commit. */
  maintenanceOf(indexes: Indexes): IndexMaintenance;
}

interface EntryChange {
  readonly index: StoredIndex;
  /** The value's key, without the prefix. */
  readonly key: string;
  /** The value's entry before and after the transaction. */
  readonly from: string | undefined;
  readonly to: string | undefined;
}

export class IndexMaintenance {
  /** The keys, without the prefix, whose entries must be exact after the transaction. */
  readonly keys = new Set<string>();

  constructor(
    private readonly indexes: Indexes,
    private readonly draft: CommitDraft,
  ) {}

  /** Rejects with CONDITION_FAILED if a unique index would get a duplicate. */
  async run(): Promise<void> {
    const catalog = this.catalog();
    const [, ...lists] = await Promise.all([catalog, ...this.keys.values().map((key) => this.#changes(key, catalog))]);
    const changes = lists.flat();
    const entries = changes.flatMap(({ from, to }) => [from, to]).filter((entry) => entry !== undefined);
    await Promise.all(entries.map((entry) => this.draft.stored(entry)));
    // One at a time, because two values of the transaction may claim or swap an entry.
    for (const change of changes) await this.#apply(change);
  }

  /** Returns the catalog, after adding the declared indexes that it lacks. */
  async catalog(): Promise<Catalog> {
    const stored = (await this.draft.finalValue(this.indexes.catalogKey)) as Catalog | undefined;
    const catalog = await this.indexes.complete(stored);
    if (catalog !== stored) this.draft.setFinalValue(this.indexes.catalogKey, catalog);
    return catalog ?? [];
  }

  /** Deletes an entry if no value matches it, or if its index was dropped. */
  async removeIfStale(entry: string): Promise<void> {
    const index = (await this.catalog()).find((one) => entry.startsWith(this.indexes.entryPrefix(one)));
    if (index === undefined || (await this.#holderOf(index, entry)) === undefined)
      this.draft.setFinalWrite(entry, DELETION);
  }

  async #changes(key: string, catalog: Promise<Catalog>): Promise<EntryChange[]> {
    const { indexes, draft } = this;
    const before = await indexes.fieldsOf(draft.decode((await draft.stored(indexes.prefix + key)).encoded));
    const after = await indexes.fieldsOf(await draft.finalValue(indexes.prefix + key));
    return (await catalog).map((index) => {
      const [from, to] = [indexes.entryOf(index, key, before), indexes.entryOf(index, key, after)];
      if (to instanceof FulcrumError) throw this.#naming(index, key, to);
      return { index, key, from: from instanceof FulcrumError ? undefined : from, to };
    });
  }

  async #apply({ index, key, from, to }: EntryChange): Promise<void> {
    const { draft } = this;
    if (from !== undefined && from !== to && (await draft.finalValue(from)) === key)
      draft.setFinalWrite(from, DELETION);
    if (to === undefined) return;
    const isOwn = (await draft.finalValue(to)) === key;
    const holder = isOwn ? undefined : await this.#holderOf(index, to);
    if (holder !== undefined) throw this.#duplicateError(index, key, holder);
    const { ttlMs, isCovered } = await this.#lifetime(key, to);
    if (!isOwn || !isCovered) draft.setFinalValue(to, key, ttlMs && Math.min(ttlMs + EXPIRY_MARGIN_MS, TTL_MS_MAX));
  }

  /** Returns the time that a value has left, or 0 for no expiry, and whether its stored entry expires with it. */
  async #lifetime(key: string, entry: string): Promise<{ ttlMs: number; isCovered: boolean }> {
    const { indexes, draft } = this;
    const [value, { expiresAtMs }] = [await draft.stored(indexes.prefix + key), await draft.stored(entry)];
    const ttlMs = draft.finalWrite(indexes.prefix + key)?.ttlMs ?? KEEP_EXPIRY;
    if (ttlMs !== KEEP_EXPIRY && ttlMs !== 0) return { ttlMs, isCovered: false };
    if (ttlMs === 0 || value.expiresAtMs === undefined) return { ttlMs: 0, isCovered: expiresAtMs === undefined };
    const leftMs = Math.max(1, Math.ceil(value.expiresAtMs - indexes.deps.clusterTimeMs()));
    return { ttlMs: leftMs, isCovered: (expiresAtMs ?? 0) >= value.expiresAtMs };
  }

  /** Returns the key that an entry names, if that key's value matches the entry after the transaction. */
  async #holderOf(index: StoredIndex, entry: string): Promise<string | undefined> {
    const { indexes, draft } = this;
    const key = await draft.finalValue(entry);
    if (typeof key !== 'string') return undefined;
    const fields = await indexes.fieldsOf(await draft.finalValue(indexes.prefix + key));
    return indexes.entryOf(index, key, fields) === entry ? key : undefined;
  }

  /** The message omits the duplicate fields, because errors are often logged. */
  #duplicateError(index: StoredIndex, key: string, holder: string): FulcrumError {
    const [own, other] = [key, holder].map((one) => JSON.stringify(this.indexes.prefix + one));
    const message =
      `the unique index ${JSON.stringify(index.name)} refuses ${own}, because ${other} has the same ` +
      `${index.fields.join(' and ')}. Nothing was written; change one of the two values`;
    const refusal = new FulcrumError({ code: 'CONDITION_FAILED', message, definite: true, retryable: false });
    return this.#naming(index, key, refusal);
  }

  #naming({ name }: StoredIndex, key: string, error: FulcrumError): FulcrumError {
    return new FulcrumError({ ...error.toJSON(), key: this.indexes.prefix + key, index: name });
  }
}
