/** Parses a user's JSON text, and refuses text that JSON.parse would change or spend too long on. */
import { NESTING_MAX, VALUE_BYTES_MAX } from '../defaults.js';
import { invalidArgument } from '../errors.js';
import type { DecodeBudget } from './decode-budget.js';
import { formatPath, shorten, stepTo } from './value-path.js';

export type Json = null | boolean | number | string | readonly Json[] | { readonly [key: string]: Json };

/**
 * Like JSON.parse, but refuses a repeated field and a number that a float cannot hold. The INVALID_ARGUMENT message is
 * a fragment for the caller to embed.
 */
export function parseJson(text: string): Json {
  checkStructure(text);
  let json: Json;
  try {
    json = JSON.parse(text) as Json;
  } catch (cause) {
    throw invalidArgument(`it is not JSON (${(cause as Error).message})`, cause);
  }
  checkContent(text);
  return json;
}

/** Maximum depth of JSON text. A tag such as "$map" takes up to three levels for one level of the value. */
export const JSON_NESTING_MAX = 4 * NESTING_MAX;
/** Maximum number of arrays, objects and commas. A stored byte takes at most three of them. */
export const JSON_PARTS_MAX = 4 * VALUE_BYTES_MAX;

/** Refuses text that no storable value has, before JSON.parse spends seconds and gigabytes on it. */
export function checkStructure(text: string): void {
  if (text.length <= JSON_NESTING_MAX) return;
  let [depth, parts] = [0, 0];
  for (let at = 0; at < text.length; at += 1) {
    const character = text[at];
    if (character === '"') at = endOfString(text, at);
    else if (character === ']' || character === '}') depth -= 1;
    else if (character === '[' || character === '{' || character === ',') {
      if (character !== ',') depth += 1;
      parts += 1;
      if (depth > JSON_NESTING_MAX) throw invalidArgument(`a value may be nested at most ${NESTING_MAX} deep`);
      if (parts > JSON_PARTS_MAX)
        throw invalidArgument(`it has too many elements for a value of ${VALUE_BYTES_MAX} bytes`);
    }
  }
}

/** A field name of digits, any of which may be escaped. */
const INDEX_NAME = /"[\d\\u]{1,60}"\s*:/y;

/** Charges the objects that JSON.parse would create, because it cannot be interrupted. */
export function chargeParsing(text: string, budget: DecodeBudget): void {
  let hasIndex = false;
  for (let at = 0; at < text.length; at += 1) {
    const character = text[at];
    if (character === '[' || character === '{') budget.allocate('parsed');
    if (character === '{' || character === '}') hasIndex = false;
    if (character !== '"') continue;
    INDEX_NAME.lastIndex = at;
    if (!hasIndex && INDEX_NAME.test(text)) {
      hasIndex = true;
      budget.allocate('indexed');
    }
    at = endOfString(text, at);
  }
}

/** Returns the index of the quote that closes the string at `start`, or the length of the text. */
export function endOfString(text: string, start: number): number {
  for (let at = text.indexOf('"', start + 1); at >= 0; at = text.indexOf('"', at + 1)) {
    let backslashes = 0;
    while (text[at - 1 - backslashes] === '\\') backslashes += 1;
    if (backslashes % 2 === 0) return at;
  }
  return text.length;
}

/** An array or object that is being read. */
interface Level {
  /** The index or field name of the current item. */
  key: number | string;
  names?: Set<string>;
}

const NUMBER = /-?\d[\d.eE+-]*/y;

/** Refuses valid JSON text of which JSON.parse keeps only a part. */
function checkContent(text: string): void {
  const levels: Level[] = [];
  let [stringStart, stringEnd] = [0, 0];
  for (let at = 0; at < text.length; at += 1) {
    const character = text[at]!;
    if (character === '"') {
      stringStart = at;
      stringEnd = at = endOfString(text, at);
    } else if (character === ':') enterField(levels, stringAt(text, stringStart, stringEnd));
    else if (character === ',') {
      const level = levels.at(-1)!;
      if (typeof level.key === 'number') level.key += 1;
    } else if (character === '{' || character === '[') levels.push({ key: 0 });
    else if (character === '}' || character === ']') levels.pop();
    else if (character === '-' || (character >= '0' && character <= '9')) {
      NUMBER.lastIndex = at;
      NUMBER.test(text);
      checkNumber(levels, text.slice(at, NUMBER.lastIndex));
      at = NUMBER.lastIndex - 1;
    }
  }
}

/** Returns the string between the quotes at `start` and `end`. */
export function stringAt(text: string, start: number, end: number): string {
  const raw = text.slice(start + 1, end);
  return raw.includes('\\') ? (parseJson(`"${raw}"`) as string) : raw;
}

function enterField(levels: readonly Level[], name: string): void {
  const level = levels.at(-1)!;
  if ((level.names ??= new Set()).has(name))
    refuse(levels.slice(0, -1), `it repeats the field ${JSON.stringify(shorten(name))}: keep one, or rename the other`);
  level.names.add(name);
  level.key = name;
}

function refuse(levels: readonly Level[], problem: string): never {
  throw invalidArgument(`${formatPath(levels.map(({ key }) => stepTo(key)))}: ${problem}`);
}

/** A 64-bit float holds every number with this many digits, within its range. */
export const EXACT_DIGITS = 15;
/** This many digits identify every 64-bit float. */
const FLOAT_DIGITS = 17;
/** The limit of `toPrecision`. */
const PRECISION_MAX = 100;

function checkNumber(levels: readonly Level[], token: string): void {
  if (token.length <= EXACT_DIGITS && !/e/i.test(token)) return;
  const number = Number(token);
  if (String(number) === token) return;
  const isInteger = /^-?\d+$/.test(token);
  if (!isInteger && isPrintedFloat(token, number)) return;
  const advice = isInteger ? `{"$bigint": "${shorten(token)}"}, or as text` : 'as text';
  refuse(levels, `the number ${shorten(token)} would come back as ${number}: send it as ${advice}`);
}

/**
 * Whether a decimal is `number` printed to some precision, as 0.10000000000000001 is 0.1. More than 17 digits count
 * only with an exponent, as NumPy writes floats. Without one, they come from a decimal type.
 */
function isPrintedFloat(token: string, number: number): boolean {
  const digits = significantDigits(token);
  if (digits === significantDigits(String(number))) return true;
  if (!Number.isFinite(number) || digits.length > (/e/i.test(token) ? PRECISION_MAX : FLOAT_DIGITS)) return false;
  if (digits === significantDigits(number.toPrecision(digits.length))) return true;
  // toPrecision rounds a tie up, and C rounds it to the even digit.
  return `${digits}5` === significantDigits(number.toPrecision(PRECISION_MAX));
}

function significantDigits(number: string): string {
  return /[1-9](\d*[1-9])?/.exec(number.replace(/e.*|\./gi, ''))?.[0] ?? '';
}
