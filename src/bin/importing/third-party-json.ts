/** Converts JSON from other programs, in which a field such as "$set" need not be one of Fulcrum's tags. */
import { NESTING_MAX } from '../../core/defaults.js';
import { messageOf } from '../../core/errors.js';
import type { Json } from '../../core/values/json-text.js';
import { fromJson, typeTagOf } from '../../core/values/json-value.js';
import type { Fields, RecordContext } from './records.js';

/** The readers produce these tags themselves, so converting them needs no warning. */
const READER_TAGS = new Set(['$bigint', '$number', '$date']);

/** Like `fromJson`, but keeps an object that is not a valid tag as it is written. */
export function fromThirdPartyJson(json: Json, context: RecordContext, depth = 1): unknown {
  if (json === null || typeof json !== 'object' || depth > NESTING_MAX) return fromJson(json, depth);
  const convert = (item: Json): unknown => fromThirdPartyJson(item, context, depth + 1);
  if (Array.isArray(json)) return (json as readonly Json[]).map(convert);
  const tag = typeTagOf(json);
  if (tag !== undefined) {
    try {
      const value = mongoDate(json as Fields) ?? fromJson(json, depth);
      if (!READER_TAGS.has(tag))
        context.warn(tag, `has {"${tag}": …}, which is read as a type tag. To keep it, wrap it in {"$object": …}.`);
      return value;
    } catch (error) {
      context.warn(`plain ${tag}`, `has {"${tag}": …}, which is stored as written. As a tag, ${messageOf(error)}.`);
    }
  }
  return Object.fromEntries(Object.entries(json).map(([name, item]) => [name, convert(item)]));
}

/** MongoDB's Extended JSON writes a date as ISO 8601 text, or as {"$numberLong": milliseconds since 1970}. */
function mongoDate({ $date }: Fields): Date | undefined {
  const digits = unwrapTaggedString($date, '$numberLong');
  return digits !== undefined && /^-?\d{1,15}$/.test(digits) ? new Date(Number(digits)) : undefined;
}

/** Returns the text of an object whose only field has one of the names. */
export function unwrapTaggedString(json: Json | undefined, ...names: string[]): string | undefined {
  if (typeof json !== 'object' || json === null) return undefined;
  const [first, second] = Object.entries(json);
  if (first === undefined || second !== undefined) return undefined;
  return names.includes(first[0]) && typeof first[1] === 'string' ? first[1] : undefined;
}
