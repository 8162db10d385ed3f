/** Opens TCP connections to nodes and classifies connection failures. */
import { connect, isIP, type LookupFunction, type Socket } from 'node:net';
import type { HostPort } from '../../core/cluster-file/address.js';
import type { L4CheckResult } from './l4-health.js';

/**
 * Result of connecting to a node. A failure counts against the node's health through `finding`, which is undefined if
 * the balancer itself ran out of resources.
 */
export type L4DialResult =
  | { readonly kind: 'connected'; readonly socket: Socket }
  | { readonly kind: 'failed'; readonly finding: Exclude<L4CheckResult, { kind: 'ok' }> | undefined };

export interface L4DialOptions {
  /** The time limit, which starts once the host name is resolved. */
  readonly timeoutMs: number;
  readonly lookup?: LookupFunction | undefined;
}

/** Errors caused by a local shortage of file descriptors, ports or memory. */
const LOCAL_FAILURES: readonly string[] = ['EMFILE', 'ENFILE', 'EADDRNOTAVAIL', 'ENOBUFS', 'ENOMEM'];

/** Connects to a node and never rejects. The caller must handle later errors on the socket. */
export function dialNode(address: HostPort, { timeoutMs, lookup }: L4DialOptions): Promise<L4DialResult> {
  return new Promise((resolve) => {
    const socket = connect({ ...address, lookup, allowHalfOpen: true, noDelay: true });
    const finish = (dialled: L4DialResult): void => {
      cancel();
      socket.off('connect', connected);
      if (dialled.kind === 'failed') socket.destroy();
      resolve(dialled);
    };
    const connected = (): void => finish({ kind: 'connected', socket });
    const cancel = startSocketTimeout(socket, address, timeoutMs, () => {
      finish({
        kind: 'failed',
        finding: { kind: 'failed', reason: `connecting to the node timed out after ${timeoutMs} ms`, timedOut: true },
      });
    });
    socket.once('connect', connected);
    // Keep this listener, so that an error cannot crash the process before the caller adds its own.
    socket.on('error', (error: NodeJS.ErrnoException) =>
      finish({ kind: 'failed', finding: classifyConnectError(error) }),
    );
  });
}

function classifyConnectError({
  code = 'an error',
  message,
}: NodeJS.ErrnoException): Exclude<L4CheckResult, { kind: 'ok' }> | undefined {
  if (LOCAL_FAILURES.includes(code)) return undefined;
  if (code === 'ECONNREFUSED') return { kind: 'refused', reason: 'connection refused' };
  return { kind: 'failed', reason: `cannot connect to the node: ${message === '' ? code : message}` };
}

/**
 * Calls `run` after the timeout, once pending I/O has been handled, and returns a cancel function. After a process
 * stall, timers fire before socket events, so a plain timer would fail a node that responded in time. The timeout
 * starts when the socket has resolved its host name.
 */
export function startSocketTimeout(socket: Socket, { host }: HostPort, timeoutMs: number, run: () => void): () => void {
  let immediate: NodeJS.Immediate | undefined;
  let timer: NodeJS.Timeout | undefined;
  const start = (): void => void (timer = setTimeout(() => (immediate = setImmediate(run)), timeoutMs));
  if (isIP(host) === 0) socket.once('lookup', start);
  else start();
  return () => {
    socket.off('lookup', start);
    clearTimeout(timer);
    clearImmediate(immediate);
  };
}
