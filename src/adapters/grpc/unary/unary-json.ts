/**
 * Converts the JSON encoding of the unary API to and from the stored encoding, which every SDK version reads. A request
 * with several values passes one budget for all of them.
 */
import { isUtf8 } from 'node:buffer';
import { DecodeBudget } from '../../../core/values/decode-budget.js';
import { invalidArgument, messageOf, withoutFinalPeriod } from '../../../core/errors.js';
import { JsonSizeBudget, toJson, valueFromJsonText } from '../../../core/values/json-value.js';
import type { EncodedValue } from '../../../ports/value-codec.js';
import { CodecError } from '../../wire/codec-error.js';
import { ServerValueCodec } from '../../wire/server-value-codec.js';

/** Keeps a reply below the 4 MiB that gRPC clients accept by default. */
export const JSON_BYTES_MAX = 4_000_000;
/**
 * Conversion of a value to JSON is aborted once its estimated size exceeds this many bytes. The exact size is checked
 * afterwards.
 */
const ESTIMATED_JSON_BYTES_MAX = 8 * 1024 * 1024;

const codec = new ServerValueCodec();

/** Throws a CodecError if the document is malformed or would not be read back unchanged. */
export function storedFromJson(json: Uint8Array, budget = new DecodeBudget(process)): EncodedValue {
  if (!isUtf8(json)) throw new CodecError('the JSON value cannot be stored: it is not UTF-8');
  try {
    return codec.encode(valueFromJsonText(new TextDecoder().decode(json), budget));
  } catch (cause) {
    throw new CodecError(`the JSON value cannot be stored: ${withoutFinalPeriod(messageOf(cause))}`, { cause });
  }
}

/** Throws INVALID_ARGUMENT if the stored bytes cannot be decoded, or are too large as JSON. */
export function jsonFromStored(stored: Uint8Array, budget = new DecodeBudget(process)): Uint8Array {
  let value: unknown;
  try {
    value = codec.decode(stored, 'msgpack', budget);
  } catch (cause) {
    throw jsonConversionError(`The stored value cannot be decoded as MessagePack (${messageOf(cause)})`);
  }
  const json = Buffer.from(JSON.stringify(toJson(value, new JsonSizeBudget(ESTIMATED_JSON_BYTES_MAX))));
  if (json.length > JSON_BYTES_MAX)
    throw jsonConversionError(`The stored value is ${json.length} bytes as JSON (maximum: ${JSON_BYTES_MAX})`);
  return json;
}

function jsonConversionError(problem: string): Error {
  return invalidArgument(`${problem}. It is unchanged. Read it without accept_encoding.`);
}
