/**
 * The SDK's transport: multiplexes requests to a node over long-lived bidirectional gRPC streams (the Kv.Pipe method).
 */
import type { ProcessId } from '../../core/register/ballot.js';
import { hostOf } from '../../core/cluster-file/address.js';
import { isLargeRequest } from '../../core/requests/request.js';
import type { Hello, Pipe, PipeEvents, PipeRequest, PipeTransport } from '../../ports/pipe.js';
import type { Credentials } from '../../ports/tls.js';
import { requiredLookup } from '../system/host-lookup.js';
import { systemClock } from '../system/system-clock.js';
import { CodecError } from '../wire/codec-error.js';
import { ClientStreams } from './client-streams.js';
import { splitIntoFrameBatches, requestBytes } from '../wire/frame-splitting.js';
import { PIPE_PATH } from './frame-stream.js';
import {
  decodeNodeFrame,
  encodeClientHello,
  encodeEcho,
  encodeRequests,
  PROGRESS_ECHO_ID,
  type Echo,
} from '../wire/pipe-frames.js';
import { createDialer, type Dialer } from './tls.js';

export class GrpcPipeTransport implements PipeTransport {
  readonly #dialer: Dialer;
  #lastPipeId = 0;

  /** Without `credentials`, connections are plaintext. */
  constructor(credentials?: Credentials) {
    this.#dialer = createDialer(credentials);
  }

  open(address: string, client: ProcessId, events: PipeEvents): Pipe {
    this.#lastPipeId += 1;
    return new GrpcPipe({ address, dialer: this.#dialer, client, pipe: this.#lastPipeId, events });
  }
}

interface PipeOptions {
  readonly address: string;
  readonly dialer: Dialer;
  readonly client: ProcessId;
  readonly pipe: number;
  readonly events: PipeEvents;
}

class GrpcPipe implements Pipe {
  readonly #events: PipeEvents;
  readonly #streams: ClientStreams;
  #isOpen = false;

  constructor({ address, dialer, client, pipe, events }: PipeOptions) {
    this.#events = events;
    this.#streams = new ClientStreams({
      address,
      dialer,
      path: PIPE_PATH,
      hello: (bulk) => encodeClientHello({ client, pipe, bulk }),
      received: (frame) => {
        this.#onFrame(frame);
      },
      progressed: () => events.progressed?.(),
      draining: () => events.draining?.(),
      closed: (reason) => {
        events.closed(reason);
      },
    });
    const lookup = requiredLookup(hostOf(address));
    if (lookup === undefined) return;
    events.resolving?.();
    // The connection shares this look-up and reports its failure.
    const resolved = (): void => events.resolved?.();
    lookup.then(resolved, resolved);
  }

  get queuedBytes(): number {
    return this.#streams.queuedBytes;
  }

  queuedBytesOf(isLarge: boolean): number {
    return this.#streams.queuedBytesOf(isLarge);
  }

  send(batch: readonly PipeRequest[]): void {
    if (!batch.some(({ request }) => isLargeRequest(request))) return this.#sendFrames(batch, false);
    for (const isLarge of [false, true])
      this.#sendFrames(
        batch.filter(({ request }) => isLargeRequest(request) === isLarge),
        isLarge,
      );
  }

  echo(batch: readonly Echo[]): void {
    for (const part of splitIntoFrameBatches(batch, (item) => item.value.length))
      this.#streams.send(encodeEcho(part), false, this.#onUploaded);
  }

  close(): void {
    this.#streams.close();
  }

  #sendFrames(batch: readonly PipeRequest[], bulk: boolean): void {
    for (const part of splitIntoFrameBatches(batch, ({ request }) => requestBytes(request))) {
      this.#streams.send(encodeRequests(part), bulk, this.#onUploaded);
    }
  }

  readonly #onUploaded = (): void => this.#events.uploaded?.();

  #onFrame(bytes: Buffer): void {
    const startedMs = systemClock.monotonicMs();
    const frame = decodeNodeFrame(bytes);
    if (frame.kind === 'hello') return this.#onHandshake(frame.hello);
    if (!this.#isOpen) throw new CodecError('the node sent replies before its handshake');
    if (frame.kind === 'replies')
      this.#events.replied(frame.replies, frame.clock, systemClock.monotonicMs() - startedMs);
    else if (frame.kind === 'load') this.#events.reported?.(frame.report, frame.lastReceivedId);
    else if (frame.ids[0] === PROGRESS_ECHO_ID) this.#events.progressed?.();
    else this.#events.echoed(frame.ids, frame.clock, frame.lagMs);
  }
  /**
   * Handles a node's handshake message. The first one marks the connection as open; later ones update the client's
   * cluster information.
   */
  #onHandshake(hello: Hello): void {
    if (this.#isOpen) return this.#events.changed(hello);
    this.#isOpen = true;
    this.#events.opened(hello);
  }
}
