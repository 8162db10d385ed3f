/** Validates the arguments of writes, for both `tx` and `atomic()`. */
import { checkOptions } from '../../core/options/option-names.js';
import { incrementProblem, makeIncrement, type Increment } from '../../core/register/counter.js';
import { KEEP_EXPIRY } from '../../core/register/operation.js';
import { TRANSACTION_KEYS_MAX, type ValueWrite } from '../../core/register/transaction.js';
import type { Dispatch } from '../calls/dispatch.js';
import { refuse } from '../calls/settings.js';
import { checkTtl } from '../calls/writes.js';
import { andThen, type MaybePromise } from '../collections/maybe-promise.js';
import {
  ATOMIC_INCREMENT_OPTION_NAMES,
  ATOMIC_PUT_OPTION_NAMES,
  type AtomicIncrementOptions,
  type AtomicPutOptions,
} from './types.js';

export type WriteDeps = Pick<Dispatch, 'encode'>;

/** Returns the value to store, or fails if a schema refuses it. */
export type Validate = () => MaybePromise<{ readonly stored: unknown }>;

export function buildPut(deps: WriteDeps, validate: Validate, options: AtomicPutOptions): MaybePromise<ValueWrite> {
  checkOptions('put in a transaction', options, ATOMIC_PUT_OPTION_NAMES);
  const { keepExpiry = false } = options;
  if (typeof keepExpiry !== 'boolean') refuse('keepExpiry must be true or false');
  if (keepExpiry && options.ttlMs !== undefined) refuse('ttlMs and keepExpiry contradict each other: give one of them');
  const ttlMs = keepExpiry ? KEEP_EXPIRY : checkTtl(options.ttlMs);
  return andThen(validate(), ({ stored }) => {
    const { bytes, encoding } = deps.encode(stored);
    return { value: bytes, encoding, ttlMs };
  });
}

export function buildIncrement(by: number, options: AtomicIncrementOptions): Increment {
  checkOptions('increment in a transaction', options, ATOMIC_INCREMENT_OPTION_NAMES);
  const increment = makeIncrement(by, options, checkTtl(options.ttlMs));
  const problem = incrementProblem(increment);
  return problem === undefined ? increment : refuse(problem);
}

/** A JavaScript caller could pass `expect`, as `client.delete` takes it. */
export function checkDeleteOptions(options: unknown): void {
  if (typeof options === 'object' && options !== null) checkOptions('delete in a transaction', options, {});
}

export function throwTooManyKeys(): never {
  refuse(
    `a transaction has at most ${TRANSACTION_KEYS_MAX} keys, including index entries and a stored result. Split it`,
  );
}
