/** A connection for calls with one request. It dials on demand, and lets the process exit while it is idle. */
import { status } from '@grpc/grpc-js';
import { isError } from '../../../core/errors.js';
import { PIPE_LOST_AFTER_MS } from '../../../core/defaults.js';
import { WIRE_VERSION_MAX } from '../../../core/wire-version.js';
import type { Timer } from '../../../ports/clock.js';
import { setRealTimer } from '../../system/real-timers.js';
import { GrpcStatusError, GrpcClientSession } from '../client-session.js';
import type { DialSettings } from '../tls.js';

/** Node fires a timer with a longer delay at once. */
const TIMER_MAX_MS = 2 ** 31 - 1;
/**
 * A connection that has been idle for longer is replaced: a firewall may have forgotten it while the process was
 * frozen.
 */
const IDLE_MAX_MS = PIPE_LOST_AFTER_MS;

interface PendingCall {
  readonly session: GrpcClientSession;
  restartTimer(): void;
  end(why: unknown): void;
}

export class AdminConnection {
  readonly #calls = new Set<PendingCall>();
  #session: GrpcClientSession | undefined;
  /** When the last call ended. On the wall clock, because the monotonic clock stops while the machine is suspended. */
  #usedAtMs = 0;
  #isClosed = false;

  constructor(
    private readonly address: string,
    private readonly settings: DialSettings,
  ) {}

  get isClosed(): boolean {
    return this.#isClosed;
  }

  /**
   * Resolves when the call ends with OK. The timeout restarts while any slow reply is arriving on the connection,
   * because this call's reply is either that one or queued behind it. With `isIdleTimeout`, it also restarts after
   * each reply.
   */
  call(
    path: string,
    request: Buffer,
    timeoutMs: number,
    received: (message: Buffer) => void,
    isIdleTimeout = false,
  ): Promise<void> {
    return new Promise((resolve, reject) => {
      const session = this.#connect();
      let timer: Timer | undefined;
      const expire = (): void =>
        call.end(new GrpcStatusError(status.DEADLINE_EXCEEDED, `Deadline exceeded after ${timeoutMs} ms`));
      const call: PendingCall = {
        session,
        restartTimer: () => {
          timer?.cancel();
          timer = setRealTimer(Math.min(timeoutMs, TIMER_MAX_MS), expire);
        },
        end: (why) => {
          if (!this.#calls.delete(call)) return;
          timer?.cancel();
          this.#usedAtMs = Date.now();
          const isAnswered = why instanceof GrpcStatusError && 'grpc-status' in why.trailers;
          if (!isAnswered) stream.cancel();
          this.#release(session, isAnswered);
          if (isAnswered && why.code === status.OK) resolve();
          else reject(isError(why) ? why : new Error(String(why)));
        },
      };
      const stream = session.open(path, WIRE_VERSION_MAX, {
        received: (message) => {
          try {
            if (!this.#calls.has(call)) return;
            if (isIdleTimeout) call.restartTimer();
            received(message);
          } catch (error) {
            call.end(error);
          }
        },
        progressed: () => {
          for (const pending of this.#callsOn(session)) pending.restartTimer();
        },
        ended: (why) => call.end(why),
      });
      this.#calls.add(call);
      call.restartTimer();
      stream.writeLast(request);
    });
  }

  /** Closes the connection once the calls in flight have ended. Calls that still wait for a connection fail. */
  close(): void {
    this.#isClosed = true;
    if (this.#session !== undefined) this.#release(this.#session, false);
    for (const call of this.#calls)
      if (!call.session.isUp)
        call.end(new GrpcStatusError(status.UNAVAILABLE, 'the client was closed before it connected'));
  }

  #connect(): GrpcClientSession {
    const isIdle = this.#calls.size === 0 && Date.now() - this.#usedAtMs > IDLE_MAX_MS;
    if (isIdle && this.#session !== undefined) this.#release(this.#session, false);
    if (this.#session?.acceptsStreams !== true) this.#session = new GrpcClientSession(this.address, this.settings);
    this.#session.setReferenced(true);
    return this.#session;
  }

  #release(session: GrpcClientSession, isReusable: boolean): void {
    if (!isReusable && session === this.#session) this.#session = undefined;
    if (this.#callsOn(session).length > 0) return;
    session.setReferenced(false);
    if (session !== this.#session) session.close();
  }

  #callsOn(session: GrpcClientSession): PendingCall[] {
    return [...this.#calls].filter((call) => call.session === session);
  }
}
