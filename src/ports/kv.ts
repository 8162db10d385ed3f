import type { Identity } from './access.js';
import type { GetRequest, Reply, Request, ValueReply } from '../core/requests/request.js';

/** What a node tells a client about the requests that it has not answered yet. */
export interface LoadReport {
  /** How long the connection's requests wait to be admitted. */
  readonly queuedMs: number;
  /** Whether the node has completed a write lately, is short of CPU time, or has requests that wait for a transaction's lock. */
  readonly isWriting: boolean;
}

export const NO_LOAD: LoadReport = { queuedMs: 0, isWriting: false };

/** The origin of a request. Only `who` is authenticated. */
export interface Caller {
  /** The client name used for rate limiting. */
  readonly client: string;
  /** The caller's host:port, used to count its requests in flight. */
  readonly connection: string;
  /** The authenticated user; undefined if authentication is disabled. */
  readonly who?: Identity | undefined;
  /** True if the caller may repeat an operation ID after the operation lifetime, as a unary gRPC client may. */
  readonly keepsOperationIds?: boolean | undefined;
  /**
   * Called several times a second while the connection has unanswered requests. A caller that takes these reports slows
   * down under overload, and refuses its oldest calls itself.
   */
  readonly onLoad?: ((report: LoadReport) => void) | undefined;
}

/**
 * A node's key-value interface. Every request gets exactly one reply, even on failure. The server that receives a
 * request must first validate its key, value and range (core/limits).
 */
export interface Kv {
  /** Runs a request. Pass `caller` to apply per-client limits and permissions. */
  execute(request: Request, done: (reply: Reply) => void, caller?: Caller): void;
  /** A synchronous fast path for reads served from memory. If it returns undefined, call `execute` instead. */
  tryLocalRead?(request: GetRequest, caller?: Caller): ValueReply | undefined;
}
