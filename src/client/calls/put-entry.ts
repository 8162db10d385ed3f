/** Validates and encodes the entries of `putMany`. */
import { idempotencyKeyProblem } from '../../core/idempotency/idempotency-record.js';
import { TTL_MS_MAX } from '../../core/limits/key-value-limits.js';
import type { OptionNames } from '../../core/options/option-names.js';
import type { Mutation } from '../../core/register/operation.js';
import type { Dispatch } from './dispatch.js';
import type { PutManyOptions } from './options.js';
import { refuse } from './settings.js';
import { optionalExpectation, ttlOf } from './writes.js';

/** An entry of `putMany`. Entries are often database rows, so null counts as not set. */
export interface PutRow<Value = unknown> {
  readonly key: string;
  readonly value: Value;
  /**
   * The value's time to live in milliseconds, or `Infinity` or -1 for no expiry. A fraction is rounded up, and any
   * other negative time deletes the key. Default, also for 0: the batch's `ttlMs`.
   */
  readonly ttlMs?: number | null | undefined;
  /** The idempotency key of this entry's write, as in `put`. Entries may share one: each key is written once. */
  readonly opId?: string | null | undefined;
  /** The version that the key must have, or `absent`, as in `compareAndSet`. Default: no condition. */
  readonly expect?: string | null | undefined;
  /** With `expect`, keeps the expiry time of the replaced value instead of applying the batch's `ttlMs`. */
  readonly keepExpiry?: boolean | null | undefined;
}

export const PUT_ENTRY_FIELD_NAMES: OptionNames<PutRow> = {
  key: true,
  value: true,
  ttlMs: true,
  opId: true,
  expect: true,
  keepExpiry: true,
};

/** Whether a batch of these entries can be repeated without applying a write twice. */
export function allHaveOpIds(entries: readonly (Pick<PutRow, 'opId'> | null | undefined)[]): boolean {
  return entries.every((entry) => typeof entry?.opId === 'string');
}

/** The value and options that apply to an entry. An entry that has already expired is a delete. */
type EntryPlan = { readonly expect: string | undefined; readonly opId: string | undefined } & (
  | { readonly kind: 'put'; readonly value: unknown; readonly ttlMs: number | undefined; readonly keepExpiry: boolean }
  | { readonly kind: 'delete' }
);

type ReportIgnored = (name: keyof PutRow, advice: string) => void;

export interface EntryWrite {
  readonly mutation: Mutation;
  readonly opId: string | undefined;
}

/**
 * The entries of one batch. A row may have an unrelated column with the name of an option, so an option that cannot
 * apply is ignored with a warning. Only `expect` fails its entry, because ignoring it could overwrite newer data.
 */
export class PutEntries {
  /** The last unconditional entry for each pair of `opId` and key. */
  readonly #lastEntries = new Map<string, PutRow>();

  constructor(
    entries: readonly (PutRow | null | undefined)[],
    private readonly batch: PutManyOptions,
  ) {
    for (const entry of entries) {
      const id = entry ? this.#unconditionalWriteId(entry) : undefined;
      if (id !== undefined) this.#lastEntries.set(id, entry!);
    }
  }

  /** Returns what to write for an entry, and reports each ignored field with the reason and the remedy. */
  planOf(given: PutRow, ignored: ReportIgnored = () => undefined): EntryPlan {
    // An opId writes a key only once, so duplicates all send the write of the last one, which would overwrite them.
    const entry = this.#lastEntries.get(this.#unconditionalWriteId(given) ?? '') ?? given;
    const expect = entry.expect ?? undefined;
    const ttlMs = parseEntryTtl(entry.ttlMs);
    if (ttlMs === undefined && entry.ttlMs !== undefined) ignored('ttlMs', TTL_ADVICE);
    const keepExpiry = Boolean(entry.keepExpiry) && expect !== undefined && ttlMs === undefined;
    if (entry.keepExpiry === true && !keepExpiry) ignored('keepExpiry', KEEP_EXPIRY_ADVICE);
    const opId = this.#usableOpId(entry, ignored);
    if (ttlMs === 'expired') {
      ignored('value', EXPIRED_ADVICE);
      return { kind: 'delete', expect, opId };
    }
    const { value } = entry;
    return {
      kind: 'put',
      value,
      expect,
      opId,
      keepExpiry,
      ttlMs: ttlMs ?? (keepExpiry ? undefined : this.batch.ttlMs),
    };
  }

  /** Returns the entry's write, which shares no memory with the entry. Throws INVALID_ARGUMENT. */
  writeOf(given: unknown, dispatch: Dispatch): EntryWrite {
    if (typeof given !== 'object' || given === null) refuse('each putMany entry must be an object { key, value }');
    const entry = given as PutRow;
    const plan = this.planOf(entry, (name, advice) =>
      dispatch.warn('FULCRUM_IGNORED_ENTRY_FIELD', `putMany ignores "${name}" in an entry: ${advice}.`),
    );
    warnOfUnknownFields(dispatch, entry);
    const expect = 'expect' in entry ? optionalExpectation('putMany', plan, dispatch.warn) : null;
    if (plan.kind === 'delete') return { mutation: { kind: 'delete', expect }, opId: plan.opId };
    const ttlMs = ttlOf(plan, { expect, keepExpiry: plan.keepExpiry });
    const { bytes, encoding } = dispatch.encode(plan.value);
    return { mutation: { kind: 'put', value: bytes, encoding, ttlMs, expect }, opId: plan.opId };
  }

  #unconditionalWriteId(entry: PutRow): string | undefined {
    const opId = this.#usableOpId(entry);
    if (opId === undefined || typeof entry.key !== 'string') return undefined;
    return (entry.expect ?? undefined) === undefined ? JSON.stringify([opId, entry.key]) : undefined;
  }

  #usableOpId({ opId }: PutRow, ignored?: ReportIgnored): string | undefined {
    if (opId === undefined || opId === null) return undefined;
    const problem = this.#idempotencyKeyProblem(opId);
    if (problem === undefined) return opId;
    ignored?.('opId', `${problem}. The entry is stored, and a repeated call stores it again`);
    return undefined;
  }

  #idempotencyKeyProblem(opId: unknown): string | undefined {
    if (typeof opId !== 'string' || idempotencyKeyProblem(opId) !== undefined)
      return 'an opId must be a string of 1 to 255 characters';
    return this.batch.level === 'ONE' ? 'an opId needs level QUORUM or ALL, not ONE' : undefined;
  }
}

/**
 * Returns the valid TTL that is closest to an entry's `ttlMs`, or undefined if it is 0 or no number. Database drivers
 * return 64-bit and decimal columns as strings or bigints.
 */
function parseEntryTtl(given: unknown): number | 'expired' | undefined {
  const ttlMs = ['number', 'string', 'bigint'].includes(typeof given) ? Number(given) : NaN;
  // Redis and many tables use -1 for no expiry.
  if (ttlMs === Infinity || ttlMs === -1) return Infinity;
  if (ttlMs < 0) return 'expired';
  return ttlMs > 0 ? Math.min(Math.ceil(ttlMs), TTL_MS_MAX) : undefined;
}

const TTL_ADVICE =
  "it is 0 or not a number. The batch's ttlMs applies, if there is one. Omit ttlMs, or set Infinity for no expiry";
const EXPIRED_ADVICE =
  'its ttlMs is negative, so it has expired and the key is deleted. Set Infinity or -1 for no expiry';
const KEEP_EXPIRY_ADVICE = 'the expiry is replaced. To keep it, set expect and omit ttlMs';

function warnOfUnknownFields({ warn }: Dispatch, entry: PutRow): void {
  for (const name in entry) {
    if (Object.hasOwn(PUT_ENTRY_FIELD_NAMES, name) || Reflect.get(entry, name) === undefined) continue;
    const valid = 'An entry takes key, value, ttlMs, opId, expect and keepExpiry';
    warn('FULCRUM_IGNORED_ENTRY_FIELD', `putMany ignores the field "${name}" of an entry. ${valid}.`);
  }
}
