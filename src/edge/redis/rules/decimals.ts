/**
 * The arithmetic of INCRBYFLOAT. Sums are exact and then rounded to the 17 decimal places that Redis prints. The
 * accepted range is that of the `long double` that Redis uses.
 */
import { ErrorReply } from '../resp/reply.js';

const NOT_A_NUMBER = new ErrorReply('ERR value is not a valid float');
const NOT_FINITE = new ErrorReply('ERR increment would produce NaN or Infinity');

const DECIMAL = /^([+-]?)(?=\.?\d)(\d*)(?:\.(\d*))?(?:e([+-]?\d+))?$/i;
const INFINITY = /^[+-]?inf(inity)?$/i;
const TEXT_LENGTH_MAX = 5_119;
const DECIMAL_PLACES = 17;
/** Bounds on the number of digits before the decimal point, which is negative for leading zeros after it. */
const MAGNITUDE_MAX = 4_932;
const MAGNITUDE_MIN = -4_950;

/** The number `digits` × 10^`exponent`. */
interface Decimal {
  readonly digits: bigint;
  readonly exponent: number;
}

/** Adds two numbers and formats the sum without an exponent or trailing zeros. Throws the Redis error for bad input. */
export function decimalSum(first: string, second: string): string {
  const [a, b] = [parseDecimal(first), parseDecimal(second)];
  if (a === 'infinite' || b === 'infinite') throw NOT_FINITE;
  const exponent = Math.min(a.exponent, b.exponent, -DECIMAL_PLACES);
  const sum = a.digits * powerOfTen(a.exponent - exponent) + b.digits * powerOfTen(b.exponent - exponent);
  const unit = powerOfTen(-DECIMAL_PLACES - exponent);
  const rounded = ((sum < 0n ? -sum : sum) + unit / 2n) / unit;
  const text = rounded.toString().padStart(DECIMAL_PLACES + 1, '0');
  if (text.length - DECIMAL_PLACES > MAGNITUDE_MAX) throw NOT_FINITE;
  const fraction = text.slice(-DECIMAL_PLACES).replace(/0+$/, '');
  return `${sum < 0n && rounded > 0n ? '-' : ''}${text.slice(0, -DECIMAL_PLACES)}${fraction === '' ? '' : '.'}${fraction}`;
}

function parseDecimal(text: string): Decimal | 'infinite' {
  if (INFINITY.test(text)) return 'infinite';
  const match = text.length > TEXT_LENGTH_MAX ? null : DECIMAL.exec(text);
  if (match === null) throw NOT_A_NUMBER;
  const [, sign = '', integerPart = '', fraction = '', power = '0'] = match;
  const significant = (integerPart + fraction).replace(/^0+/, '');
  if (significant === '') return { digits: 0n, exponent: 0 };
  const exponent = Number(power) - fraction.length;
  const magnitude = significant.length + exponent;
  if (magnitude > MAGNITUDE_MAX || magnitude < MAGNITUDE_MIN) throw NOT_A_NUMBER;
  return { digits: BigInt(sign + significant), exponent };
}

function powerOfTen(exponent: number): bigint {
  return 10n ** BigInt(exponent);
}
