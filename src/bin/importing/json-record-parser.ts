/** Parses one JSON record. Unlike `parseJson`, it preserves large integers, and accepts NaN and Infinity. */
import {
  checkStructure,
  endOfString,
  EXACT_DIGITS,
  parseJson,
  stringAt,
  type Json,
} from '../../core/values/json-text.js';
import { quoted, type RecordContext } from './records.js';

/** Python's json module writes NaN and the infinities as bare words. */
const NUMBER = /-?\d[\d.eE+-]*|NaN|-?Infinity/y;
/** Longer integers are left for `parseJson` to refuse. */
const INTEGER = /^-?[1-9]\d{0,999}$/;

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
  let [tagged, copied, name, stringStart, stringEnd, depth] = ['', 0, '', -1, 0, 0];
  for (let at = 0; at < text.length; at += 1) {
    const character = text[at]!;
    if (character === '"') {
      stringStart = at;
      stringEnd = at = endOfString(text, at);
    } else if (character === '{') depth += 1;
    else if (character === '}') depth -= 1;
    else if (character === ':') {
      // A colon without a name of its own is a syntax error, which parseJson reports.
      if (stringStart < 0) return text;
      name = stringAt(text, stringStart, stringEnd);
      stringStart = -1;
    } else if ('0123456789-NI'.includes(character)) {
      NUMBER.lastIndex = at;
      const token = NUMBER.exec(text)?.[0];
      if (token === undefined) return text;
      const isIdentifier = !isForeign && depth === 1 && (name === 'key' || name === 'lease');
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

/** Returns the tag that a number needs to keep its value, if there is one. */
function tagOf(token: string, isForeign: boolean, warnings?: Map<string, string>): string | undefined {
  if (/[NI]/.test(token)) return '$number';
  if (token.length <= EXACT_DIGITS || !INTEGER.test(token)) return undefined;
  const number = Number(token);
  // `export` writes floats below 1e21 as integers, and they must stay floats.
  if (Number.isSafeInteger(number) || (!isForeign && String(number) === token)) return undefined;
  warnings?.set('bigint', `has the integer ${quoted(token)}. Integers beyond 53 bits are stored as bigints.`);
  return '$bigint';
}
