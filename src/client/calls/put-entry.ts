/** Validates and encodes one entry of `putMany`. */
import type { OptionNames } from '../../core/option-names.js';
import type { Mutation } from '../../core/register/operation.js';
import type { Dispatch } from './dispatch.js';
import { refuse } from './settings.js';
import { optionalExpectation, ttlOf } from './writes.js';

export interface PutEntry<Value = unknown> {
  readonly key: string;
  readonly value: Value;
  /** The value's time to live in milliseconds, or `Infinity` for no expiry. Default: the batch's `ttlMs`. */
  readonly ttlMs?: number | undefined;
  /** The idempotency key of this entry's write, as in `put`. */
  readonly opId?: string | undefined;
  /** The version that the key must have, or `absent`, as in `compareAndSet`. Default: no condition. */
  readonly expect?: string | undefined;
  /** With `expect`, keeps the expiry time of the replaced value instead of applying the batch's `ttlMs`. */
  readonly keepExpiry?: boolean | undefined;
}

export const PUT_ENTRY: OptionNames<PutEntry> = {
  key: true,
  value: true,
  ttlMs: true,
  opId: true,
  expect: true,
  keepExpiry: true,
};

export interface EntryWrite {
  readonly mutation: Mutation;
  readonly opId: string | undefined;
}

/** Returns the options that apply to an entry. Entries are often database rows, so null counts as not set. */
export function entryOptions(entry: PutEntry, batchTtlMs: number | undefined): Omit<PutEntry, 'key' | 'value'> {
  const expect = entry.expect ?? undefined;
  const keepExpiry = expect !== undefined && Boolean(entry.keepExpiry);
  const ttlMs = entry.ttlMs ?? (keepExpiry ? undefined : batchTtlMs);
  return { expect, keepExpiry, ttlMs, opId: entry.opId ?? undefined };
}

/** Returns the entry's write, which shares no memory with the entry. Throws INVALID_ARGUMENT. */
export function entryWrite(dispatch: Dispatch, given: unknown, batchTtlMs: number | undefined): EntryWrite {
  if (typeof given !== 'object' || given === null) refuse('each putMany entry must be an object { key, value }');
  const entry = given as PutEntry;
  const options = entryOptions(entry, batchTtlMs);
  warnOfIgnoredFields(dispatch, entry, options.keepExpiry === true);
  const expect = 'expect' in entry ? optionalExpectation('putMany', options, dispatch.warn) : null;
  const ttlMs = ttlOf(options, { expect, keepExpiry: options.keepExpiry });
  const { bytes, encoding } = dispatch.encode(entry.value);
  return { mutation: { kind: 'put', value: bytes, encoding, ttlMs, expect }, opId: options.opId };
}

function warnOfIgnoredFields({ warn }: Dispatch, entry: PutEntry, keepsExpiry: boolean): void {
  for (const name in entry) {
    if (Object.hasOwn(PUT_ENTRY, name) || Reflect.get(entry, name) === undefined) continue;
    const valid = 'An entry takes key, value, ttlMs, opId, expect and keepExpiry';
    warn('FULCRUM_IGNORED_ENTRY_FIELD', `putMany ignores the field "${name}" of an entry. ${valid}.`);
  }
  if (entry.keepExpiry === true && !keepsExpiry) {
    const message =
      'putMany ignores "keepExpiry" in an entry without expect, so the expiry is replaced. Set expect too.';
    warn('FULCRUM_IGNORED_ENTRY_FIELD', message);
  }
}
