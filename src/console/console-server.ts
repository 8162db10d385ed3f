/** The console's HTTP server: static files, cluster state, the event stream, and the control and key endpoints. */
import type { IncomingMessage, ServerResponse } from 'node:http';
import type { Tls } from '../ports/tls.js';
import { bodyTooLarge, mediaTypeOf, readBody, RefusedBodyError, textOf } from '../edge/body-decoding.js';
import { buildHostAllowlist } from '../edge/host-allowlist.js';
import { startHttpListener, connectionSecurityOf } from '../edge/http-listener.js';
import { JSON_TYPE, send } from '../edge/http-server.js';
import { RequestBody } from '../edge/request-body.js';
import { VALUE_BYTES_MAX } from '../core/defaults.js';
import type { ErrorCode } from '../core/errors.js';
import type { UploadBudget } from '../core/limits/upload-budget.js';
import { parseJson } from '../core/values/json-text.js';
import { isLoopback } from '../core/access/insecure-bind.js';
import {
  checkControlAccess,
  checkReadAccess,
  hasToken,
  redactKeysAndValues,
  type AccessRules,
  type HttpRefusal,
} from './access.js';
import type { Console } from './console.js';
import { parseControl } from './control-request.js';
import { failureOf } from './event-format.js';
import { EventStreams } from './event-streams.js';
import { answerKeyRequest, type KeyStore } from './keys/key-browser.js';
import { parseKeyRequest } from './keys/key-request.js';
import { readStaticFiles, type StaticFile } from './static-files.js';

/** A console, with its cluster's node ids and data. */
export interface ServedConsole {
  readonly console: Console;
  readonly nodes: readonly string[];
  readonly keys: KeyStore;
}

interface ConsoleServerOptions extends ServedConsole {
  /** The secret required by requests that change the cluster. */
  readonly token: string;
  /** Bind address, loopback by default. Any other address allows remote access. */
  readonly host?: string | undefined;
  /** Further names under which browsers reach the console. */
  readonly allowedHosts?: readonly string[] | undefined;
  /** TCP port to listen on; 0 selects a free port. */
  readonly port: number;
  /** TLS certificates for HTTPS. If omitted, only plain HTTP is served. */
  readonly tls?: Tls | undefined;
  /** Bounds the requests that are still arriving. */
  readonly uploads: UploadBudget;
}

interface ConsoleServer {
  /** The console's URL. The token is in the fragment, which browsers never send in requests. */
  readonly url: string;
  readonly port: number;
  /**
   * Replaces the `Console` instance being served, after nodes join or leave. The caller must close the previous
   * instance.
   */
  show(shown: ServedConsole): void;
  close(): Promise<void>;
}

const LOOPBACK = '127.0.0.1';
const BODY_BYTES_MAX = 16 * 1024;
/** Leaves space for the JSON escapes of a value of the maximum size. */
const KEY_BODY_BYTES_MAX = 8 * VALUE_BYTES_MAX;
const HTTP_STATUS_BY_ERROR_CODE: Partial<Record<ErrorCode, number>> = {
  INVALID_ARGUMENT: 400,
  UNAUTHENTICATED: 403,
  PERMISSION_DENIED: 403,
  CONDITION_FAILED: 409,
};
const REQUEST_TIMEOUT_MS = 10_000;

/** Starts the console server. Rejects with the socket error, such as EADDRINUSE, if it cannot listen. */
export async function startConsoleServer(options: ConsoleServerOptions): Promise<ConsoleServer> {
  const { host = LOOPBACK, token } = options;
  const files = await readStaticFiles();
  const watchers = new EventStreams(() => site.shown.console);
  const where = { host, port: options.port, tls: options.tls };
  let answer = (_: IncomingMessage, response: ServerResponse): void => void response.destroy();
  const server = await startHttpListener(where, { requestTimeout: REQUEST_TIMEOUT_MS }, (request, response) => {
    const { isLocal, isEncrypted } = connectionSecurityOf(request);
    if (isLocal || isEncrypted || options.tls === undefined) answer(request, response);
    else refuse(response, NOT_SECURE);
  });
  const { port } = server;
  const isOpen = !isLoopback(host);
  const isSecured = options.tls !== undefined;
  const rules: AccessRules = { token, hosts: buildHostAllowlist(host, options.allowedHosts ?? []), isOpen, isSecured };
  const site: ConsoleHandler = new ConsoleHandler(options, rules, files, watchers, options.uploads);
  answer = (request, response) => void site.answer(request, response);
  return {
    url: `${isSecured ? 'https' : 'http'}://${host.includes(':') ? `[${host}]` : host}:${port}/#token=${token}`,
    port,
    show: (shown) => {
      site.shown = shown;
      // Close the event streams. Browsers reconnect automatically and then receive updates from the new `Console`
      // instance.
      watchers.close();
    },
    close: async () => {
      watchers.close();
      await server.close();
      await site.shown.console.close();
    },
  };
}

class ConsoleHandler {
  constructor(
    public shown: ServedConsole,
    private readonly rules: AccessRules,
    private readonly files: ReadonlyMap<string, StaticFile>,
    private readonly watchers: EventStreams,
    private readonly uploads: UploadBudget,
  ) {}

  async answer(request: IncomingMessage, response: ServerResponse): Promise<void> {
    try {
      const requester = { headers: request.headers, remoteAddress: request.socket.remoteAddress };
      const path = (request.url ?? '/').split('?', 1)[0]!;
      if (path === '/api/control' || path === '/api/keys') {
        if (request.method !== 'POST') return sendMethodNotAllowed(response, 'POST');
        const refusal = checkControlAccess(this.rules, requester);
        if (refusal !== undefined) return refuse(response, refusal);
        const buffer = new RequestBody(this.uploads, request.socket);
        if (path === '/api/control')
          return await answerPost(response, buffer, BODY_BYTES_MAX, (body) => this.#control(body));
        return await answerPost(response, buffer, KEY_BODY_BYTES_MAX, (body) =>
          answerKeyRequest(this.shown.keys, parseKeyRequest(body)),
        );
      }
      if (request.method !== 'GET' && request.method !== 'HEAD') return sendMethodNotAllowed(response, 'GET, HEAD');
      const refusal = checkReadAccess(this.rules, requester);
      return refusal === undefined ? await this.#handleGet(path, response) : refuse(response, refusal);
    } catch (error) {
      const { message } = failureOf(error);
      if (response.headersSent) response.destroy();
      else sendJson(response, 500, { error: { code: 'FAILED', message } });
    }
  }

  async #handleGet(path: string, response: ServerResponse): Promise<void> {
    if (path === '/api/state') {
      const view = await this.shown.console.freshView();
      return sendJson(response, 200, hasToken(this.rules, response.req.headers) ? view : redactKeysAndValues(view));
    }
    if (path === '/api/events') {
      if (this.watchers.add(response, PAGE_HEADERS)) return;
      const message = 'Too many console pages are open. Close one of them.';
      return sendJson(response, 503, { error: { code: 'too_many', message } });
    }
    const file = this.files.get(path);
    if (file === undefined) return sendJson(response, 404, { error: { code: 'not_found', message: 'Not found.' } });
    send(response, 200, { ...PAGE_HEADERS, 'content-type': file.type }, file.body);
  }

  async #control(body: unknown): Promise<unknown> {
    await this.shown.console.control(parseControl(body, this.shown.nodes));
    return this.shown.console.view();
  }
}

/** Answers a POST request with the result of `run` for its JSON body. */
async function answerPost(
  response: ServerResponse,
  buffer: RequestBody,
  bytesMax: number,
  run: (body: unknown) => Promise<unknown>,
): Promise<void> {
  try {
    const { headers } = response.req;
    if (Number(headers['content-length']) > bytesMax) throw bodyTooLarge(bytesMax);
    const body = await readBody(buffer, response.req, headers, bytesMax);
    sendJson(response, 200, await run(parseBody(textOf(body, mediaTypeOf(headers)))));
  } catch (error) {
    if (error instanceof RefusedBodyError) {
      const { status, message } = error;
      return sendJson(response, status, { error: { code: status === 413 ? 'too_large' : 'not_json', message } });
    }
    const { code, message } = failureOf(error);
    sendJson(response, HTTP_STATUS_BY_ERROR_CODE[code] ?? 503, { error: { code, message } });
  } finally {
    buffer.release();
  }
}

function parseBody(text: string): unknown {
  try {
    return parseJson(text);
  } catch {
    return undefined;
  }
}

const NOT_SECURE: HttpRefusal = {
  status: 403,
  code: 'not_loopback',
  reason: 'Remote access to this console requires HTTPS.',
};

function refuse(response: ServerResponse, { status, code, reason }: HttpRefusal): void {
  // Ask for Basic authentication only on GET. On a POST, the browser's password prompt would hide the console's own
  // error message.
  if (status === 401 && response.req.method === 'GET')
    response.setHeader('www-authenticate', 'Basic realm="fulcrum console"');
  sendJson(response, status, { error: { code, message: reason } });
}

function sendMethodNotAllowed(response: ServerResponse, allowed: string): void {
  response.setHeader('allow', allowed);
  sendJson(response, 405, {
    error: { code: 'wrong_method', message: `This HTTP method is not allowed for this path. Use ${allowed}.` },
  });
}

function sendJson(response: ServerResponse, status: number, body: unknown): void {
  send(response, status, { ...PAGE_HEADERS, 'content-type': JSON_TYPE }, JSON.stringify(body));
}

/** Security headers: no external resources, no inline scripts or styles, and no framing. */
const PAGE_HEADERS: Readonly<Record<string, string>> = {
  'content-security-policy':
    "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; " +
    "base-uri 'none'; form-action 'none'; frame-ancestors 'none'",
  'x-content-type-options': 'nosniff',
  'x-frame-options': 'DENY',
  'referrer-policy': 'no-referrer',
  'cross-origin-opener-policy': 'same-origin',
  'cross-origin-resource-policy': 'same-origin',
  'cache-control': 'no-store',
};
