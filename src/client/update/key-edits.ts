/** Implements `getAndDelete` and `expire` as updates, for the client and its collections. */
import { checkOptions } from '../../core/options/option-names.js';
import type { Dispatch } from '../calls/dispatch.js';
import { CALL_OPTION_NAMES, type CallOptions, type UpdateOptions } from '../calls/options.js';
import { checkTtl } from '../calls/writes.js';
import type { GetResult } from '../results.js';
import { DELETE_KEY, KEEP_BYTES } from './pending-update.js';
import type { Change, ExpireResult, UpdateResult } from './types.js';

export class KeyEdits {
  constructor(
    private readonly dispatch: Dispatch,
    private readonly update: (key: string, change: Change<unknown>, options: UpdateOptions) => Promise<UpdateResult>,
  ) {}

  /** @param convert - runs before the deletion, so that a value which it refuses is not lost */
  async getAndDelete<Result extends GetResult>(
    key: string,
    options: CallOptions,
    convert: (read: GetResult) => Result | Promise<Result>,
  ): Promise<Result> {
    checkOptions('getAndDelete', options, CALL_OPTION_NAMES);
    let read!: Result;
    const { receipt } = await this.#edit(key, Infinity, options, async (_, current) => {
      read = await convert(current);
      return read.found ? DELETE_KEY : undefined;
    });
    return { ...read, receipt };
  }

  async expire(key: string, ttlMs: number | undefined, options: CallOptions): Promise<ExpireResult> {
    checkOptions('expire', options, CALL_OPTION_NAMES);
    // A missing argument must not remove the expiry.
    checkTtl(ttlMs ?? NaN);
    let found = false;
    const { version, receipt } = await this.#edit(key, ttlMs, options, (_, current) => {
      ({ found } = current);
      return found && (ttlMs !== Infinity || current.expiresAtMs !== undefined) ? KEEP_BYTES : undefined;
    });
    return { key, found, version, receipt };
  }

  /** Runs an update that only its timeout limits. */
  async #edit(
    key: string,
    ttlMs: number | undefined,
    options: CallOptions,
    change: Change<unknown>,
  ): Promise<UpdateResult> {
    const { level, timeoutMs, signal } = options;
    const result = await this.update(key, change, {
      level,
      timeoutMs,
      signal,
      ttlMs,
      attempts: Number.MAX_SAFE_INTEGER,
    });
    // Another client may have removed the value or its expiry, which the near cache would otherwise still return.
    if (!result.changed) this.dispatch.cache?.invalidate(key);
    return result;
  }
}
