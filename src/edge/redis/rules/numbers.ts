/** Parses and formats 64-bit integers and floating-point numbers in Redis syntax. */
import { ErrorReply } from '../resp/reply.js';

export const NOT_AN_INTEGER = new ErrorReply('ERR value is not an integer or out of range');
export const NOT_A_NUMBER = new ErrorReply('ERR value is not a valid float');

const INTEGER = /^(0|-?[1-9]\d{0,18})$/;
const DECIMAL = /^[+-]?(\d+\.?\d*|\.\d+)(e[+-]?\d+)?$/i;
/** Number of significant decimal digits that a double always preserves. */
const PRECISION = 15;

/** Parses a signed 64-bit integer. Returns undefined if the text is invalid or out of range. */
export function parseInt64(text: string): bigint | undefined {
  if (!INTEGER.test(text)) return undefined;
  const number = BigInt(text);
  return isInt64(number) ? number : undefined;
}

export function isInt64(number: bigint): boolean {
  return BigInt.asIntN(64, number) === number;
}

/** Parses a length, time or offset. Throws the Redis error unless it is a safe integer. */
export function parseSafeInteger(text: string): number {
  const number = Number(parseInt64(text) ?? NaN);
  if (Number.isSafeInteger(number)) return number;
  throw NOT_AN_INTEGER;
}

export function parseDecimal(text: string): number | undefined {
  if (/^[+-]?inf(inity)?$/i.test(text)) return text.startsWith('-') ? -Infinity : Infinity;
  return DECIMAL.test(text) ? Number(text) : undefined;
}

/** Formats a number without an exponent or trailing zeros. */
export function decimalText(number: number): string {
  const shortest = String(number);
  if (!shortest.includes('e')) return shortest;
  if (Number.isInteger(number)) return BigInt(number).toString();
  const [mantissa = '', exponent] = shortest.replace(/^-/, '').split('e-');
  const zeros = '0'.repeat(Number(exponent) - 1);
  return `${number < 0 ? '-' : ''}0.${zeros}${mantissa.replace('.', '')}`;
}

/** Adds two numbers and removes the binary rounding error, so that 0.1 + 0.2 is 0.3. */
export function decimalSum(a: number, b: number): number {
  const sum = a + b;
  const rounded = Number(sum.toPrecision(PRECISION));
  return Math.abs(rounded - sum) <= Number.EPSILON * Math.max(Math.abs(a), Math.abs(b), Math.abs(sum)) ? rounded : sum;
}
