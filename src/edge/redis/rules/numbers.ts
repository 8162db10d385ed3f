/** Parses 64-bit integers in Redis syntax. */
import { ErrorReply } from '../resp/reply.js';

export const NOT_AN_INTEGER = new ErrorReply('ERR value is not an integer or out of range');

const INTEGER = /^(0|-?[1-9]\d{0,18})$/;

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

/** Parses a signed 64-bit integer. Throws the Redis error if the text is invalid or out of range. */
export function parseInteger(text: string): bigint {
  const number = parseInt64(text);
  if (number === undefined) throw NOT_AN_INTEGER;
  return number;
}
