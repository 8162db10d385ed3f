/** Presents a request of `node:http` to the gateway's handlers. */
import type { IncomingHttpHeaders, IncomingMessage, ServerResponse } from 'node:http';
import { VALUE_BYTES_MAX } from '../../core/defaults.js';
import type { UploadBudget } from '../../core/limits/upload-budget.js';
import { readBody } from '../body-decoding.js';
import { RequestBody } from '../request-body.js';
import type { GatewayRequest } from './http-messages.js';

/** A value's JSON can be larger than its stored form. */
const BODY_BYTES_MAX = 2 * VALUE_BYTES_MAX;
const NO_QUERY = new URLSearchParams();

export class IncomingRequest implements GatewayRequest {
  readonly method: string;
  readonly path: string;
  readonly query: URLSearchParams;
  readonly headers: IncomingHttpHeaders;
  #body: RequestBody | undefined;
  #controller: AbortController | undefined;

  constructor(
    private readonly request: IncomingMessage,
    private readonly response: ServerResponse,
    private readonly uploads: UploadBudget,
  ) {
    const { url = '/', method = 'GET', headers } = request;
    const queryAt = url.indexOf('?');
    this.method = method === 'HEAD' ? 'GET' : method;
    this.path = queryAt < 0 ? url : url.slice(0, queryAt);
    this.query = queryAt < 0 ? NO_QUERY : new URLSearchParams(url.slice(queryAt));
    this.headers = headers;
  }

  /** Created on first use, because a signal is costly and a cache hit needs none. */
  get signal(): AbortSignal {
    if (this.#controller === undefined) {
      this.#controller = new AbortController();
      if (this.response.destroyed) this.abort();
      this.response.once('close', () => {
        // `abort()` captures a stack trace, so call it only if the client has disconnected early.
        if (!this.response.writableFinished) this.abort();
      });
    }
    return this.#controller.signal;
  }

  abort(): void {
    (this.#controller ??= new AbortController()).abort();
  }

  body(user?: string): Promise<Buffer> {
    this.#body = Object.assign(new RequestBody(this.uploads, this.request.socket), { user });
    return readBody(this.#body, this.request, this.headers, BODY_BYTES_MAX);
  }

  releaseBody(): void {
    this.#body?.release();
  }
}
