/** Deletes the keys under a prefix, except locks in use. It works page by page, so that it needs little memory. */
import { PAGE_ITEMS_MAX } from '../../core/defaults.js';
import { FulcrumError } from '../../core/errors.js';
import { checkOptions, type OptionNames } from '../../core/options/option-names.js';
import { nextBatchSize } from '../../core/peers/batch-size.js';
import { isLockRecord } from '../../core/requests/lock-queue.js';
import { boundProblem, keyAfter } from '../../core/scan/key-range.js';
import { SCOPE, scopeOf } from '../calls/collection-scope.js';
import type { Engine } from '../calls/engine.js';
import { CALL_OPTION_NAMES, type CallOptions } from '../calls/options.js';
import { refuse } from '../calls/settings.js';
import { isConflict } from '../lock/lock.js';
import { checkOnProgress } from '../scan/scan-options.js';
import type { Scanner, StoredItem } from '../scan/scan.js';
import type { LockSafeWrites } from './lock-safe-writes.js';

/** The options of `deletePrefix`. `timeoutMs` applies to each page and each batch of deletes, not to the whole call. */
export interface DeletePrefixOptions extends CallOptions {
  /** Allows an empty prefix, which deletes every key. Default: false. */
  readonly all?: boolean | undefined;
  /** Called after each batch with the total so far, also before a failure. A returned promise is awaited. */
  readonly onProgress?: ((progress: DeletePrefixResult) => unknown) | undefined;
}

export interface DeletePrefixResult {
  /** The number of keys that were listed and whose deletion was acknowledged. */
  readonly deleted: number;
  /** The keys that were left because they are locks in use. Absent if there are none. */
  readonly locks?: readonly string[];
  /** The keys that were left because another client wrote them before each attempt. Absent if there are none. */
  readonly changed?: readonly string[];
}

interface PrefixDeletionDeps {
  readonly scanner: Scanner;
  readonly writes: LockSafeWrites;
  readonly engine: Pick<Engine, 'gate' | 'now'>;
}

/**
 * The options that `deletePrefix` accepts. Any other is an error, because ignoring a `limit` or a range bound would
 * delete more keys than intended.
 */
const DELETE_PREFIX_OPTION_NAMES: OptionNames<DeletePrefixOptions> = {
  ...CALL_OPTION_NAMES,
  all: true,
  onProgress: true,
};
/** Batches grow while they finish quickly, because more deletes then share each message and disk sync. */
const BATCH_KEYS = { min: 256, max: PAGE_ITEMS_MAX };
const CONFLICTS_PER_KEY_MAX = 5;

/** @param base - the prefix of a collection, which is not part of `prefix` or of the result's keys */
export async function deletePrefix(
  deps: PrefixDeletionDeps,
  base: string,
  prefix: string,
  options: DeletePrefixOptions = {},
): Promise<DeletePrefixResult> {
  const { gate } = deps.engine;
  const problem = boundProblem('the prefix of deletePrefix', prefix);
  if (problem !== undefined) refuse(problem);
  checkOptions('deletePrefix', options, DELETE_PREFIX_OPTION_NAMES);
  const { all, onProgress, level, timeoutMs, signal } = options;
  checkOnProgress(onProgress);
  if (prefix === '' && all !== true)
    refuse('an empty prefix matches every key. Nothing was deleted; to delete them all, pass { all: true }');
  const report = (progress: DeletePrefixResult): unknown => gate.callBack(() => onProgress?.(progress));
  const terms = { level, timeoutMs, signal, [SCOPE]: scopeOf(options) };
  return gate.runOuter('deletePrefix', () => new PrefixDeletion(deps, base, base + prefix, terms, report).run());
}

class PrefixDeletion {
  readonly #locks: string[] = [];
  readonly #changed: string[] = [];
  #deleted = 0;
  #hasUnknownOutcomes = false;

  constructor(
    private readonly deps: PrefixDeletionDeps,
    private readonly base: string,
    private readonly prefix: string,
    private readonly options: CallOptions,
    private readonly onProgress: (progress: DeletePrefixResult) => unknown,
  ) {}

  async run(): Promise<DeletePrefixResult> {
    // The key that equals a collection's prefix is not in the collection.
    const range = { prefix: this.prefix, from: this.base && keyAfter(this.base) };
    const { scanner, engine } = this.deps;
    let limit = BATCH_KEYS.min;
    const list = (cursor?: string): ReturnType<Scanner['pageStored']> =>
      scanner.pageStored({ ...this.options, ...range, limit, cursor, allowStale: false });
    try {
      for (let page = await list(); ;) {
        const { nextCursor } = page.pagination;
        // The next page is listed during the deletes, unless batches are slow. If that fails, it is listed again later.
        const isAhead = nextCursor !== undefined && limit > BATCH_KEYS.min;
        const next = isAhead ? list(nextCursor).catch(() => undefined) : undefined;
        const [startedMs, conflicts] = [engine.now(), new Map<string, number>()];
        for (let { items } = page; items.length > 0;) items = await this.#delete(items, conflicts);
        if (nextCursor === undefined) break;
        limit = nextBatchSize(Math.min(limit, page.items.length), engine.now() - startedMs, BATCH_KEYS);
        page = (await next) ?? (await list(nextCursor));
      }
    } catch (error) {
      const mayHaveDeleted = this.#deleted > 0 || this.#hasUnknownOutcomes;
      throw error instanceof FulcrumError && mayHaveDeleted ? this.#partialDeletionError(error) : error;
    }
    const withoutBase = (keys: readonly string[]): string[] => keys.map((key) => key.slice(this.base.length));
    return {
      deleted: this.#deleted,
      ...(this.#locks.length > 0 && { locks: withoutBase(this.#locks) }),
      ...(this.#changed.length > 0 && { changed: withoutBase(this.#changed) }),
    };
  }

  /**
   * Returns the items to try again. Under a rate limit or load, only part of a batch may fit in its timeout, so a
   * temporary failure ends the call only if no delete of the batch was answered.
   */
  async #delete(items: readonly StoredItem[], conflicts: Map<string, number>): Promise<StoredItem[]> {
    const entries = await this.deps.writes.delete(items, this.options);
    const sent = new Set(entries.map(({ key }) => key));
    this.#locks.push(...items.map(({ key }) => key).filter((key) => !sent.has(key)));
    const failed = entries.filter((entry) => !entry.ok).filter(({ error }) => !isConflict(error));
    this.#hasUnknownOutcomes ||= failed.some(({ error }) => !error.definite);
    if (failed.length > 0 && failed.length === entries.length) throw failed[0]!.error;
    this.#deleted += entries.filter(({ ok }) => ok).length;
    const changed = entries.filter(({ error }) => isConflict(error));
    const current = await Promise.all(changed.map(({ key }) => this.#reread(key, conflicts)));
    await this.onProgress({ deleted: this.#deleted });
    const permanent = failed.find(({ error }) => !error.retryable && error.code !== 'OUTCOME_UNKNOWN');
    if (permanent !== undefined) throw permanent.error;
    const failedKeys = new Set(failed.map(({ key }) => key));
    return [...items.filter(({ key }) => failedKeys.has(key)), ...current.flat()];
  }

  /** Reads a key that has changed since it was listed. Returns it if it is to be deleted again. */
  async #reread(key: string, conflicts: Map<string, number>): Promise<StoredItem[]> {
    const stored = await this.deps.writes.read(key, this.options);
    const count = (conflicts.get(key) ?? 0) + 1;
    conflicts.set(key, count);
    // An unconfirmed attempt of this call may have deleted it.
    if (stored.value === null) this.#deleted += 1;
    else if (isLockRecord(stored)) this.#locks.push(key);
    else if (count === CONFLICTS_PER_KEY_MAX) this.#changed.push(key);
    else return [{ key, stored }];
    return [];
  }

  #partialDeletionError(cause: FulcrumError): FulcrumError {
    const count = `${this.#hasUnknownOutcomes ? 'at least ' : ''}${this.#deleted} ${this.#deleted === 1 ? 'key' : 'keys'}`;
    // An unconfirmed delete's own message advises resolving that one write, which is of no use here.
    const reason = cause.definite ? `The request that failed: ${cause.message}` : 'Some deletes were not confirmed';
    const message = `the deletion of the prefix ${JSON.stringify(this.prefix)} stopped after ${count}; repeat it to delete the rest. ${reason}`;
    return new FulcrumError({ ...cause.toJSON(), message, definite: false, operation: undefined }, { cause });
  }
}
