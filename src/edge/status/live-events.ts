/** GET /live: streams a node's per-second statistics as server-sent events. */
import type { ServerResponse } from 'node:http';
import type { LiveSample } from '../../core/live/live-sample.js';
import { WATCHER_LIMIT_MESSAGE } from '../../core/live/watchers.js';
import type { LiveSource } from '../../ports/admin.js';

/** Delay before a browser reconnects. */
const RETRY_MS = 1_000;

export class LiveEvents {
  /** The latest sample, serialized once for all subscribers. */
  #latestSample: { readonly sample: LiveSample; readonly text: string } | undefined;

  constructor(private readonly source: LiveSource) {}

  /** Streams one LiveSample per event until `mayWatch` returns false. Responds with 503 at the subscriber limit. */
  serve(response: ServerResponse, mayWatch: () => boolean): void {
    const end = this.source.watch({
      isDrained: () => response.writableLength === 0,
      onSample: (sample) => (mayWatch() ? response.write(this.#textOf(sample)) : response.end()),
      onEnd: (message) => {
        response.end(message && `event: dropped\ndata: ${JSON.stringify({ message })}\n\n`);
        // When ending the stream of a slow subscriber, also close its socket, because it may never read the remaining
        // data.
        if (message !== undefined) response.socket?.destroySoon();
      },
    });
    if (end === undefined) {
      response.writeHead(503, { 'content-type': 'application/json; charset=utf-8', 'cache-control': 'no-store' });
      response.end(JSON.stringify({ error: WATCHER_LIMIT_MESSAGE }));
      return;
    }
    response.once('close', end);
    response.writeHead(200, { 'content-type': 'text/event-stream; charset=utf-8', 'cache-control': 'no-store' });
    response.write(`retry: ${RETRY_MS}\n\n`);
  }

  #textOf(sample: LiveSample): string {
    if (this.#latestSample?.sample !== sample)
      this.#latestSample = { sample, text: `id: ${sample.sequence}\ndata: ${JSON.stringify(sample)}\n\n` };
    return this.#latestSample.text;
  }
}
