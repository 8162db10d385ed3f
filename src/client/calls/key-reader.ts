import type { GetOptions, ReadOptions } from './options.js';
import type { GetResult, ConditionalReadResult, OrPlain, ReadResult } from '../results.js';

/**
 * The one declaration of `get` for `Client` and `Session`. TypeScript can call a method of a union, such as
 * `Client | Session | Collection`, only if at most one of the method's declarations has overloads.
 */
export interface KeyReader {
  /**
   * Reads a key. If the key has no value, `found` is false. Binary values are returned as a new Buffer. `level` and
   * `timeoutMs` default to the client's settings (the policy's level and 5000 ms).
   *
   * @throws UNAVAILABLE, TIMEOUT or CIRCUIT_OPEN if too few replicas respond for the level.
   * @throws INVALID_ARGUMENT for an invalid key or option.
   * @example
   * const { found, value, version } = await client.get<{ name: string }>('user/1', { level: 'QUORUM' });
   */
  get<T = unknown, Known extends string = ''>(
    key: string,
    options?: ReadOptions<never>,
  ): Promise<ReadResult<T> | OrPlain<GetResult<T>, Known>>;
  /** With `knownVersion`, a result has a value only if `found` is true and `unchanged` is false. */
  get<T = unknown, Known extends string = ''>(
    key: string,
    options?: GetOptions,
  ): Promise<ConditionalReadResult<T> | OrPlain<GetResult<T>, Known>>;
}
