/** The HTTP API of Toxiproxy 2.12: paths, methods, statuses and bodies. */
import type { IncomingMessage, ServerResponse } from 'node:http';
import { text as textOf } from 'node:stream/consumers';
import { buildHostAllowlist, isDisallowedHost } from '../../src/edge/host-allowlist.js';
import type { Proxies } from './proxies.js';
import { toxicToJson } from './proxy.js';
import { ApiError, parseBody } from './requests.js';

/** The Toxiproxy version that this server reports. Clients see it as 2.12.0, because semver ignores the `+` suffix. */
const VERSION = '2.12.0+fulcrum';

interface ApiResponse {
  readonly status: number;
  /** A string is sent unchanged, and any other value as JSON. */
  readonly body?: unknown;
  readonly type?: string;
}

interface ApiRequest {
  readonly proxies: Proxies;
  /** Name of the proxy in the path, decoded. */
  readonly proxy: string;
  readonly toxic: string;
  readonly body: () => Promise<unknown>;
}

type Handler = (asked: ApiRequest) => Promise<ApiResponse> | ApiResponse;

interface Route {
  readonly path: RegExp;
  readonly methods: Readonly<Record<string, Handler>>;
}

const ALLOWED_HOST_NAMES = buildHostAllowlist('localhost', []);
const JSON_TYPE = 'application/json';
const TEXT_TYPE = 'text/plain; charset=utf-8';

const ok = (body: unknown, status = 200): ApiResponse => ({ status, body });
const NO_CONTENT: ApiResponse = { status: 204 };

const showProxy: Handler = ({ proxies, proxy }) => ok(proxies.find(proxy).view);
const updateProxy: Handler = async ({ proxies, proxy, body }) => {
  proxies.find(proxy);
  return ok((await proxies.update(proxy, await body())).view);
};
const updateToxic: Handler = async ({ proxies, proxy, toxic, body }) =>
  ok(toxicToJson(proxies.find(proxy).updateToxic(toxic, await body())));

const ROUTES: readonly Route[] = [
  { path: /^\/version$/, methods: { GET: showVersion } },
  { path: /^\/reset$/, methods: { POST: async ({ proxies }) => proxies.reset().then(() => NO_CONTENT) } },
  { path: /^\/populate$/, methods: { POST: populate } },
  {
    path: /^\/proxies$/,
    methods: {
      GET: ({ proxies }) => ok(Object.fromEntries(proxies.all.map((proxy) => [proxy.name, proxy.view]))),
      POST: async ({ proxies, body }) => ok((await proxies.create(await body())).view, 201),
    },
  },
  {
    path: /^\/proxies\/([^/]+)$/,
    methods: {
      GET: showProxy,
      POST: updateProxy,
      PATCH: updateProxy,
      DELETE: async ({ proxies, proxy }) => proxies.remove(proxy).then(() => NO_CONTENT),
    },
  },
  {
    path: /^\/proxies\/([^/]+)\/toxics$/,
    methods: {
      GET: ({ proxies, proxy }) => ok(proxies.find(proxy).toxics.map(toxicToJson)),
      POST: async ({ proxies, proxy, body }) => {
        const found = proxies.find(proxy);
        return ok(toxicToJson(found.addToxic(await body())));
      },
    },
  },
  {
    path: /^\/proxies\/([^/]+)\/toxics\/([^/]+)$/,
    methods: {
      GET: ({ proxies, proxy, toxic }) => ok(toxicToJson(proxies.find(proxy).toxic(toxic))),
      POST: updateToxic,
      PATCH: updateToxic,
      DELETE: ({ proxies, proxy, toxic }) => {
        proxies.find(proxy).removeToxic(toxic);
        return NO_CONTENT;
      },
    },
  },
];

/** Handles one API request. `base` is the start of every valid path. */
export async function serve(
  proxies: Proxies,
  base: string,
  request: IncomingMessage,
  response: ServerResponse,
): Promise<void> {
  send(response, await routeRequest(proxies, base, request).catch(toErrorResponse));
}

async function routeRequest(proxies: Proxies, base: string, request: IncomingMessage): Promise<ApiResponse> {
  const path = request.url?.startsWith(base) === true ? request.url.slice(base.length).replace(/[?#].*$/, '') : '';
  const route = ROUTES.find((one) => one.path.test(path));
  if (route === undefined) return { status: 404, body: '404 page not found\n', type: TEXT_TYPE };
  const handler = route.methods[request.method ?? ''];
  if (handler === undefined) return { status: 405 };
  // Prevent web pages from controlling the proxy, including through DNS rebinding.
  if (isDisallowedHost(ALLOWED_HOST_NAMES, request.headers.host ?? ''))
    return { status: 421, body: 'Host not allowed\n', type: TEXT_TYPE };
  if (request.headers['user-agent']?.startsWith('Mozilla/') === true) {
    return { status: 403, body: 'User agent not allowed\n', type: TEXT_TYPE };
  }
  const [proxy = '', toxic = ''] = (route.path.exec(path) ?? []).slice(1).map(decodeURIComponent);
  return handler({ proxies, proxy, toxic, body: async () => parseBody(await textOf(request)) });
}

function showVersion(): ApiResponse {
  return { status: 200, body: `{"version": "${VERSION}"}\n`, type: 'application/json;charset=utf-8' };
}

async function populate({ proxies, body }: ApiRequest): Promise<ApiResponse> {
  try {
    const { proxies: made, failure: problem } = await proxies.populate(await body());
    const views = made.map((proxy) => proxy.view);
    if (problem === undefined) return ok({ proxies: views }, 201);
    const { error, status } = detailsOf(problem);
    return ok({ error, status, proxies: views.length === 0 ? null : views }, status);
  } catch (problem) {
    const { error, status } = detailsOf(problem);
    return ok({ error, status, proxies: null }, status);
  }
}

function toErrorResponse(problem: unknown): ApiResponse {
  const details = detailsOf(problem);
  return { status: details.status, body: `${JSON.stringify(details)}\n`, type: TEXT_TYPE };
}

function detailsOf(problem: unknown): { readonly error: string; readonly status: number } {
  return { error: (problem as Error).message, status: problem instanceof ApiError ? problem.status : 500 };
}

function send(response: ServerResponse, { status, body, type = JSON_TYPE }: ApiResponse): void {
  if (body === undefined) return void response.writeHead(status).end();
  const text = typeof body === 'string' ? body : JSON.stringify(body);
  const sniff = type === TEXT_TYPE ? { 'x-content-type-options': 'nosniff' } : {};
  response.writeHead(status, { 'content-type': type, 'content-length': Buffer.byteLength(text), ...sniff }).end(text);
}
