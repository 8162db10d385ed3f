/**
 * Closes an HTTP/2 connection whose other end has disappeared. Any arriving byte counts as a response, because on a
 * slow link the answer to a ping can be queued behind megabytes of data.
 */
import type { Http2Session } from 'node:http2';

interface KeepaliveTimes {
  /** The interval between pings. */
  readonly intervalMs: number;
  /** How long an otherwise idle connection may take to answer a ping. */
  readonly timeoutMs: number;
}

/**
 * Traffic checks per ping interval. Silence is measured by counting checks instead of reading the clock, so that a
 * pause of this process does not time a connection out.
 */
const CHECKS_PER_INTERVAL = 10;

/** Pings and monitors a connected session until it closes. */
export function keepAlive(session: Http2Session, { intervalMs, timeoutMs }: KeepaliveTimes): void {
  const periodMs = intervalMs / CHECKS_PER_INTERVAL;
  let last = trafficOf(session);
  let checks = 0;
  let silentMs = 0;
  const timer = setInterval(() => {
    // A destroyed session emits `close` later, so the timer can still fire.
    if (session.destroyed) return;
    const now = trafficOf(session);
    // Node stops reading from a session while a write is blocked, so the progress of that write counts too.
    const hasMoved = now.read !== last.read || (last.blocked > 0 && now.blocked !== last.blocked);
    last = now;
    checks += 1;
    silentMs = hasMoved ? periodMs : silentMs + periodMs;
    if (silentMs >= intervalMs + timeoutMs) session.destroy(new Error('a ping was not answered'));
    // Ping even if earlier pings are unanswered: during a download, the other end receives nothing else.
    else if (checks % CHECKS_PER_INTERVAL === 0) session.ping(() => undefined);
  }, periodMs).unref();
  session.on('error', () => undefined);
  session.once('close', () => clearInterval(timer));
}

/** Node's native socket handle. The handle of a TLS socket has the TCP handle as its parent. */
interface SocketHandle {
  readonly writeQueueSize?: number;
  readonly _parent?: SocketHandle;
}

/** Returns the bytes read so far, and the written bytes that the kernel has not accepted yet. */
function trafficOf(session: Http2Session): { readonly read: number; readonly blocked: number } {
  const socket = session.socket as { readonly bytesRead: number; readonly _handle?: SocketHandle } | undefined;
  const handle = socket?.['_handle'];
  return { read: socket?.bytesRead ?? 0, blocked: (handle?.['_parent'] ?? handle)?.writeQueueSize ?? 0 };
}
