/** HTTP requests and responses as plain data, so that handlers do not depend on sockets. */
import type { IncomingHttpHeaders } from 'node:http';

export interface GatewayRequest {
  /** HEAD is reported as GET. The server omits the response body. */
  readonly method: string;
  /** The path as it was sent, percent-encoded, without the query. */
  readonly path: string;
  readonly query: URLSearchParams;
  readonly headers: IncomingHttpHeaders;
  /**
   * Reads and decompresses the body; call it only once. Rejects with {@link BodyTooLargeError} beyond the size limit.
   * The body counts against the upload share of `user`.
   */
  body(user?: string): Promise<Buffer>;
  /** Aborted when the client disconnects. */
  readonly signal: AbortSignal;
}

export interface GatewayResponse {
  readonly status: number;
  readonly headers: Readonly<Record<string, string>>;
  readonly body: string | Uint8Array;
  /** Chunks to stream after `body`, until they end or the client disconnects. */
  readonly pieces?: AsyncIterable<string> | undefined;
}

/** The request body exceeded `limit` bytes. */
export class BodyTooLargeError extends Error {
  constructor(
    readonly limit: number,
    isDecompressed = false,
  ) {
    super(
      `The ${isDecompressed ? 'decompressed ' : ''}request body exceeds the limit of ${limit} bytes. Nothing was done. Split it over several keys.`,
    );
  }
}

/** The request body has a coding that the gateway cannot decode. */
export class UnsupportedEncodingError extends Error {
  constructor(
    readonly header: 'Content-Encoding' | 'Transfer-Encoding',
    coding: string,
  ) {
    super(
      `${header}: ${coding} is not supported. Nothing was done. Send the body uncompressed, or with Content-Encoding: gzip.`,
    );
  }
}
