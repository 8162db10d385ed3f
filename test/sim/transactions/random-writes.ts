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
  const amount = (): number => 1 + Math.floor(random.unit() * AMOUNT_MAX);
  const ttlMs = random.pick([0, TTL_MS]);
  if (random.chance(isCounter ? 0.75 : 0.03))
    return makeIncrement(amount(), { max: random.chance(0.3) ? 3 * amount() : Infinity }, ttlMs);
  const value = isCounter ? Buffer.from(String(amount())) : put.value;
  return { ...put, value, ttlMs: mayKeepExpiry && random.chance(0.4) ? KEEP_EXPIRY : ttlMs };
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
