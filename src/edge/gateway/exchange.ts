/** HTTP requests and responses as plain data, so that handlers do not depend on sockets. */
import type { IncomingHttpHeaders } from 'node:http';

export interface GatewayRequest {
  /** HEAD is reported as GET. The server omits the response body. */
  readonly method: string;
  /** The path as it was sent, percent-encoded, without the query. */
  readonly path: string;
  readonly query: URLSearchParams;
  readonly headers: IncomingHttpHeaders;
  /** Reads the body; call it only once. Rejects with {@link TooLarge} if the body exceeds the size limit. */
  body(): Promise<Buffer>;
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
export class TooLarge extends Error {
  constructor(readonly limit: number) {
    super(`The request body exceeds the limit of ${limit} bytes. Nothing was done. Split it over several keys.`);
  }
}
