/**
 * Serves the SDK's bidirectional gRPC streams (the Kv.Pipe method): executes requests, batches replies per event loop
 * iteration and applies backpressure.
 */
import { definiteError, type ErrorDetails } from '../../core/errors.js';
import type { UploadBudget } from '../../core/limits/upload-budget.js';
import { isLargeReply, requestProblem, type Reply, type Request } from '../../core/requests/request.js';
import { oldSdkProblem, type SoftwareVersion } from '../../core/wire-version.js';
import type { Clock } from '../../ports/clock.js';
import type { Identity } from '../../ports/access.js';
import { NO_LOAD, type Caller, type Kv, type LoadReport } from '../../ports/kv.js';
import type { Hello, PipeRequest } from '../../ports/pipe.js';
import type { RateLimitedLog } from './rate-limited-log.js';
import { callerOf } from './client-identity.js';
import { CodecError } from '../wire/codec-error.js';
import { negotiateWireVersion, type DuplexFrameStream } from './frame-stream.js';
import { refusal } from './grpc-errors.js';
import { ACCESS_REVOKED_MESSAGE, userOf, type AuthGuard } from './auth-guard.js';
import {
  decodeClientFrame,
  encodeEcho,
  encodeEchoReply,
  encodeLoadReport,
  encodeNodeHello,
  PROGRESS_ECHO_ID,
  type ClientHello,
  type Echo,
} from '../wire/pipe-frames.js';
import { ReplyQueue, type ReplyQueueDeps } from './reply-queue.js';
import { ServerStream, type ServerStreamEvents } from './server-stream.js';

interface PipeServerOptions extends ReplyQueueDeps {
  readonly kv: Kv;
  readonly hello: () => Hello;
  readonly lagMs?: (() => number) | undefined;
  readonly versions: () => SoftwareVersion;
  readonly guard: AuthGuard;
  readonly clock: Clock;
  readonly log: RateLimitedLog;
  readonly uploads: UploadBudget;
}

const UPLOAD_PROGRESS = [{ id: PROGRESS_ECHO_ID, key: '', value: new Uint8Array(0) }];

export class PipeServer {
  readonly #sessions = new Map<string, PipeSession>();
  /** All open client streams, including those that have not sent their handshake yet. */
  readonly #calls = new Set<ServerStream>();
  #onEmpty: (() => void) | undefined;

  constructor(private readonly options: PipeServerOptions) {}

  accept(call: DuplexFrameStream): void {
    let session: PipeSession | undefined;
    const { log, turns, guard, uploads } = this.options;
    const who = guard.identify(call);
    const wireVersion = negotiateWireVersion(call, this.options.versions().wireVersion);
    const events: ServerStreamEvents = {
      received: (bytes, sinceMs) => {
        const frame = decodeClientFrame(bytes);
        if ((frame.kind === 'hello') !== (session === undefined))
          throw new CodecError('the handshake must come first on a stream, and only once');
        if (frame.kind === 'hello') session = this.#attachToSession(frame.hello, served, who as Identity, wireVersion);
        else if (frame.kind === 'echo') session?.echo(frame.echoes, served);
        else session?.ask(frame.requests, sinceMs);
      },
      progressed: () => {
        if (session !== undefined) served.send(encodeEcho(UPLOAD_PROGRESS));
      },
      drained: () => session?.resume(),
      closed: (reason) => {
        this.#calls.delete(served);
        session?.close(reason);
        if (this.#calls.size === 0) this.#onEmpty?.();
      },
    };
    const open: UploadBudget['open'] = (connection, on) => uploads.open(connection, { ...on, user: () => userOf(who) });
    const served: ServerStream = new ServerStream(call, log, events, turns, { open });
    turns.countCall(served.remote);
    this.#calls.add(served);
    if ('details' in who) return served.refuse(who);
    const tooOld = oldSdkProblem(wireVersion);
    if (tooOld !== undefined) {
      log.warn(served.remote, {}, 'Refused a client whose SDK is too old');
      // An SDK takes any other code for an outage, during which its watches stay silent.
      return served.refuse(refusal('UNAUTHENTICATED', tooOld));
    }
    guard.watch(call, () => {
      if (who.grants === undefined) served.refuse(refusal('UNAUTHENTICATED', ACCESS_REVOKED_MESSAGE));
    });
  }

  /** Sends updated node and cluster information to every client. */
  announce(): void {
    for (const session of this.#sessions.values()) session.announce();
  }

  /** Resolves once no client stream is open. */
  whenEmpty(): Promise<void> {
    return this.#calls.size === 0 ? Promise.resolve() : new Promise((resolve) => (this.#onEmpty = resolve));
  }

  shutDown(): void {
    for (const call of [...this.#calls]) call.shutDown();
  }

  /**
   * Attaches a stream to its client's session. The session key includes the user name, so a stream cannot join another
   * user's session.
   */
  #attachToSession(hello: ClientHello, call: ServerStream, who: Identity, wireVersion: number): PipeSession {
    const name = `${who.name} ${hello.client.node}/${hello.client.incarnation}/${hello.pipe}`;
    let session = this.#sessions.get(name);
    if (session === undefined) {
      const caller = { ...callerOf(hello.client.node, call.remote), who };
      session = new PipeSession(this.options, caller, wireVersion, () => this.#sessions.delete(name));
      this.#sessions.set(name, session);
    }
    session.attach(call, hello.bulk);
    session.sendHello(call);
    session.report(NO_LOAD, call);
    return session;
  }
}

/**
 * How many requests run between checks of whether a client has used up its CPU time slice. Reading the clock for every
 * request would add up to 10%.
 */
const REQUESTS_PER_CLOCK_CHECK = 16;

/** One frame's requests, queued until the client drains its replies or gets its next time slice. */
interface QueuedRequests {
  readonly requests: readonly PipeRequest[];
  readonly arrivedMs: number;
  next: number;
}

/** One client session: a stream for small values and a stream for large ones. */
class PipeSession {
  readonly #options: PipeServerOptions;
  readonly #caller: Caller;
  readonly #wireVersion: number;
  readonly #unregister: () => void;
  #smallReplyQueue: ReplyQueue | undefined;
  #largeReplyQueue: ReplyQueue | undefined;
  #queuedRequests: QueuedRequests[] = [];
  #lastReceivedId = 0;
  /** The longest wait of a frame for its time slice since the last load report. */
  #waitedMs = 0;
  #isPaused = false;
  /** Set while the queued requests wait for a scheduled time slice. */
  #isAwaitingTimeSlice = false;
  #isClosed = false;

  constructor(options: PipeServerOptions, caller: Caller, wireVersion: number, forget: () => void) {
    this.#options = options;
    this.#caller = { ...caller, onLoad: (report) => this.#reportWithOwnDelay(report) };
    this.#wireVersion = wireVersion;
    this.#unregister = forget;
  }

  attach(call: ServerStream, bulk: boolean): void {
    if ((bulk ? this.#largeReplyQueue : this.#smallReplyQueue) !== undefined)
      throw new CodecError('the client opened a duplicate stream on one connection');
    const queue = new ReplyQueue(call, this.#options, () => {
      if (this.#queuedRequests.length > 0 || this.#isPaused) this.#waitForTurn();
    });
    if (bulk) this.#largeReplyQueue = queue;
    else this.#smallReplyQueue = queue;
  }

  ask(requests: readonly PipeRequest[], arrivedMs: number): void {
    this.#lastReceivedId = Math.max(this.#lastReceivedId, requests.at(-1)?.id ?? 0);
    this.#queuedRequests.push({ requests, arrivedMs, next: 0 });
    this.#runQueuedRequests();
  }

  echo(echoes: readonly Echo[], call: ServerStream): void {
    call.send(encodeEchoReply(echoes, this.#options.now, this.#options.lagMs));
    if (call.isBackedUp) this.#pauseReading();
  }

  /** Sends a load report, unless the client is not reading. The first one tells it that the node sends them. */
  report(report: LoadReport, call = (this.#smallReplyQueue ?? this.#largeReplyQueue)?.call): void {
    if (call?.isBackedUp === false) call.send(encodeLoadReport(report, this.#lastReceivedId));
  }

  #reportWithOwnDelay({ queuedMs, isWriting }: LoadReport): void {
    this.report({ queuedMs: queuedMs + this.#waitedMs, isWriting });
    this.#waitedMs = 0;
  }

  /** Sends the client the current node and cluster information on whichever of its two streams is open. */
  announce(): void {
    const queue = this.#smallReplyQueue ?? this.#largeReplyQueue;
    if (queue !== undefined) this.sendHello(queue.call);
  }

  sendHello(call: ServerStream): void {
    call.send(encodeNodeHello(this.#options.hello(), this.#wireVersion));
  }

  /** Resumes work after the client has read some replies. */
  resume(): void {
    this.#smallReplyQueue?.flush();
    this.#largeReplyQueue?.flush();
    this.#waitForTurn();
  }

  close(reason: string): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#queuedRequests = [];
    this.#unregister();
    this.#smallReplyQueue?.close(reason);
    this.#largeReplyQueue?.close(reason);
  }

  /**
   * Executes a client's queued requests. Reading from the client stays paused until the queue is empty and its replies
   * have drained.
   */
  #runQueuedRequests(): void {
    while (this.#queuedRequests.length > 0) {
      if (!this.#dispatchRequests(this.#queuedRequests[0]!)) return this.#pauseReading();
      this.#queuedRequests.shift();
    }
    if (this.#isBackedUp) return this.#pauseReading();
    this.#isPaused = false;
    this.#smallReplyQueue?.call.resumeReading();
    this.#largeReplyQueue?.call.resumeReading();
  }

  /** Dispatches one frame's requests. Returns false if backpressure or the end of the time slice interrupted it. */
  #dispatchRequests(held: QueuedRequests): boolean {
    const { clock, turns } = this.#options;
    const waitedMs = Math.floor(clock.monotonicMs() - held.arrivedMs);
    this.#waitedMs = Math.max(this.#waitedMs, waitedMs);
    for (; held.next < held.requests.length; held.next += 1) {
      if (this.#isBackedUp) return false;
      if (held.next % REQUESTS_PER_CLOCK_CHECK === 0 && turns.isOver) {
        this.#waitForTurn();
        return false;
      }
      const { id, request } = held.requests[held.next]!;
      // A copy would have another hidden class in V8, which slows down all code that reads requests.
      (request as { timeoutMs: number }).timeoutMs -= waitedMs;
      this.#execute(id, request);
    }
    return true;
  }

  #waitForTurn(): void {
    if (this.#isAwaitingTimeSlice) return;
    this.#isAwaitingTimeSlice = true;
    this.#options.turns.later(this.#caller.connection, () => {
      this.#isAwaitingTimeSlice = false;
      this.#runQueuedRequests();
    });
  }

  #execute(id: number, request: Request): void {
    const problem = requestProblem(request);
    if (problem !== undefined)
      return this.#reply(id, { kind: 'error', error: definiteError('INVALID_ARGUMENT', problem, false) });
    if (request.timeoutMs <= 0) return this.#reply(id, { kind: 'error', error: QUEUE_TIMEOUT_ERROR });
    const { kv } = this.#options;
    const seen = request.kind === 'get' ? kv.tryLocalRead?.(request, this.#caller) : undefined;
    if (seen !== undefined) return this.#reply(id, seen, true);
    const done = (reply: Reply): void => this.#reply(id, reply);
    kv.execute(request, done, this.#caller);
  }

  /**
   * Queues a reply to the client. `isImmediate` marks a reply computed synchronously, which is flushed early because
   * the other replies of the same batch are probably ready too.
   */
  #reply(id: number, reply: Reply, isImmediate = false): void {
    if (this.#isClosed) return;
    const queue = isLargeReply(reply)
      ? (this.#largeReplyQueue ?? this.#smallReplyQueue)
      : (this.#smallReplyQueue ?? this.#largeReplyQueue);
    queue?.add(id, reply);
    queue?.flushLater(isImmediate);
  }

  get #isBackedUp(): boolean {
    return this.#smallReplyQueue?.isBackedUp === true || this.#largeReplyQueue?.isBackedUp === true;
  }

  #pauseReading(): void {
    this.#isPaused = true;
    this.#smallReplyQueue?.call.pauseReading();
    this.#largeReplyQueue?.call.pauseReading();
  }
}

const QUEUE_TIMEOUT_CAUSE = 'The request timed out before the node started it';
const QUEUE_TIMEOUT_ERROR: ErrorDetails = {
  code: 'TIMEOUT',
  message: `${QUEUE_TIMEOUT_CAUSE}, so nothing was done. Read replies faster, or retry.`,
  causeText: QUEUE_TIMEOUT_CAUSE,
  definite: true,
  retryable: true,
};
