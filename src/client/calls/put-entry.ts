/** Validates and encodes the entries of `putMany`. */
import { checkFlag, type OptionNames } from '../../core/options/option-names.js';
import type { Mutation } from '../../core/register/operation.js';
import type { Dispatch } from './dispatch.js';
import type { PutManyOptions } from './options.js';
import { refuse } from './settings.js';
import { checkIdempotencyKey, checkTtl, optionalExpectation, parseExpectOption, ttlOf } from './writes.js';

/** An entry of `putMany`. Entries are often database rows, so null counts as not set. Other fields are refused. */
export interface PutRow<Value = unknown> {
  readonly key: string;
  readonly value: Value;
  /** The value's time to live in milliseconds, or `Infinity` for no expiry. Default: the batch's `ttlMs`. */
  readonly ttlMs?: number | null | undefined;
  /** The idempotency key of this entry's write, as in `put`. Entries may share one: each key is written once. */
  readonly opId?: string | null | undefined;
  /** The version that the key must have, or `absent`, as in `compareAndSet`. Undefined is refused. */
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

/** The value and options that apply to an entry. */
interface EntryPlan {
  readonly value: unknown;
  readonly expect: string | undefined;
  readonly opId: string | undefined;
  readonly ttlMs: number | undefined;
  readonly keepExpiry: boolean;
}

export interface EntryWrite {
  readonly mutation: Mutation;
  readonly opId: string | undefined;
}

/** The entries of one batch. */
export class PutEntries {
  /** The last unconditional entry for each pair of `opId` and key. */
  readonly #lastEntries = new Map<string, PutRow>();

  constructor(
    entries: readonly (PutRow | null | undefined)[],
    private readonly batch: PutManyOptions,
  ) {
    for (const entry of entries) {
      const id = entry ? unconditionalWriteId(entry) : undefined;
      if (id !== undefined) this.#lastEntries.set(id, entry!);
    }
  }

  /** Returns what to write for an entry. Throws INVALID_ARGUMENT if one of its fields cannot be honored. */
  planOf(given: unknown): EntryPlan {
    if (typeof given !== 'object' || given === null) refuse('each putMany entry must be an object { key, value }');
    const plan = this.#parse(given as PutRow);
    // An opId writes a key only once, so duplicates all send the write of the last one, which would overwrite them.
    const last = this.#lastEntries.get(unconditionalWriteId(given as PutRow) ?? '') ?? given;
    return last === given ? plan : this.#parse(last as PutRow);
  }

  /** Returns the entry's write, which shares no memory with the entry. Throws INVALID_ARGUMENT. */
  writeOf(given: unknown, dispatch: Dispatch): EntryWrite {
    const plan = this.planOf(given);
    const expect = plan.expect === undefined ? null : parseExpectOption(plan.expect);
    const ttlMs = ttlOf(plan, { expect, keepExpiry: plan.keepExpiry });
    const { bytes, encoding } = dispatch.encode(plan.value);
    return { mutation: { kind: 'put', value: bytes, encoding, ttlMs, expect }, opId: plan.opId };
  }

  #parse(entry: PutRow): EntryPlan {
    checkFieldNames(entry);
    if (entry.expect !== null) optionalExpectation(entry);
    checkFlag('keepExpiry', entry.keepExpiry);
    const [expect, opId, keepExpiry] = [entry.expect ?? undefined, entry.opId ?? undefined, entry.keepExpiry ?? false];
    if (keepExpiry && expect === undefined) refuse('keepExpiry needs an expect. Set one, or use update');
    if (opId !== undefined) checkIdempotencyKey(opId);
    const ttlMs = parseEntryTtl(entry.ttlMs) ?? (keepExpiry ? undefined : this.batch.ttlMs);
    return { value: entry.value, expect, opId, keepExpiry, ttlMs };
  }
}

function unconditionalWriteId({ key, opId, expect }: PutRow): string | undefined {
  const isShared = typeof opId === 'string' && typeof key === 'string' && (expect ?? undefined) === undefined;
  return isShared ? JSON.stringify([opId, key]) : undefined;
}

/** Database drivers return 64-bit and decimal columns as strings or bigints. */
function parseEntryTtl(given: unknown): number | undefined {
  if (given === undefined || given === null) return undefined;
  const ttlMs = ['number', 'string', 'bigint'].includes(typeof given) ? Math.ceil(Number(given)) : NaN;
  checkTtl(ttlMs);
  return ttlMs;
}

/** The fields that scan items, read results and changes have besides their key and value. */
const RESULT_FIELD_NAMES = new Set(['found', 'version', 'expiresAtMs', 'receipt']);

function checkFieldNames(entry: PutRow): void {
  for (const name in entry) {
    if (Object.hasOwn(PUT_ENTRY_FIELD_NAMES, name) || (Reflect.get(entry, name) ?? null) === null) continue;
    const advice = RESULT_FIELD_NAMES.has(name)
      ? 'To write back what was read, pass { key, value, expect: version, keepExpiry: true }. To copy it, pass ' +
        '{ key, value, ttlMs: expiresAtMs && expiresAtMs - Date.now() }'
      : 'An entry takes key, value, ttlMs, opId, expect and keepExpiry';
    refuse(`a putMany entry has no field ${JSON.stringify(name)}. ${advice}`);
  }
}
