/** The diagnostic events of a client. */
import type { FulcrumError } from '../core/errors.js';
import type { Clock } from '../ports/clock.js';
import type { BreakerState } from './resilience/circuit-breaker.js';

/** An event passed to `client.onEvent` listeners. `operation` is a description such as `put of "greeting"`. */
export type ClientEvent =
  /** A node's circuit breaker changed state. Times in `to` are on the clock of `performance.now()`. */
  | { readonly kind: 'breaker'; readonly node: string; readonly from: BreakerState['kind']; readonly to: BreakerState }
  /** An attempt failed. The call is retried after `pauseMs`, on another node if possible. */
  | {
      readonly kind: 'retry';
      readonly operation: string;
      readonly node: string | undefined;
      readonly attempt: number;
      readonly pauseMs: number;
      readonly reason: FulcrumError;
    }
  /** A call had no reply after `afterMs`, so it was also sent to `node`. */
  | { readonly kind: 'hedge'; readonly operation: string; readonly node: string; readonly afterMs: number }
  /**
   * A call for a key whose primary is `node` went to `to` instead. `why` is `unreachable` (no working connection),
   * `breaker` (circuit breaker open), `minority` (the node has no quorum) or `slow` (the node, or this client's link to
   * it, is slow). Emitted once until the next `failback`.
   */
  | {
      readonly kind: 'failover';
      readonly node: string;
      readonly to: string;
      readonly why: 'unreachable' | 'breaker' | 'minority' | 'slow';
    }
  /** `node` has recovered, so calls for its keys are no longer redirected to other replicas. */
  | { readonly kind: 'failback'; readonly node: string }
  /** A call is waiting for the client's rate limit, behind `waiting` other calls. */
  | { readonly kind: 'throttle'; readonly operation: string; readonly waiting: number }
  /** The connection to a node was established, was lost, stopped responding, or recovered. */
  | { readonly kind: 'connection'; readonly node: string; readonly connected: true }
  | { readonly kind: 'connection'; readonly node: string; readonly connected: false; readonly reason: Error }
  /** `node` rejected the client's credentials, for example after a token rotation. Emitted on every rejection. */
  | { readonly kind: 'unauthenticated'; readonly node: string; readonly reason: FulcrumError }
  /** The cluster's policy or membership changed. */
  | { readonly kind: 'cluster'; readonly policy: string; readonly nodes: readonly string[] };

export type ClientListener = (event: ClientEvent) => void;

export class Events {
  readonly #listeners = new Set<ClientListener>();

  constructor(private readonly clock: Clock) {}

  /** Whether there are any listeners. Callers check this to avoid building unused events. */
  get isHeard(): boolean {
    return this.#listeners.size > 0;
  }

  /** Adds a listener and returns a function that removes it. */
  listen(listener: ClientListener): () => void {
    this.#listeners.add(listener);
    return () => void this.#listeners.delete(listener);
  }

  /** Emits an event. Listeners are called asynchronously, so a listener that throws cannot affect a call. */
  emit(event: ClientEvent): void {
    for (const listener of this.#listeners) this.clock.defer(() => listener(event));
  }
}
