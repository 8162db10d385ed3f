import type { Expectation } from '../../core/register/operation.js';
import { DELETION } from '../../core/register/transaction.js';
import { checkKey, refuse } from '../calls/settings.js';
import { parseExpectOption } from '../calls/writes.js';
import { Collection } from '../collections/collection.js';
import { originOf } from '../collections/read-origins.js';
import type { SchemaCheck } from '../collections/schema-check.js';
import type { GetResult } from '../results.js';
import type { ScanItem } from '../scan/scan-options.js';
import type { CommitBuilder } from './commit-builder.js';
import type { AtomicIncrementOptions, AtomicPutOptions, CommitOptions, CommitResult } from './types.js';
import { buildIncrement, buildPut, checkDeleteOptions, type Validate } from './write-arguments.js';

type ExpectedVersion = string | Pick<GetResult, 'found' | 'version'> | Pick<ScanItem, 'value' | 'version'>;

interface KeyScope {
  readonly storedKey: (key: string) => string;
  readonly check?: SchemaCheck<unknown>;
  /** Set if the collection has indexes. */
  readonly indexes?: unknown;
}

const UNPREFIXED_SCOPE: KeyScope = { storedKey: (key) => key };

/**
 * Collects the checks and writes of one transaction; created by `client.atomic()`. All checks see the state before the
 * transaction, and the writes of a key apply in order. An invalid argument throws INVALID_ARGUMENT at once.
 */
export class AtomicOperation<Input = unknown> {
  readonly #builder: CommitBuilder;
  readonly #scope: KeyScope;
  /** The stored value of each key whose read was checked. A put of that key changes it instead of replacing it. */
  readonly #previousValues: Map<string, unknown>;

  /** Internal: use `client.atomic()`. */
  constructor(builder: CommitBuilder, scope: KeyScope = UNPREFIXED_SCOPE, previousValues = new Map<string, unknown>()) {
    this.#previousValues = previousValues;
    this.#builder = builder;
    this.#scope = scope;
  }

  /**
   * Requires the key to have a value with the version `expect`, or no value if `expect` is `absent`. The result of a
   * read, or a scan item, stands for whichever of the two it found.
   */
  check(key: string, expect: ExpectedVersion): this {
    const stored = this.#scope.storedKey(key);
    checkKey(stored);
    this.#builder.check(stored, parseCheckArgument(stored, expect));
    const origin = typeof expect === 'object' ? originOf(expect) : undefined;
    if (origin?.key === stored) this.#previousValues.set(stored, origin.value);
    else if (origin !== undefined && Reflect.get(expect as object, 'key') === key) {
      this.#builder.invalidate(
        `the check of ${JSON.stringify(stored)} got a collection's read of ${JSON.stringify(origin.key)}. ` +
          'Nothing was sent; check and write that key through atomic().collection(collection), which adds the prefix',
      );
    }
    return this;
  }

  /** Stores a copy of the value. */
  put(key: string, value: Input, options: AtomicPutOptions = {}): this {
    const stored = this.#keyToReplace(key);
    const validate: Validate = () =>
      this.#scope.check?.written(stored, value, this.#previousValues.get(stored)) ?? { stored: value };
    this.#builder.write(stored, (deps) => buildPut(deps, validate, options));
    return this;
  }

  delete(key: string, options?: never): this {
    checkDeleteOptions(options);
    this.#builder.write(this.#keyToReplace(key), () => DELETION);
    this.#previousValues.delete(this.#scope.storedKey(key));
    return this;
  }

  /** Like `client.increment`. The commit returns the sum in `counters`. No schema validates it. */
  increment(key: string, by = 1, options: AtomicIncrementOptions = {}): this {
    this.#builder.write(this.#scope.storedKey(key), () => buildIncrement(by, options));
    return this;
  }

  /**
   * Returns a view of the same operation that uses a collection's prefix, type and schema. `commit` on any view commits
   * the whole operation.
   *
   * @example
   * const seat = await seats.get('B1');
   * await client.atomic().increment('sold').collection(seats).check('B1', seat).put('B1', { by: 'ada' }).commit();
   */
  collection<In, Out>(collection: Collection<In, Out>): AtomicOperation<In> {
    if (!(collection instanceof Collection))
      refuse('atomic().collection takes the result of client.collection(prefix), from the same copy of the SDK');
    return new AtomicOperation(this.#builder, Collection.internalsOf(collection), this.#previousValues);
  }

  /**
   * Applies all writes if all checks and bounds hold, and otherwise none.
   *
   * @throws CONDITION_FAILED if a check fails or a sum is out of bounds. `error.key` names its key, with any prefix.
   * @throws INVALID_ARGUMENT if an asynchronous schema refuses a value, an incremented value is not an integer, or a
   * collection's result was checked without the collection's prefix.
   * @throws OUTCOME_UNKNOWN if the transaction may have been applied. Commit again with the same `opId`, or pass
   * `error.operation` to `client.resolveTransaction`.
   */
  commit(options: CommitOptions = {}): Promise<CommitResult> {
    return this.#builder.commit(options);
  }

  #keyToReplace(key: string): string {
    if (this.#scope.indexes !== undefined)
      refuse(
        'atomic() reads nothing, so it cannot keep the indexes of a collection. Nothing was sent; use transaction',
      );
    return this.#scope.storedKey(key);
  }
}

function parseCheckArgument(key: string, expect: string | Partial<GetResult> | null | undefined): Expectation {
  if (typeof expect === 'string') return parseExpectOption(expect);
  if (typeof expect?.found === 'boolean') return expect.found ? parseExpectOption(expect.version) : 'absent';
  if (expect?.version !== undefined && 'value' in expect) return parseExpectOption(expect.version);
  return refuse(
    `the check of ${JSON.stringify(key)} needs a version, "absent" or the result of a read. ` +
      'A key without a value may have no version, so pass the whole result: check(key, await client.get(key))',
  );
}
