/** Decodes a request body by its headers: the content coding to bytes, and the charset to text. */
import { isAscii } from 'node:buffer';
import type { IncomingHttpHeaders } from 'node:http';
import type { Readable } from 'node:stream';
import { MIMEType } from 'node:util';
import { createGunzip, createInflate } from 'node:zlib';
// Node's own TextDecoder returns wrong characters for valid EUC-KR and Big5, even with the option `fatal`.
import { normalizeEncoding, TextDecoder } from '@exodus/bytes/encoding.js';
import { FulcrumError, invalidArgument } from '../core/errors.js';
import type { RequestBody } from './request-body.js';

const DECODERS = new Map([
  ['gzip', createGunzip],
  ['x-gzip', createGunzip],
  ['deflate', createInflate],
]);
/** The labels of ASCII, which a TextDecoder reads as windows-1252 and so accepts any byte. */
const ASCII_LABELS = new Set(['ascii', 'us-ascii', 'ansi_x3.4-1968']);

/** The body is too large, or has a format that the server cannot decode. */
export class RefusedBodyError extends Error {
  constructor(
    readonly status: 413 | 415 | 501,
    message: string,
    readonly headers: Readonly<Record<string, string>> = {},
  ) {
    super(message);
  }
}

/**
 * Buffers and decompresses a body of at most `bytesMax`, before and after decompression. Rejects with
 * {@link RefusedBodyError}, with INVALID_ARGUMENT for damaged data, or with OVERLOADED if the upload budget refuses it.
 */
export async function readBody(
  body: RequestBody,
  request: Readable,
  headers: IncomingHttpHeaders,
  bytesMax: number,
): Promise<Buffer> {
  const transfer = headers['transfer-encoding']?.toLowerCase() ?? 'chunked';
  if (transfer !== 'chunked') throw new RefusedBodyError(501, unsupportedCoding(`Transfer-Encoding: ${transfer}`));
  const coding = headers['content-encoding']?.toLowerCase() ?? '';
  const createDecoder = DECODERS.get(coding);
  if (createDecoder === undefined && coding !== '' && coding !== 'identity') {
    const message = unsupportedCoding(`Content-Encoding: ${coding}`);
    throw new RefusedBodyError(415, message, { 'accept-encoding': 'gzip, deflate' });
  }
  const sent = await body.read(request, bytesMax, Number(headers['content-length']));
  if (sent === undefined) throw bodyTooLarge(bytesMax);
  if (createDecoder === undefined) return sent;
  const decoder = createDecoder().end(sent);
  try {
    const decoded = await body.read(decoder, bytesMax);
    if (decoded === undefined) throw bodyTooLarge(bytesMax, 'decompressed request body');
    if (decoder.bytesWritten < sent.length) throw new Error('other data follows its end');
    return decoded;
  } catch (cause) {
    if (cause instanceof RefusedBodyError || cause instanceof FulcrumError) throw cause;
    const problem = `The body is not valid ${coding} data: ${(cause as Error).message}.`;
    throw invalidArgument(`${problem} Nothing was stored. Check the Content-Encoding header.`, cause);
  } finally {
    decoder.destroy();
  }
}

export function bodyTooLarge(bytesMax: number, subject = 'request body'): RefusedBodyError {
  return new RefusedBodyError(413, `The ${subject} exceeds the limit of ${bytesMax} bytes. Nothing was done.`);
}

function unsupportedCoding(header: string): string {
  return `${header} is not supported. Nothing was done. Send the body uncompressed, or with Content-Encoding: gzip.`;
}

/** Parses Content-Type. Throws {@link RefusedBodyError} if it is malformed. */
export function mediaTypeOf({ 'content-type': header }: IncomingHttpHeaders): MIMEType {
  try {
    return new MIMEType(header || 'application/octet-stream');
  } catch {
    const remedy = 'Send one such as application/json or text/plain; charset=utf-8.';
    throw new RefusedBodyError(415, `Content-Type: ${header} is not a media type. Nothing was done. ${remedy}`);
  }
}

/**
 * Decodes a body by its charset, which is UTF-8 by default. Throws {@link RefusedBodyError} for an unsupported charset,
 * and INVALID_ARGUMENT for bytes that are invalid in it.
 */
export function textOf(body: Buffer, { params }: MIMEType): string {
  const charset = params.get('charset')?.trim().toLowerCase() ?? 'utf-8';
  const encoding = normalizeEncoding(charset);
  // Senders disagree on the byte order of a plain `utf-16`, and most text is valid in both.
  const lacksByteOrder = encoding === 'utf-16le' && charset !== encoding;
  if (encoding === null || encoding === 'replacement' || lacksByteOrder) {
    const remedy = lacksByteOrder ? 'Name the byte order: utf-16le or utf-16be.' : 'Send the body as UTF-8.';
    throw new RefusedBodyError(415, `The charset "${charset}" is not supported. Nothing was done. ${remedy}`);
  }
  try {
    if (ASCII_LABELS.has(charset) && !isAscii(body)) throw new RangeError('A byte is above 127.');
    return new TextDecoder(encoding, { fatal: true, ignoreBOM: true }).decode(body);
  } catch (cause) {
    const remedy = 'Name its charset in Content-Type.';
    throw invalidArgument(`The body is not valid ${charset} text. Nothing was stored. ${remedy}`, cause);
  }
}
