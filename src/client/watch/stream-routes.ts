/** Chooses the address of each node's change stream: the node's own, or a seed address that may be a load balancer. */
import { isAuthFailure } from '../failures.js';
import type { NodePool } from '../nodes/node-pool.js';

type Members = NodePool['members'];

/** The number of consecutive failures to reach a node through a seed address before retries slow down. */
const ATTEMPTS_BEFORE_BACKOFF = 10;
const BACKOFF_MS = 5_000;

export class StreamRoutes {
  readonly #failures = new Map<string, { readonly count: number; readonly atMs: number }>();
  /** The node that last answered at each address. */
  readonly #lastNodeByAddress = new Map<string, string>();
  #hasBalancer = false;

  /**
   * Returns the address for a node's change stream, or undefined if no attempt should be made now. A node that is down
   * is not dialed until the client's main connection to it recovers, so thousands of watches do not each keep retrying.
   *
   * @param isNeeded - true if the watch could miss changes without more streams
   */
  addressOf({ id, pipe }: Members[number], members: Members, isNeeded: boolean, nowMs: number): string | undefined {
    // Also dial a node that rejected the client's credentials, so that the watch fails with the authentication error.
    if (pipe !== undefined && (pipe.open || isAuthFailure(pipe.problem))) return pipe.address;
    if (!isNeeded && !this.#hasBalancer) return undefined;
    const { count = 0, atMs = 0 } = this.#failures.get(id) ?? {};
    if (count >= ATTEMPTS_BEFORE_BACKOFF && nowMs - atMs < BACKOFF_MS) return undefined;
    const seeds = members.filter((member) => member.pipe?.fixed === true && member.pipe.open);
    return pipe?.fixed === true ? undefined : seeds[count % seeds.length]?.pipe?.address;
  }

  /** Whether the last attempt to stream from this node failed. */
  hasFailed(node: string): boolean {
    return this.#failures.has(node);
  }

  /** Whether so many attempts in a row have failed that the next one is unlikely to succeed. */
  keepsFailing(node: string): boolean {
    return (this.#failures.get(node)?.count ?? 0) >= ATTEMPTS_BEFORE_BACKOFF;
  }

  opened(node: string, address: string): void {
    this.#failures.delete(node);
    if ((this.#lastNodeByAddress.get(address) ?? node) !== node) this.#hasBalancer = true;
    this.#lastNodeByAddress.set(address, node);
  }

  failed(node: string, nowMs: number): void {
    this.#failures.set(node, { count: (this.#failures.get(node)?.count ?? 0) + 1, atMs: nowMs });
  }
}
