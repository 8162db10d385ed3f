/**
 * Values as bodies and back. Bytes are what they are (application/octet-stream); every other value is JSON, with marks
 * for what JSON has no word for (json-value.ts). What the SDK stored can be read here, and the other way round.
 */
import type { Receipt } from '../../core/receipt.js';
import { invalidArgument } from '../../core/errors.js';
import { JSON_TYPE } from '../http-server.js';
import { parseJson, fromJson, toJson } from '../../core/json-value.js';

interface Representation {
  readonly type: string;
  readonly body: string | Uint8Array;
}

export function representationOf(value: unknown): Representation {
  if (value instanceof Uint8Array) return { type: 'application/octet-stream', body: value };
  return { type: JSON_TYPE, body: `${JSON.stringify(toJson(value))}\n` };
}

/** JSON and text by their names, anything else as bytes. Throws INVALID_ARGUMENT. */
export function valueOf(body: Buffer, contentType: string | undefined): unknown {
  const type = contentType?.split(';', 1)[0]?.trim().toLowerCase() ?? '';
  if (type === 'application/json' || type.endsWith('+json')) return fromBody(textOf(body));
  return type.startsWith('text/') ? textOf(body) : body;
}

function fromBody(text: string): unknown {
  try {
    return fromJson(parseJson(text));
  } catch (cause) {
    return refuse(`The body cannot be taken as JSON: ${(cause as Error).message}.`, cause);
  }
}

function textOf(body: Buffer): string {
  try {
    return new TextDecoder('utf-8', { fatal: true, ignoreBOM: true }).decode(body);
  } catch (cause) {
    return refuse('The body is called text and is not UTF-8. Send it as application/octet-stream.', cause);
  }
}

function refuse(message: string, cause: unknown): never {
  throw invalidArgument(`${message} Nothing was stored.`, cause);
}

/** What the answer vouches for, by itself and as the whole receipt in JSON of ASCII characters. */
export function receiptHeaders(receipt: Receipt): Record<string, string> {
  return { 'fulcrum-guarantee': receipt.guarantee, 'fulcrum-receipt': ascii(JSON.stringify(receipt)) };
}

function ascii(text: string): string {
  return text.replace(/[^ -~]/g, (unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, '0')}`);
}
