/**
 * Converts between stored values and HTTP bodies. Bytes use application/octet-stream. Other values use JSON, with tags
 * for types that JSON lacks (json-value.ts), so the SDK and the gateway can read each other's values.
 */
import type { IncomingHttpHeaders } from 'node:http';
import type { Receipt } from '../../core/receipt.js';
import { DecodeBudget } from '../../core/values/decode-budget.js';
import { invalidArgument } from '../../core/errors.js';
import { mediaTypeOf, textOf } from '../body-decoding.js';
import { JSON_TYPE } from '../http-server.js';
import { toJson, valueFromJsonText } from '../../core/values/json-value.js';

export interface Representation {
  readonly type: string;
  readonly body: string | Uint8Array;
}

export function representationOf(value: unknown): Representation {
  if (value instanceof Uint8Array) return { type: 'application/octet-stream', body: value };
  return { type: JSON_TYPE, body: `${JSON.stringify(toJson(value))}\n` };
}

/** Decodes a body as JSON, text or bytes, depending on its content type. Throws INVALID_ARGUMENT or a `RefusedBodyError`. */
export function decodeBody(body: Buffer, headers: IncomingHttpHeaders): unknown {
  const media = mediaTypeOf(headers);
  if (media.essence === 'application/json' || media.subtype.endsWith('+json'))
    return parseJsonBody(textOf(body, media));
  return media.type === 'text' ? textOf(body, media) : body;
}

function parseJsonBody(text: string): unknown {
  try {
    return valueFromJsonText(text, new DecodeBudget(process));
  } catch (cause) {
    throw invalidArgument(`Invalid JSON body: ${(cause as Error).message}. Nothing was stored.`, cause);
  }
}

/**
 * Returns the response headers that report a request's consistency guarantee and its receipt (replication details, as
 * ASCII-only JSON).
 */
export function receiptHeaders(receipt: Receipt): Record<string, string> {
  return { 'fulcrum-guarantee': receipt.guarantee, 'fulcrum-receipt': escapeNonAscii(JSON.stringify(receipt)) };
}

function escapeNonAscii(text: string): string {
  return text.replace(/[^ -~]/g, (unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, '0')}`);
}
