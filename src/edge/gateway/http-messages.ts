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
   * Reads and decompresses the body; call it only once. Rejects with a `RefusedBodyError` beyond the size limit.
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
