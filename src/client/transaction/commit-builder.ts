/** Holds the checks and writes that an `atomic()` operation and its collection views share. Keys have their prefix. */
import { FulcrumError } from '../../core/errors.js';
import { checkOptions } from '../../core/options/option-names.js';
import { isAddition } from '../../core/register/counter.js';
import type { Expectation } from '../../core/register/operation.js';
import { decodeInteger } from '../../core/register/stored-integer.js';
import { TRANSACTION_KEYS_MAX, type ItemWrite, type TransactionItem } from '../../core/register/transaction.js';
import { sameVersion } from '../../core/register/version.js';
import type { CallGate } from '../calls/call-gate.js';
import { captureOptions } from '../calls/copy-arguments.js';
import { checkKey, refuse } from '../calls/settings.js';
import { allOf, andThen, type MaybePromise } from '../collections/maybe-promise.js';
import { appendWrite, singleWrite, type KeyWrites } from './key-writes.js';
import { COMMIT_OPTION_NAMES, type CommitOptions, type CommitResult } from './types.js';
import { throwTooManyKeys, type WriteDeps } from './write-arguments.js';

interface AtomicDeps extends WriteDeps {
  commit(items: readonly TransactionItem[], options: CommitOptions, action?: 'validate'): Promise<CommitResult>;
}

interface BufferedKey {
  readonly key: string;
  readonly expect: Expectation | null;
  readonly writes: MaybePromise<KeyWrites> | undefined;
  readonly endsWithIncrement: boolean;
}

export class CommitBuilder {
  readonly #keys = new Map<string, BufferedKey>();
  #validationError: string | undefined;

  constructor(
    private readonly deps: AtomicDeps,
    private readonly gate: CallGate,
  ) {}

  check(key: string, expect: Expectation): void {
    const buffered = this.#entryForKey(key);
    if (buffered.expect !== null && !sameExpectation(buffered.expect, expect))
      refuse(`the transaction has two checks of ${JSON.stringify(key)} that cannot both hold`);
    this.#keys.set(key, { ...buffered, expect });
  }

  /** Validates the key, then buffers the write that `build` returns. */
  write(key: string, build: (deps: WriteDeps) => MaybePromise<ItemWrite>): void {
    const { expect, writes } = this.#entryForKey(key);
    const write = build(this.deps);
    this.#keys.set(key, { key, expect, writes: appendWrite(writes, write), endsWithIncrement: isAddition(write) });
  }

  /** Makes the commit fail with INVALID_ARGUMENT. */
  invalidate(problem: string): void {
    this.#validationError ??= problem;
  }

  commit(options: CommitOptions): Promise<CommitResult> {
    return this.gate.run('commit', () => this.#commit(options));
  }

  async #commit(options: CommitOptions): Promise<CommitResult> {
    checkOptions('commit', options, COMMIT_OPTION_NAMES);
    if (this.#validationError !== undefined) refuse(this.#validationError);
    const [keys, captured] = [[...this.#keys.values()], captureOptions(options, COMMIT_OPTION_NAMES)];
    const validated = allOf(keys.map(({ writes }) => writes));
    // An asynchronous schema may use the client.
    const ready = validated instanceof Promise ? this.gate.holdOpen(() => validated) : validated;
    return andThen(ready, async (writes) => {
      let items: TransactionItem[];
      try {
        items = keys.map(({ key, expect }, at) => ({ key, expect, write: requireSingleWrite(key, writes[at]) }));
      } catch (error) {
        if (error instanceof FulcrumError && error.incrementFailure !== undefined) await this.#validate(keys, captured);
        throw error;
      }
      const counters = items.filter((_, at) => keys[at]!.endsWithIncrement);
      return addLocalCounterValues(await this.deps.commit(items, captured), counters);
    });
  }

  /**
   * Rejects if a check fails, or if the `opId` belongs to a commit. Call before reporting a refused increment of a value
   * that this operation puts, because that value may come from a stale read.
   */
  async #validate(keys: readonly BufferedKey[], options: CommitOptions): Promise<void> {
    const checks = keys.flatMap(({ key, expect }) => (expect === null ? [] : [{ key, expect, write: null }]));
    if (checks.length > 0 || options.opId !== undefined) await this.deps.commit(checks, options, 'validate');
  }

  #entryForKey(key: string): BufferedKey {
    checkKey(key);
    const buffered = this.#keys.get(key);
    if (buffered === undefined && this.#keys.size === TRANSACTION_KEYS_MAX) throwTooManyKeys();
    return buffered ?? { key, expect: null, writes: undefined, endsWithIncrement: false };
  }
}

function requireSingleWrite(key: string, writes: KeyWrites | undefined): ItemWrite | null {
  if (writes === undefined) return null;
  return (
    singleWrite(key, writes) ??
    refuse(
      `the increment of ${JSON.stringify(key)} cannot be combined with the key's later writes without reading it. ` +
        'Nothing was sent; write the key once, or use client.transaction',
    )
  );
}

/**
 * Adds the counter values that the client computed to a commit's result. An increment after a put or delete of the same
 * key is sent as a put, so the node does not report its value.
 */
function addLocalCounterValues(result: CommitResult, counters: readonly TransactionItem[]): CommitResult {
  const sums = counters.flatMap(({ key, write }): [string, number][] => {
    if (isAddition(write) || write?.value == null) return [];
    return [[key, decodeInteger({ value: write.value, encoding: write.encoding })!.integer]];
  });
  if (sums.length === 0 || result.receipt.replayed) return result;
  return { ...result, counters: { ...result.counters, ...Object.fromEntries(sums) } };
}

function sameExpectation(a: Expectation, b: Expectation): boolean {
  return a === 'absent' || b === 'absent' ? a === b : sameVersion(a, b);
}
