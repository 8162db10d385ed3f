/**
 * Parses one JSON record. Unlike `JSON.parse`, it preserves large integers, accepts NaN and Infinity, and warns about
 * duplicate fields and lost digits.
 */
import { checkStructure, endOfString, parseJson, type Json } from '../../core/values/json-value.js';
import { quoted, type RecordContext } from './records.js';

/** Python's json module writes NaN and the infinities as bare words. */
const NUMBER = /-?\d[\d.eE+-]*|NaN|-?Infinity/y;
/** Longer integers are left for `parseJson` to refuse. */
const INTEGER = /^-?[1-9]\d{0,999}$/;
/** A 64-bit float holds every number with this many digits. */
const EXACT_DIGITS = 15;

/**
 * Parses a record, wrapping special numbers in type tags such as `$bigint`. Throws INVALID_ARGUMENT with a partial
 * sentence, which the caller includes in its own message.
 */
export function parseRecord(text: string, context: RecordContext): Json {
  checkStructure(text);
  // Warnings wait until the text is known to be valid.
  const found = new Map<string, string>();
  const json = parseJson(withTaggedNumbers(text, context.isForeign, found));
  for (const [kind, problem] of found) context.warn(kind, problem);
  return json;
}

function withTaggedNumbers(text: string, isForeign: boolean, warnings: Map<string, string>): string {
  const objects: Set<string>[] = [];
  let [tagged, copied, name, stringStart, stringEnd] = ['', 0, '', 0, 0];
  for (let at = 0; at < text.length; at += 1) {
    const character = text[at]!;
    if (character === '"') {
      stringStart = at + 1;
      stringEnd = at = endOfString(text, at);
    } else if (character === '{') objects.push(new Set());
    else if (character === '}') objects.pop();
    else if (character === ':') {
      // A colon without a name of its own is a syntax error, which parseJson reports.
      if (stringStart === 0) return text;
      name = unescaped(text.slice(stringStart, stringEnd));
      stringStart = 0;
      addField(objects.at(-1), name, warnings);
    } else if ('0123456789-NI'.includes(character)) {
      NUMBER.lastIndex = at;
      const token = NUMBER.exec(text)?.[0];
      if (token === undefined) return text;
      const isIdentifier = !isForeign && objects.length === 1 && (name === 'key' || name === 'lease');
      const tag = isIdentifier ? tagOf(token, true) : tagOf(token, isForeign, warnings);
      if (tag !== undefined) {
        tagged += `${text.slice(copied, at)}{"${tag}":"${token}"}`;
        copied = at + token.length;
      }
      at += token.length - 1;
    }
  }
  return tagged + text.slice(copied);
}

function addField(names: Set<string> | undefined, name: string, warnings: Map<string, string>): void {
  if (names?.has(name) === true)
    warnings.set('repeated field', `repeats the field ${quoted(name)}. Only its last value is imported.`);
  names?.add(name);
}

function unescaped(name: string): string {
  return name.includes('\\') ? (parseJson(`"${name}"`) as string) : name;
}

/** Returns the tag that a number needs to keep its value, if there is one. */
function tagOf(token: string, isForeign: boolean, warnings?: Map<string, string>): string | undefined {
  if (token.length <= EXACT_DIGITS && !/[eENI]/.test(token)) return undefined;
  if (/[NI]/.test(token)) return '$number';
  const number = Number(token);
  if (INTEGER.test(token)) {
    // `export` writes floats below 1e21 as integers, and they must stay floats.
    if (Number.isSafeInteger(number) || (!isForeign && String(number) === token)) return undefined;
    warnings?.set('bigint', `has the integer ${quoted(token)}. Integers beyond 53 bits are stored as bigints.`);
    return '$bigint';
  }
  if (losesDigits(token, number))
    warnings?.set('digits', `loses digits: ${quoted(token)} is stored as ${number}. Import it as text to keep them.`);
  return undefined;
}

/**
 * Whether parsing `token` as a float lost precision. A float that was only printed with extra digits, such as
 * 0.10000000000000001, does not count.
 */
function losesDigits(token: string, number: number): boolean {
  const digits = significantDigits(token);
  if (digits === '' || digits === significantDigits(String(number))) return false;
  return digits.length > 100 || digits !== significantDigits(number.toPrecision(digits.length));
}

function significantDigits(number: string): string {
  return /[1-9](\d*[1-9])?/.exec(number.replace(/e.*|\./gi, ''))?.[0] ?? '';
}
