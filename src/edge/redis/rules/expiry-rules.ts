/** Parses and evaluates Redis expiry options. Times are in Unix milliseconds. */
import { TTL_MS_MAX } from '../../../core/limits/key-value-limits.js';
import { ErrorReply } from '../resp/reply.js';
import { isInt64, parseInteger } from './numbers.js';

/** The longest TTL that is stored: the cluster's limit, less a day for clock differences. */
const LONGEST_TTL_MS = TTL_MS_MAX - 24 * 3_600_000;

/** The expiry of a new value. `never` removes any TTL, and `keep` retains the previous value's expiry. */
export type NewExpiry = 'never' | 'keep' | { readonly atMs: number };

export interface ExpiryUnit {
  readonly ms: number;
  /** Whether the amount is a Unix timestamp rather than a duration. */
  readonly isAbsolute: boolean;
}

/** The time unit of each expiry option of the SET and GETEX commands. */
export const EXPIRY_UNITS: ReadonlyMap<string, ExpiryUnit> = new Map([
  ['EX', { ms: 1_000, isAbsolute: false }],
  ['PX', { ms: 1, isAbsolute: false }],
  ['EXAT', { ms: 1_000, isAbsolute: true }],
  ['PXAT', { ms: 1, isAbsolute: true }],
]);

/** Parses the argument of an expiry option. Throws the Redis error unless it is a positive integer. */
export function parseExpiry(text: string, unit: ExpiryUnit, nowMs: number, command: string): { readonly atMs: number } {
  const amount = parseInteger(text);
  if (amount <= 0) throw invalidTime(command);
  return { atMs: toExpiryTimeMs(amount, unit, nowMs, command) };
}

/**
 * Converts a TTL or timestamp argument to an expiry time in Unix milliseconds, capped at the longest TTL. Throws
 * "invalid expire time" if it overflows 64 bits, as Redis does.
 */
export function toExpiryTimeMs(amount: bigint, { ms, isAbsolute }: ExpiryUnit, nowMs: number, command: string): number {
  const amountMs = amount * BigInt(ms);
  const atMs = amountMs + BigInt(isAbsolute ? 0 : nowMs);
  if (!isInt64(amountMs) || !isInt64(atMs)) throw invalidTime(command);
  return Math.min(Number(atMs), nowMs + LONGEST_TTL_MS);
}

/** Conditions accepted by EXPIRE and its variants. */
const EXPIRY_CONDITIONS = ['NX', 'XX', 'GT', 'LT'] as const;
type ExpiryCondition = (typeof EXPIRY_CONDITIONS)[number];

/** Parses EXPIRE conditions. Throws the Redis error for unknown or incompatible options. */
export function parseConditions(names: readonly string[]): ReadonlySet<ExpiryCondition> {
  const given = new Set<ExpiryCondition>();
  for (const name of names) {
    const known = EXPIRY_CONDITIONS.find((one) => one === name);
    if (known === undefined) throw new ErrorReply(`ERR Unsupported option ${name}`);
    given.add(known);
  }
  if (given.has('NX') && given.size > 1)
    throw new ErrorReply('ERR NX and XX, GT or LT options at the same time are not compatible');
  if (given.has('GT') && given.has('LT'))
    throw new ErrorReply('ERR GT and LT options at the same time are not compatible');
  return given;
}

/** Whether the conditions allow changing the expiry from `nowAtMs` to `atMs`. No expiry counts as infinity. */
export function mayExpireAt(
  atMs: number,
  nowAtMs: number | undefined,
  conditions: ReadonlySet<ExpiryCondition>,
): boolean {
  if (conditions.has('NX') && nowAtMs !== undefined) return false;
  if (conditions.has('XX') && nowAtMs === undefined) return false;
  if (conditions.has('GT') && atMs <= (nowAtMs ?? Infinity)) return false;
  return !(conditions.has('LT') && atMs >= (nowAtMs ?? Infinity));
}

function invalidTime(command: string): ErrorReply {
  return new ErrorReply(`ERR invalid expire time in '${command}' command`);
}
