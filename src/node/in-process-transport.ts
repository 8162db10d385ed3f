/**
 * Transport for clients in the node's own process, without serialization or sockets. As on a network stream, replies
 * are batched per event loop iteration.
 */
import type { Micros } from '../core/register/ballot.js';
import { FRAME_BYTES_MAX } from '../core/defaults.js';
import { FulcrumError } from '../core/errors.js';
import type { Reply, ValueReply } from '../core/requests/request.js';
import type { Access, Identity } from '../ports/access.js';
import type { Clock } from '../ports/clock.js';
import { NO_LOAD, type Caller, type Kv, type LoadReport } from '../ports/kv.js';
import type { Hello, Pipe, PipeEvents, PipeReply, PipeRequest } from '../ports/pipe.js';

interface InProcessDeps {
  readonly kv: Kv;
  readonly access: Access;
  readonly hello: () => Hello;
  /** The node's clock. */
  readonly now: () => Micros;
  readonly clock: Clock;
}

export class InProcessTransport {
  readonly #deps: InProcessDeps;
  readonly #openPipes = new Set<InProcessPipe>();

  constructor(deps: InProcessDeps) {
    this.#deps = deps;
  }

  /** Opens a stream for the client called `name`. Throws if authentication fails. */
  open(name: string, token: string | undefined, events: PipeEvents): InProcessPipe {
    const who = this.#deps.access.identify({ token, certificate: undefined });
    if ('code' in who) throw new FulcrumError(who);
    const pipe = new InProcessPipe(this.#deps, { client: name, connection: name, who }, events, () =>
      this.#openPipes.delete(pipe),
    );
    this.#openPipes.add(pipe);
    return pipe;
  }

  /** Sends every client an updated `Hello`, the handshake message that describes this node and its cluster. */
  announce(): void {
    for (const pipe of this.#openPipes) pipe.announce();
  }

  /** Closes the streams whose credentials are no longer valid. */
  usersChanged(): void {
    for (const pipe of [...this.#openPipes]) pipe.refresh();
  }

  stop(): void {
    for (const pipe of [...this.#openPipes]) pipe.end(new Error('the node has stopped'));
  }
}

export class InProcessPipe implements Pipe {
  /** Bytes waiting to be sent. Always 0, because requests go directly to the node. */
  readonly queuedBytes = 0;
  readonly #deps: InProcessDeps;
  readonly #caller: Caller & { readonly who: Identity };
  readonly #events: PipeEvents;
  readonly #unregister: () => void;
  #replies: PipeReply[] = [];
  #lastReceivedId = 0;
  #isClosed = false;

  constructor(
    deps: InProcessDeps,
    caller: Caller & { readonly who: Identity },
    events: PipeEvents,
    forget: () => void,
  ) {
    this.#deps = deps;
    this.#caller = { ...caller, onLoad: (report) => this.#report(report) };
    this.#events = events;
    this.#unregister = forget;
    this.#deferUnlessClosed(() => events.opened(deps.hello()));
    this.#report(NO_LOAD);
  }

  /** Executes the requests. The client has already validated their keys and values. */
  send(batch: readonly PipeRequest[]): void {
    this.#lastReceivedId = batch.at(-1)?.id ?? this.#lastReceivedId;
    for (const { id, request } of batch)
      this.#deps.kv.execute(request, (reply) => this.#reply(id, reply), this.#caller);
  }

  /** Reads a key at ONE synchronously. Returns undefined if the read needs the normal request path. */
  readLocal(key: string): ValueReply | undefined {
    if (this.#isClosed) return undefined;
    const request = { kind: 'get', key, level: 'ONE', allowStale: false, timeoutMs: 1 } as const;
    return this.#deps.kv.tryLocalRead?.(request, this.#caller);
  }

  echo(batch: readonly { readonly id: number }[]): void {
    this.#deferUnlessClosed(() =>
      this.#events.echoed(
        batch.map(({ id }) => id),
        this.#deps.now(),
      ),
    );
  }

  announce(): void {
    this.#events.changed(this.#deps.hello());
  }

  refresh(): void {
    const { who } = this.#caller;
    if (who.grants === undefined) this.end(new FulcrumError(this.#deps.access.refusal(who, 'read', '')!));
  }

  /** Closes the stream and reports the reason to the client. */
  end(reason: Error): void {
    if (this.#isClosed) return;
    this.close();
    this.#events.closed(reason);
  }

  close(): void {
    this.#isClosed = true;
    this.#unregister();
  }

  #report(report: LoadReport): void {
    this.#deferUnlessClosed(() => this.#events.reported?.(report, this.#lastReceivedId));
  }

  #reply(id: number, reply: Reply): void {
    if (this.#replies.push({ id, reply }) === 1) this.#deferUnlessClosed(() => this.#deliver());
  }

  #deliver(): void {
    const replies = this.#replies;
    this.#replies = replies.splice(batchLength(replies));
    if (this.#replies.length > 0) this.#deferUnlessClosed(() => this.#deliver());
    this.#events.replied(replies, this.#deps.now());
  }

  #deferUnlessClosed(run: () => void): void {
    this.#deps.clock.defer(() => {
      if (!this.#isClosed) run();
    });
  }
}

/**
 * Returns how many replies to deliver in one batch. The size is limited because the client keeps all decoded values of
 * a batch in memory at once, and decoding can expand a value a hundredfold.
 */
function batchLength(replies: readonly PipeReply[]): number {
  let bytes = 0;
  const end = replies.findIndex(({ reply }, index) => {
    if (reply.kind === 'value' && reply.encoding === 'msgpack') bytes += reply.value?.length ?? 0;
    return index > 0 && bytes > FRAME_BYTES_MAX;
  });
  return end < 0 ? replies.length : end;
}
