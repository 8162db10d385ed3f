/** GET /kv/PREFIX/?watch: streams changes under a prefix as server-sent events. */
import type { Client } from '../../client/client.js';
import type { WatchedChange } from '../../client/watch/watch-options.js';
import type { Watcher } from '../../client/watch/watcher.js';
import { FulcrumError } from '../../core/errors.js';
import type { GatewayResponse, GatewayRequest } from './http-messages.js';
import { toJson } from '../../core/values/json-value.js';
import { rejectUnknownParams, parseBooleanParam } from './kv-query.js';

const ALLOWED_QUERY_PARAMS = ['watch', 'from', 'to', 'cursor', 'snapshot'] as const;
/** Delay before a browser reconnects and resumes from its last event. */
const RETRY_MS = 1_000;
/**
 * The heartbeat interval and the start timeout must stay below 60 s, after which nginx by default closes a silent
 * upstream connection.
 */
const HEARTBEAT_MS = 10_000;
const START_TIMEOUT_MS = 30_000;
const NOT_STARTED = 'The watch did not start because too few nodes are reachable. Retry when the cluster is available.';
const HEADERS = {
  'content-type': 'text/event-stream; charset=utf-8',
  'cache-control': 'no-store',
  // Turns off response buffering in nginx.
  'x-accel-buffering': 'no',
};

/** Responds once the watch has begun, so that every write after the browser's `open` event is delivered. */
export async function watchPrefix(
  client: Pick<Client, 'watch'>,
  prefix: string,
  exchange: GatewayRequest,
): Promise<GatewayResponse> {
  const { query, headers, signal } = exchange;
  rejectUnknownParams(query, ALLOWED_QUERY_PARAMS);
  const last = headers['last-event-id'];
  const cursor = last === undefined ? (query.get('cursor') ?? undefined) : String(last);
  const watch = client.watch({
    prefix,
    from: query.get('from') ?? undefined,
    to: query.get('to') ?? undefined,
    cursor,
    // A reconnecting browser reuses the original URL, so ignore `snapshot` when resuming.
    snapshot: cursor === undefined && parseBooleanParam(query, 'snapshot'),
    signal,
  });
  if ((await timedWait(watch.begun, START_TIMEOUT_MS)()) === 'timeout') {
    await watch.return();
    throw new FulcrumError({ code: 'UNAVAILABLE', message: NOT_STARTED, definite: true, retryable: true });
  }
  // An id without data sets the browser's Last-Event-ID and dispatches no event.
  const body = `retry: ${RETRY_MS}\nid: ${watch.cursor}\n\n`;
  return { status: 200, headers: HEADERS, body, pieces: eventsOf(watch) };
}

async function* eventsOf(watch: Watcher): AsyncGenerator<string, void, undefined> {
  try {
    for (;;) {
      const wait = timedWait(watch.next(), HEARTBEAT_MS);
      let next = await wait();
      while (next === 'timeout') {
        // Each heartbeat carries the current resume cursor as its event id, so that an idle client does not reconnect
        // with an expired cursor.
        yield `: heartbeat\nid: ${watch.cursor}\n\n`;
        next = await wait();
      }
      if (next.done === true) return;
      yield eventOf(next.value);
    }
  } catch (error) {
    if (!(error instanceof FulcrumError)) throw error;
    yield `event: error\ndata: ${JSON.stringify({ code: error.code, message: error.message })}\n\n`;
  } finally {
    await watch.return();
  }
}

function eventOf({ key, value, version, deleted, snapshot, cursor }: WatchedChange): string {
  const change = { key, value: deleted ? undefined : toJson(value), version, deleted, snapshot };
  return `id: ${cursor}\ndata: ${JSON.stringify(change)}\n\n`;
}

/** Returns a function that waits up to `ms` for the promise. Unlike `Promise.race`, repeated waits retain no memory. */
function timedWait<T>(promise: Promise<T>, ms: number): () => Promise<T | 'timeout'> {
  let isSettled = false;
  let wake = (): void => undefined;
  const settle = (): void => {
    isSettled = true;
    wake();
  };
  promise.then(settle, settle);
  return () =>
    new Promise((resolve) => {
      const timer = setTimeout(() => resolve('timeout'), ms);
      wake = () => {
        clearTimeout(timer);
        resolve(promise);
      };
      if (isSettled) wake();
    });
}
