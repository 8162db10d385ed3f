/** GET of a path that ends in a slash, with `?watch`: what changes under it, as server-sent events that any browser reads. */
import type { Client } from '../../client/client.js';
import type { WatchedChange } from '../../client/watch/watch-options.js';
import type { Answer, Exchange } from './exchange.js';
import { toJson } from '../../core/json-value.js';
import { checkNames, flagOf } from './kv-query.js';

const NAMES = ['watch', 'from', 'to', 'cursor', 'snapshot'] as const;
/** Time after which a browser whose stream has ended asks again, from the last event on. */
const RETRY_MS = 1_000;

export function watchUnder(client: Pick<Client, 'watch'>, prefix: string, exchange: Exchange): Answer {
  const { query, headers, signal } = exchange;
  checkNames(query, NAMES);
  const last = headers['last-event-id'];
  const cursor = last === undefined ? (query.get('cursor') ?? undefined) : String(last);
  const watch = client.watch({
    prefix,
    from: query.get('from') ?? undefined,
    to: query.get('to') ?? undefined,
    cursor,
    // Whoever comes back goes on, whatever the address says that it began with.
    snapshot: cursor === undefined && flagOf(query, 'snapshot'),
    signal,
  });
  const type = { 'content-type': 'text/event-stream; charset=utf-8', 'cache-control': 'no-store' };
  return { status: 200, headers: type, body: `retry: ${RETRY_MS}\n\n`, pieces: eventsOf(watch) };
}

async function* eventsOf(watch: AsyncIterable<WatchedChange>): AsyncGenerator<string, void, undefined> {
  for await (const { key, value, version, deleted, snapshot, cursor } of watch) {
    const change = { key, value: deleted ? undefined : toJson(value), version, deleted, snapshot };
    yield `id: ${cursor}\ndata: ${JSON.stringify(change)}\n\n`;
  }
}
