/** Draws the writes of the transaction workload, and translates them for the model. */
import { isAddition, makeIncrement } from '../../../src/core/register/counter.js';
import { KEEP_EXPIRY } from '../../../src/core/register/operation.js';
import type { ItemWrite, TransactionItem, ValueWrite } from '../../../src/core/register/transaction.js';
import type { Prng } from '../plan/prng.js';
import { modelledValue, type Update } from './modelled-values.js';
import type { Step } from './serial-order.js';

/** Positive amounts from this range keep the values of a counter unique. */
const AMOUNT_MAX = 2 ** 40;
/** No value expires during a run. */
const TTL_MS = 365 * 24 * 3_600_000;

/** Gives a put an expiry or makes it keep one, or replaces it with an increment. Counters hold only integers. */
export function varied(
  random: Prng,
  put: ValueWrite,
  { isCounter, mayKeepExpiry }: { readonly isCounter: boolean; readonly mayKeepExpiry: boolean },
): ItemWrite {
  const ttlMs = random.pick([0, TTL_MS]);
  if (random.chance(isCounter ? 0.75 : 0.03))
    return makeIncrement(amount(random), { max: random.chance(0.3) ? 3 * amount(random) : Infinity }, ttlMs);
  const value = isCounter ? Buffer.from(String(amount(random))) : put.value;
  return { ...put, value, ttlMs: mayKeepExpiry && random.chance(0.4) ? KEEP_EXPIRY : ttlMs };
}

/**
 * Draws one of three transactions: delete `gate` and reset the counter, create `gate` and put the counter beyond its
 * bound, or increment the counter if `gate` is absent. A refusal that mixes the two states has no serial order.
 * That is likeliest if `gate` is the higher key, because its validation then waits for a pending write (rule T14).
 */
export function gatedItems(random: Prng, counter: string, gate: string): TransactionItem[] {
  const max = 100 * AMOUNT_MAX;
  const put = (integer: number | null): ValueWrite => ({
    value: integer === null ? null : Buffer.from(String(integer)),
    encoding: 'bytes',
    ttlMs: 0,
  });
  if (random.chance(0.5))
    return [
      { key: gate, expect: 'absent', write: random.chance(0.3) ? put(null) : null },
      { key: counter, expect: null, write: makeIncrement(amount(random), { max }) },
    ];
  const isOpen = random.chance(0.5);
  return [
    { key: gate, expect: null, write: put(isOpen ? null : amount(random)) },
    { key: counter, expect: null, write: put((isOpen ? 0 : max) + amount(random)) },
  ];
}

/** Draws a put or delete without a condition, as a write at ONE must be. */
export function plainWrite(random: Prng, name: string, isCounter: boolean): ValueWrite {
  const value = random.chance(0.2) ? null : Buffer.from(isCounter ? String(amount(random)) : name);
  return { value, encoding: 'bytes', ttlMs: 0 };
}

function amount(random: Prng): number {
  return 1 + Math.floor(random.unit() * AMOUNT_MAX);
}

export function effectsOf(items: readonly TransactionItem[]): Pick<Step, 'writes' | 'updates'> {
  const writes: Record<string, string | null> = {};
  const updates: Record<string, Update> = {};
  for (const { key, write } of items) {
    if (write === null) continue;
    const hasTtl = write.ttlMs > 0;
    if (isAddition(write)) updates[key] = { kind: 'increment', by: write.by, max: write.max, hasTtl };
    else if (write.value === null) writes[key] = null;
    else if (write.ttlMs === KEEP_EXPIRY) updates[key] = { kind: 'keepExpiry', content: textOf(write.value) };
    else writes[key] = modelledValue(textOf(write.value), hasTtl);
  }
  return { writes, updates };
}

function textOf(value: Uint8Array): string {
  return Buffer.from(value).toString();
}
