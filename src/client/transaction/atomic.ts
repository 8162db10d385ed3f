import { checkOptions } from '../../core/option-names.js';
import type { Expectation } from '../../core/register/operation.js';
import { sameVersion } from '../../core/register/version.js';
import { TRANSACTION_KEYS_MAX, type TransactionItem, type ValueWrite } from '../../core/register/transaction.js';
import type { EncodedValue } from '../../ports/value-codec.js';
import { checkKey, refuse } from '../calls/settings.js';
import { checkTtl, expectationOf } from '../calls/writes.js';
import { ATOMIC_PUT, COMMIT, type AtomicPutOptions, type CommitOptions, type CommitResult } from './types.js';
import type { Warn } from '../../core/warnings.js';
import type { GetResult } from '../results.js';

export const DELETION: ValueWrite = { value: null, encoding: 'bytes', ttlMs: 0 };

type Expected = string | Pick<GetResult, 'found' | 'version'>;

interface AtomicDeps {
  readonly warn: Warn;
  encode(value: unknown): EncodedValue;
  commit(items: readonly TransactionItem[], options: CommitOptions): Promise<CommitResult>;
}

/**
 * Collects the checks and writes of one transaction; created by `client.atomic()`. All checks see the state before the
 * transaction, and the last write of a key wins. An invalid argument throws INVALID_ARGUMENT at once.
 */
export class AtomicOperation {
  readonly #items = new Map<string, TransactionItem>();
  readonly #deps: AtomicDeps;

  /** Internal: use `client.atomic()`. */
  constructor(deps: AtomicDeps) {
    this.#deps = deps;
  }

  /**
   * Requires the key to have a value with the version `expect`, or no value if `expect` is `absent`. The result of a
   * read stands for whichever of the two it found.
   */
  check(key: string, expect: Expected): this {
    const item = this.#itemOf(key);
    const expected = expectationIn(key, expect);
    if (item.expect !== null && !sameExpectation(item.expect, expected))
      refuse(`the transaction has two checks of ${JSON.stringify(key)} that cannot both hold`);
    this.#items.set(key, { key, expect: expected, write: item.write });
    return this;
  }

  /** Stores a copy of the value. */
  put(key: string, value: unknown, options: AtomicPutOptions = {}): this {
    const ttlMs = ttlOfPut(options, this.#deps.warn);
    const { expect } = this.#itemOf(key);
    const { bytes, encoding } = this.#deps.encode(value);
    this.#items.set(key, { key, expect, write: { value: bytes, encoding, ttlMs } });
    return this;
  }

  delete(key: string): this {
    const { expect } = this.#itemOf(key);
    this.#items.set(key, { key, expect, write: DELETION });
    return this;
  }

  /**
   * Applies all writes if all checks hold, and otherwise none.
   *
   * @throws CONDITION_FAILED if a check fails. `error.key` names its key.
   * @throws OUTCOME_UNKNOWN if the transaction may have been applied. Commit again with the same `opId`, or pass
   * `error.operation` to `client.resolveTransaction`.
   */
  async commit(options: CommitOptions = {}): Promise<CommitResult> {
    checkOptions('commit', options, COMMIT, this.#deps.warn);
    return this.#deps.commit([...this.#items.values()], options);
  }

  #itemOf(key: string): TransactionItem {
    checkKey(key);
    const item = this.#items.get(key);
    if (item === undefined && this.#items.size === TRANSACTION_KEYS_MAX) refuseExtraKey();
    return item ?? { key, expect: null, write: null };
  }
}

export function ttlOfPut(options: AtomicPutOptions, warn: Warn): number {
  checkOptions('put in a transaction', options, ATOMIC_PUT, warn);
  return checkTtl(options.ttlMs);
}

export function refuseExtraKey(): never {
  refuse(`a transaction has at most ${TRANSACTION_KEYS_MAX} keys. Split it`);
}

function expectationIn(key: string, expect: Expected | null | undefined): Expectation {
  if (typeof expect === 'string') return expectationOf(expect);
  if (typeof expect?.found === 'boolean') return expect.found ? expectationOf(expect.version) : 'absent';
  return refuse(
    `the check of ${JSON.stringify(key)} needs a version, "absent" or the result of a read. ` +
      'A key without a value may have no version, so pass the whole result: check(key, await client.get(key))',
  );
}

function sameExpectation(a: Expectation, b: Expectation): boolean {
  return a === 'absent' || b === 'absent' ? a === b : sameVersion(a, b);
}
