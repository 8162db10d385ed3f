/** GET /kv/PREFIX/: lists keys with cursor or offset pagination. */
import type { Client } from '../../client/client.js';
import type { Page, PageOptions } from '../../client/scan/scan-options.js';
import type { GatewayResponse, GatewayRequest } from './http-messages.js';
import { forwardedPrefix } from './forwarded-prefix.js';
import { JSON_TYPE } from '../http-server.js';
import { JsonSizeBudget, toJson } from '../../core/values/json-value.js';
import { rejectUnknownParams, parseBooleanParam, levelOf, parseIntegerParam } from './kv-query.js';

const ALLOWED_QUERY_PARAMS = ['from', 'to', 'limit', 'cursor', 'offset', 'reverse', 'level'] as const;

/**
 * Lists one page of the keys and values under a prefix. Every page except the last has a `Link: <…>; rel="next"` header
 * (RFC 8288).
 */
export async function listPrefix(
  client: Pick<Client, 'page'>,
  prefix: string,
  exchange: GatewayRequest,
): Promise<GatewayResponse> {
  const { query, signal, path } = exchange;
  rejectUnknownParams(query, ALLOWED_QUERY_PARAMS);
  const options: PageOptions = {
    prefix,
    from: query.get('from') ?? undefined,
    to: query.get('to') ?? undefined,
    limit: parseIntegerParam(query, 'limit'),
    cursor: query.get('cursor') ?? undefined,
    offset: parseIntegerParam(query, 'offset'),
    reverse: parseBooleanParam(query, 'reverse'),
    level: levelOf(query),
    signal,
  };
  const { items, pagination } = await readJsonPage(client, options);
  const headers: Record<string, string> = { 'content-type': JSON_TYPE, 'cache-control': 'no-store' };
  const next = nextPageQuery(query, pagination);
  if (next !== undefined)
    headers['link'] = `<${forwardedPrefix(exchange.headers)}${path}?${next.toString()}>; rel="next"`;
  return { status: 200, headers, body: `${JSON.stringify({ items, pagination })}\n` };
}

/** Reads a page and converts its values. If they are too long as JSON, reads a shorter page, which has its own cursor. */
async function readJsonPage(
  client: Pick<Client, 'page'>,
  options: PageOptions,
): Promise<{ readonly items: readonly object[]; readonly pagination: Page['pagination'] }> {
  const page = await client.page(options);
  const budget = new JsonSizeBudget();
  const items: object[] = [];
  try {
    for (const { key, value, version } of page.items) items.push({ key, value: toJson(value, budget), version });
  } catch (error) {
    if (items.length === 0) throw error;
    return readJsonPage(client, { ...options, limit: items.length });
  }
  return { items, pagination: page.pagination };
}

/** Builds the next page's query, using an offset if the request did and a cursor otherwise. */
function nextPageQuery(
  query: URLSearchParams,
  { nextCursor, nextOffset }: Page['pagination'],
): URLSearchParams | undefined {
  if (nextCursor === undefined) return undefined;
  const next = new URLSearchParams(query);
  if (nextOffset !== undefined) next.set('offset', String(nextOffset));
  else {
    next.delete('offset');
    next.set('cursor', nextCursor);
  }
  return next;
}
