/**
 * Streams console updates to a limited number of browser tabs as server-sent events, and disconnects tabs that read too
 * slowly. A browser cannot send the token with an event stream, so the events contain no keys or values.
 */
import type { ServerResponse } from 'node:http';
import { redactKeysAndValues } from './access.js';
import type { ConsoleView, EventName, ChartSample } from './api.js';
import type { Console } from './console.js';

export const EVENT_STREAMS_MAX = 16;
/** Maximum number of unsent bytes buffered for one browser tab before it is disconnected. */
const BACKLOG_BYTES_MAX = 2 * 1024 * 1024;
const CLOSE_GRACE_MS = 5_000;

export class EventStreams {
  readonly #responses = new Set<ServerResponse>();

  /** `present` returns the current `Console` instance, whose updates are sent to newly connected browser tabs. */
  constructor(private readonly present: () => Console) {}

  /**
   * Starts a server-sent event stream. Returns false, without writing a response, if too many streams are already open.
   */
  add(response: ServerResponse, headers: Readonly<Record<string, string>>): boolean {
    if (this.#responses.size >= EVENT_STREAMS_MAX) return false;
    this.#responses.add(response);
    response.writeHead(200, { ...headers, 'content-type': 'text/event-stream; charset=utf-8' });
    const send = (name: EventName, data: unknown): void => this.#send(response, name, data);
    const shown = this.present();
    const leave = shown.listen({
      view: (view: ConsoleView) => send('view', redactKeysAndValues(view)),
      second: (second: ChartSample) => send('seconds', [second]),
      traffic: (second: ChartSample) => send('traffic', [second]),
    });
    response.on('close', () => {
      this.#responses.delete(response);
      leave();
    });
    send('view', redactKeysAndValues(shown.view()));
    send('seconds', shown.history());
    send('traffic', shown.trafficHistory());
    return true;
  }

  close(): void {
    for (const response of this.#responses) response.destroy();
  }

  #send(response: ServerResponse, name: EventName, data: unknown): void {
    if (response.destroyed || response.writableEnded) return;
    if (response.writableLength > BACKLOG_BYTES_MAX) {
      const text = 'This page did not keep up with updates and was disconnected. Reload it.';
      response.end(formatServerSentEvent('notice', { text }));
      // Force the connection closed after a grace period, because a client that has stopped reading would hold it open
      // indefinitely.
      return void setTimeout(() => response.destroy(), CLOSE_GRACE_MS).unref();
    }
    response.write(formatServerSentEvent(name, data));
  }
}

function formatServerSentEvent(name: EventName, data: unknown): string {
  return `event: ${name}\ndata: ${JSON.stringify(data)}\n\n`;
}
