/** Deletes the keys under a prefix, one page at a time, so that memory does not grow with their number. */
import { FulcrumError } from '../../core/errors.js';
import { checkOptions, type OptionNames } from '../../core/options/option-names.js';
import { boundProblem } from '../../core/scan/key-range.js';
import type { Entry } from '../calls/batch.js';
import { CallGate } from '../calls/call-gate.js';
import { CALL_OPTION_NAMES, type BatchOptions, type CallOptions } from '../calls/options.js';
import { refuse } from '../calls/settings.js';
import type { MutateResult } from '../results.js';
import { checkOnProgress, type KeysPage, type PageOptions } from './scan-options.js';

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
}

/** The methods of a client or collection that a deletion by prefix uses. */
export interface PrefixStore {
  pageKeys(options?: PageOptions): Promise<KeysPage>;
  deleteMany(keys: readonly string[], options?: BatchOptions): Promise<Entry<MutateResult>[]>;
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
const BATCH_KEYS = 256;

export async function deletePrefix(
  store: PrefixStore,
  prefix: string,
  options: DeletePrefixOptions = {},
  gate = new CallGate(),
): Promise<DeletePrefixResult> {
  const problem = boundProblem('the prefix of deletePrefix', prefix);
  if (problem !== undefined) refuse(problem);
  checkOptions('deletePrefix', options, DELETE_PREFIX_OPTION_NAMES);
  const { all, onProgress, level, timeoutMs, signal } = options;
  checkOnProgress(onProgress);
  if (prefix === '' && all !== true)
    refuse('an empty prefix matches every key. Nothing was deleted; to delete them all, pass { all: true }');
  const report = (progress: DeletePrefixResult): unknown => gate.callBack(() => onProgress?.(progress));
  return gate.runOuter('deletePrefix', () =>
    new PrefixDeletion(store, prefix, { level, timeoutMs, signal }, report).run(),
  );
}

class PrefixDeletion {
  #deleted = 0;
  #hasUnknownOutcomes = false;

  constructor(
    private readonly store: PrefixStore,
    private readonly prefix: string,
    private readonly options: CallOptions,
    private readonly onProgress: (progress: DeletePrefixResult) => unknown,
  ) {}

  async run(): Promise<DeletePrefixResult> {
    let cursor: string | undefined;
    try {
      do {
        const listing = { prefix: this.prefix, limit: BATCH_KEYS, cursor, allowStale: false };
        const page = await this.store.pageKeys({ ...this.options, ...listing });
        for (let { keys } = page; keys.length > 0;) keys = await this.#delete(keys);
        cursor = page.pagination.nextCursor;
      } while (cursor !== undefined);
    } catch (error) {
      const mayHaveDeleted = this.#deleted > 0 || this.#hasUnknownOutcomes;
      throw error instanceof FulcrumError && mayHaveDeleted ? this.#partialDeletionError(error) : error;
    }
    return { deleted: this.#deleted };
  }

  /**
   * Returns the keys to try again. Under a rate limit or load, only part of a batch may fit in its timeout, so a
   * temporary failure ends the call only if the batch deleted nothing.
   */
  async #delete(keys: readonly string[]): Promise<string[]> {
    const failed = (await this.store.deleteMany(keys, { ...this.options, allSettled: true })).filter(
      (entry) => !entry.ok,
    );
    this.#hasUnknownOutcomes ||= failed.some(({ error }) => !error.definite);
    if (failed.length === keys.length) throw failed[0]!.error;
    this.#deleted += keys.length - failed.length;
    await this.onProgress({ deleted: this.#deleted });
    const permanent = failed.find(({ error }) => !error.retryable && error.code !== 'OUTCOME_UNKNOWN');
    if (permanent !== undefined) throw permanent.error;
    return failed.map(({ key }) => key);
  }

  #partialDeletionError(cause: FulcrumError): FulcrumError {
    const count = `${this.#hasUnknownOutcomes ? 'at least ' : ''}${this.#deleted} ${this.#deleted === 1 ? 'key' : 'keys'}`;
    // An unconfirmed delete's own message advises resolving that one write, which is of no use here.
    const reason = cause.definite ? `The request that failed: ${cause.message}` : 'Some deletes were not confirmed';
    const message = `the deletion of the prefix ${JSON.stringify(this.prefix)} stopped after ${count}; repeat it to delete the rest. ${reason}`;
    return new FulcrumError({ ...cause.toJSON(), message, definite: false, operation: undefined }, { cause });
  }
}
