/** Buffers and decompresses request bodies, with a size limit. */
import type { IncomingHttpHeaders } from 'node:http';
import type { Readable } from 'node:stream';
import { createGunzip, createInflate } from 'node:zlib';
import { VALUE_BYTES_MAX } from '../../core/defaults.js';
import { FulcrumError, invalidArgument } from '../../core/errors.js';
import type { RequestBody } from '../request-body.js';
import { BodyTooLargeError, UnsupportedEncodingError } from './http-messages.js';

/**
 * Maximum size of a request body: twice the maximum value size, because a value's JSON can be larger than its stored
 * form.
 */
const BODY_BYTES_MAX = 2 * VALUE_BYTES_MAX;
const DECODERS = new Map([
  ['gzip', createGunzip],
  ['x-gzip', createGunzip],
  ['deflate', createInflate],
]);

/**
 * Rejects with {@link BodyTooLargeError} if the body is too large before or after decompression, or with OVERLOADED if
 * the upload budget refuses it.
 */
export async function readBody(body: RequestBody, request: Readable, headers: IncomingHttpHeaders): Promise<Buffer> {
  const transfer = headers['transfer-encoding']?.toLowerCase() ?? 'chunked';
  if (transfer !== 'chunked') throw new UnsupportedEncodingError('Transfer-Encoding', transfer);
  const coding = headers['content-encoding']?.toLowerCase() ?? '';
  const createDecoder = DECODERS.get(coding);
  if (createDecoder === undefined && coding !== '' && coding !== 'identity')
    throw new UnsupportedEncodingError('Content-Encoding', coding);
  const sent = await body.read(request, BODY_BYTES_MAX, Number(headers['content-length']));
  if (sent === undefined) throw new BodyTooLargeError(BODY_BYTES_MAX);
  if (createDecoder === undefined) return sent;
  const decoder = createDecoder().end(sent);
  try {
    const decoded = await body.read(decoder, BODY_BYTES_MAX);
    if (decoded === undefined) throw new BodyTooLargeError(BODY_BYTES_MAX, true);
    if (decoder.bytesWritten < sent.length) throw new Error('other data follows its end');
    return decoded;
  } catch (cause) {
    if (cause instanceof BodyTooLargeError || cause instanceof FulcrumError) throw cause;
    const problem = `The body is not valid ${coding} data: ${(cause as Error).message}.`;
    throw invalidArgument(`${problem} Nothing was stored. Check the Content-Encoding header.`, cause);
  } finally {
    decoder.destroy();
  }
}
