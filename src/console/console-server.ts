/** The console's HTTP server: static files, cluster state, the event stream and the control endpoint. */
import { readdir, readFile } from 'node:fs/promises';
import { createRequire } from 'node:module';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import type { IncomingMessage, ServerResponse } from 'node:http';
import type { Tls } from '../ports/tls.js';
import { openHttpPort, connectionSecurityOf } from '../edge/http-port.js';
import { JSON_TYPE, send } from '../edge/http-server.js';
import { isLoopback } from '../core/insecure-bind.js';
import { checkControlAccess, checkReadAccess, type AccessRules, type HttpRefusal } from './access.js';
import type { Console } from './console.js';
import { parseControl } from './control-request.js';
import { failureOf } from './event-format.js';
import { EventStreams } from './event-streams.js';

/** A console and the ids of its cluster's nodes. */
export interface ServedConsole {
  readonly console: Console;
  readonly nodes: readonly string[];
}

interface ConsoleServerOptions extends ServedConsole {
  /** The secret required by requests that change the cluster. */
  readonly token: string;
  /** Bind address, loopback by default. Any other address allows remote access. */
  readonly host?: string | undefined;
  /** TCP port to listen on; 0 selects a free port. */
  readonly port: number;
  /** TLS certificates for HTTPS. If omitted, only plain HTTP is served. */
  readonly tls?: Tls | undefined;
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
const REQUEST_TIMEOUT_MS = 10_000;

/** Starts the console server. Rejects with the socket error, such as EADDRINUSE, if it cannot listen. */
export async function startConsoleServer(options: ConsoleServerOptions): Promise<ConsoleServer> {
  const { host = LOOPBACK, token } = options;
  const files = await readStaticFiles();
  const watchers = new EventStreams(() => site.shown.console);
  const where = { host, port: options.port, tls: options.tls };
  let answer = (_: IncomingMessage, response: ServerResponse): void => void response.destroy();
  const server = await openHttpPort(where, { requestTimeout: REQUEST_TIMEOUT_MS }, (request, response) => {
    const { isLocal, isEncrypted } = connectionSecurityOf(request);
    if (isLocal || isEncrypted || options.tls === undefined) answer(request, response);
    else refuse(response, NOT_SECURE);
  });
  const { port } = server;
  const isOpen = !isLoopback(host);
  const isSecured = options.tls !== undefined;
  const rules: AccessRules = { token, hosts: hostsOf(host, port), isOpen, isSecured };
  const site: ConsoleHandler = new ConsoleHandler(options, rules, files, watchers);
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
  ) {}

  async answer(request: IncomingMessage, response: ServerResponse): Promise<void> {
    try {
      const asker = { headers: request.headers, remoteAddress: request.socket.remoteAddress };
      const path = (request.url ?? '/').split('?', 1)[0]!;
      if (path === '/api/control') {
        if (request.method !== 'POST') return wrongMethod(response, 'POST');
        const refusal = checkControlAccess(this.rules, asker);
        return refusal === undefined ? await this.#control(request, response) : refuse(response, refusal);
      }
      if (request.method !== 'GET' && request.method !== 'HEAD') return wrongMethod(response, 'GET, HEAD');
      const refusal = checkReadAccess(this.rules, asker);
      return refusal === undefined ? await this.#handleGet(path, response) : refuse(response, refusal);
    } catch (error) {
      const { message } = failureOf(error);
      if (response.headersSent) response.destroy();
      else sendJson(response, 500, { error: { code: 'FAILED', message } });
    }
  }

  async #handleGet(path: string, response: ServerResponse): Promise<void> {
    if (path === '/api/state') return sendJson(response, 200, await this.shown.console.freshView());
    if (path === '/api/events') {
      if (this.watchers.add(response, PAGE_HEADERS)) return;
      const message = 'Too many console pages are open. Close one of them.';
      return sendJson(response, 503, { error: { code: 'too_many', message } });
    }
    const file = this.files.get(path);
    if (file === undefined) return sendJson(response, 404, { error: { code: 'not_found', message: 'Not found.' } });
    send(response, 200, { ...PAGE_HEADERS, 'content-type': file.type }, file.body);
  }

  async #control(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const text = await bodyOf(request);
    if (text === undefined) {
      const message = `The body may have at most ${BODY_BYTES_MAX} bytes. Nothing was done.`;
      return sendJson(response, 413, { error: { code: 'too_large', message } });
    }
    try {
      await this.shown.console.control(parseControl(parseJson(text), this.shown.nodes));
      sendJson(response, 200, this.shown.console.view());
    } catch (error) {
      const { code, message } = failureOf(error);
      sendJson(response, code === 'INVALID_ARGUMENT' ? 400 : 503, { error: { code, message } });
    }
  }
}

function hostsOf(host: string, port: number): string[] {
  const own = ['127.0.0.1', 'localhost', '[::1]'].map((name) => `${name}:${port}`);
  const given = `${host.includes(':') ? `[${host}]` : host.toLowerCase()}:${port}`;
  return own.includes(given) ? own : [...own, given];
}

/** Reads the request body. Returns undefined if it exceeds the size limit. */
async function bodyOf(request: IncomingMessage): Promise<string | undefined> {
  const parts: Buffer[] = [];
  let bytes = 0;
  for await (const part of request as AsyncIterable<Buffer>) {
    bytes += part.length;
    if (bytes <= BODY_BYTES_MAX) parts.push(part);
  }
  return bytes <= BODY_BYTES_MAX ? Buffer.concat(parts).toString('utf8') : undefined;
}

function parseJson(text: string): unknown {
  try {
    return JSON.parse(text) as unknown;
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

function wrongMethod(response: ServerResponse, allowed: string): void {
  response.setHeader('allow', allowed);
  sendJson(response, 405, {
    error: { code: 'wrong_method', message: `This HTTP method is not allowed for this path. Use ${allowed}.` },
  });
}

function sendJson(response: ServerResponse, status: number, body: unknown): void {
  send(response, status, { ...PAGE_HEADERS, 'content-type': JSON_TYPE }, JSON.stringify(body));
}

interface StaticFile {
  readonly type: string;
  readonly body: Buffer;
}

/** Directory of the uncompiled assets (HTML, CSS, icon). This module runs from dist/src/console. */
const SOURCES = fileURLToPath(new URL('../../../src/console/page/', import.meta.url));
/** Directory of the compiled browser modules. */
const BUILT = fileURLToPath(new URL('./page/', import.meta.url));

const HTML = 'text/html; charset=utf-8';
const CSS = 'text/css; charset=utf-8';
const SCRIPT = 'text/javascript; charset=utf-8';
const SVG = 'image/svg+xml';

/** Loads the page's files once, from a fixed list, so that a request can never reach another file. */
async function readStaticFiles(): Promise<ReadonlyMap<string, StaticFile>> {
  const uplot = dirname(createRequire(import.meta.url).resolve('uplot'));
  const modules = (await readdir(BUILT)).filter((name) => name.endsWith('.js'));
  const files: [path: string, type: string, file: string][] = [
    ['/', HTML, join(SOURCES, 'index.html')],
    ['/style.css', CSS, join(SOURCES, 'style.css')],
    ['/icon.svg', SVG, join(SOURCES, 'icon.svg')],
    ['/uplot.js', SCRIPT, join(uplot, 'uPlot.iife.min.js')],
    ['/uplot.css', CSS, join(uplot, 'uPlot.min.css')],
    ...modules.map((name): [string, string, string] => [`/page/${name}`, SCRIPT, join(BUILT, name)]),
  ];
  const read = files.map(async ([path, type, file]) => [path, { type, body: await readFile(file) }] as const);
  return new Map(await Promise.all(read));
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
