/**
 * Converts between stored values and HTTP bodies. Bytes use application/octet-stream. Other values use JSON, with tags
 * for types that JSON lacks (json-value.ts), so the SDK and the gateway can read each other's values.
 */
import type { Receipt } from '../../core/receipt.js';
import { DecodeBudget } from '../../core/values/decode-budget.js';
import { invalidArgument } from '../../core/errors.js';
import { JSON_TYPE } from '../http-server.js';
import { toJson, valueFromJsonText } from '../../core/values/json-value.js';

interface Representation {
  readonly type: string;
  readonly body: string | Uint8Array;
}

export function representationOf(value: unknown): Representation {
  if (value instanceof Uint8Array) return { type: 'application/octet-stream', body: value };
  return { type: JSON_TYPE, body: `${JSON.stringify(toJson(value))}\n` };
}

/** Decodes a body as JSON, text or bytes, depending on its content type. Throws INVALID_ARGUMENT. */
export function decodeBody(body: Buffer, contentType: string | undefined): unknown {
  const type = contentType?.split(';', 1)[0]?.trim().toLowerCase() ?? '';
  if (type === 'application/json' || type.endsWith('+json')) return parseJsonBody(textOf(body));
  return type.startsWith('text/') ? textOf(body) : body;
}

function parseJsonBody(text: string): unknown {
  try {
    return valueFromJsonText(text, new DecodeBudget(process));
  } catch (cause) {
    return refuse(`Invalid JSON body: ${(cause as Error).message}.`, cause);
  }
}

function textOf(body: Buffer): string {
  try {
    return new TextDecoder('utf-8', { fatal: true, ignoreBOM: true }).decode(body);
  } catch (cause) {
    return refuse('The body has a text content type but is not UTF-8. Send it as application/octet-stream.', cause);
  }
}

function refuse(message: string, cause: unknown): never {
  throw invalidArgument(`${message} Nothing was stored.`, cause);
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
