/** Validates and encodes the entries of `putMany`. */
import { idempotencyKeyProblem } from '../../core/idempotency/idempotency-record.js';
import type { OptionNames } from '../../core/options/option-names.js';
import type { Mutation } from '../../core/register/operation.js';
import type { Dispatch } from './dispatch.js';
import type { PutManyOptions } from './options.js';
import { refuse } from './settings.js';
import { isTtlOption, optionalExpectation, ttlOf } from './writes.js';

export interface PutEntry<Value = unknown> {
  readonly key: string;
  readonly value: Value;
  /** The value's time to live in milliseconds, or `Infinity` for no expiry. Default: the batch's `ttlMs`. */
  readonly ttlMs?: number | undefined;
  /** The idempotency key of this entry's write, as in `put`. Ignored if entries with different keys share it. */
  readonly opId?: string | undefined;
  /** The version that the key must have, or `absent`, as in `compareAndSet`. Default: no condition. */
  readonly expect?: string | undefined;
  /** With `expect`, keeps the expiry time of the replaced value instead of applying the batch's `ttlMs`. */
  readonly keepExpiry?: boolean | undefined;
}

type EntryOptions = Omit<PutEntry, 'key' | 'value'>;
type Nullable<Fields> = { readonly [Name in keyof Fields]: Fields[Name] | null };

/** What `putMany` accepts as a {@link PutEntry}. Entries are often database rows, so null counts as not set. */
export interface PutRow<Value = unknown> extends Pick<PutEntry<Value>, 'key' | 'value'>, Nullable<EntryOptions> {}

export const PUT_ENTRY_FIELD_NAMES: OptionNames<PutEntry> = {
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

/**
 * The entries of one batch. A row may have an unrelated column with the name of an option, so an option that cannot
 * apply is ignored with a warning. Only `expect` fails its entry, because ignoring it could overwrite newer data.
 */
export class PutEntries {
  readonly #sharedIdempotencyKeys = new Set<string>();

  constructor(
    entries: readonly (PutRow | null | undefined)[],
    private readonly batch: PutManyOptions,
  ) {
    const keyByIdempotencyKey = new Map<string, string>();
    for (const entry of entries) {
      if (typeof entry?.opId !== 'string') continue;
      if ((keyByIdempotencyKey.get(entry.opId) ?? entry.key) !== entry.key) this.#sharedIdempotencyKeys.add(entry.opId);
      keyByIdempotencyKey.set(entry.opId, entry.key);
    }
  }

  /** Returns the options that apply to an entry, and reports each ignored one with the reason and the remedy. */
  optionsOf(
    entry: PutRow,
    ignored: (name: keyof EntryOptions, advice: string) => void = () => undefined,
  ): EntryOptions {
    const expect = entry.expect ?? undefined;
    const ttlMs = isTtlOption(entry.ttlMs) ? entry.ttlMs : undefined;
    if (ttlMs === undefined && entry.ttlMs !== undefined) ignored('ttlMs', TTL_ADVICE);
    const keepExpiry = Boolean(entry.keepExpiry) && expect !== undefined && ttlMs === undefined;
    if (entry.keepExpiry === true && !keepExpiry) ignored('keepExpiry', KEEP_EXPIRY_ADVICE);
    const opId = entry.opId ?? undefined;
    const problem = opId === undefined ? undefined : this.#idempotencyKeyProblem(opId);
    if (problem !== undefined) ignored('opId', `${problem}. The entry is stored, and a repeated call stores it again`);
    return {
      expect,
      keepExpiry,
      ttlMs: ttlMs ?? (keepExpiry ? undefined : this.batch.ttlMs),
      opId: problem === undefined ? opId : undefined,
    };
  }

  /** Returns the entry's write, which shares no memory with the entry. Throws INVALID_ARGUMENT. */
  writeOf(given: unknown, dispatch: Dispatch): EntryWrite {
    if (typeof given !== 'object' || given === null) refuse('each putMany entry must be an object { key, value }');
    const entry = given as PutRow;
    const options = this.optionsOf(entry, (name, advice) =>
      dispatch.warn('FULCRUM_IGNORED_ENTRY_FIELD', `putMany ignores "${name}" in an entry: ${advice}.`),
    );
    warnOfUnknownFields(dispatch, entry);
    const expect = 'expect' in entry ? optionalExpectation('putMany', options, dispatch.warn) : null;
    const ttlMs = ttlOf(options, { expect, keepExpiry: options.keepExpiry });
    const { bytes, encoding } = dispatch.encode(entry.value);
    return { mutation: { kind: 'put', value: bytes, encoding, ttlMs, expect }, opId: options.opId };
  }

  #idempotencyKeyProblem(opId: unknown): string | undefined {
    if (typeof opId !== 'string' || idempotencyKeyProblem(opId) !== undefined)
      return 'an opId must be a string of 1 to 255 characters';
    if (this.#sharedIdempotencyKeys.has(opId))
      return 'each write needs its own opId, but several entries have this one';
    return this.batch.level === 'ONE' ? 'an opId needs level QUORUM or ALL, not ONE' : undefined;
  }
}

const TTL_ADVICE =
  "it is not a whole number of milliseconds from 1 to 100 years. The batch's ttlMs applies, if there is one. " +
  'Omit ttlMs, or set Infinity for no expiry';
const KEEP_EXPIRY_ADVICE = 'the expiry is replaced. To keep it, set expect and omit ttlMs';

function warnOfUnknownFields({ warn }: Dispatch, entry: PutRow): void {
  for (const name in entry) {
    if (Object.hasOwn(PUT_ENTRY_FIELD_NAMES, name) || Reflect.get(entry, name) === undefined) continue;
    const valid = 'An entry takes key, value, ttlMs, opId, expect and keepExpiry';
    warn('FULCRUM_IGNORED_ENTRY_FIELD', `putMany ignores the field "${name}" of an entry. ${valid}.`);
  }
}
