/** Pool with one SDK client per user, so that nodes enforce each user's permissions and users never share a cache. */
import type { Client } from '../../client/client.js';
import { FulcrumError } from '../../core/errors.js';

/** Maximum number of pooled clients. */
const USERS_MAX = 64;

/** Authentication token for anonymous connections. Its name and secret are empty, so it matches no user. */
const ANONYMOUS_TOKEN = ':';

interface PooledClient {
  readonly token: string;
  readonly client: Promise<Client>;
  calls: number;
  streams: number;
}

/** Keeps a client open for a stream until `signal` aborts, even if the client is evicted. */
type KeepOpen = (signal: AbortSignal) => void;

/**
 * Connects the client for anonymous requests. It uses an invalid token, so that it cannot inherit the server's own
 * credentials. Returns undefined if the cluster requires authentication.
 */
export async function connectAnonymously(connect: (token: string) => Promise<Client>): Promise<Client | undefined> {
  try {
    return await connect(ANONYMOUS_TOKEN);
  } catch (error) {
    if (error instanceof FulcrumError && error.code === 'UNAUTHENTICATED') return undefined;
    throw error;
  }
}

export class UserClients {
  /** The open clients by token: those in `#pool`, and evicted ones that still serve a stream. */
  readonly #clientsByToken = new Map<string, PooledClient>();
  /** The clients that count towards the limit, least recently used first. */
  readonly #pool = new Set<PooledClient>();

  constructor(private readonly connect: (token: string) => Promise<Client>) {}

  /** Runs `run` with the token's client, which is not evicted meanwhile. */
  async use<T>(token: string, run: (client: Client, keepOpen: KeepOpen) => Promise<T>): Promise<T> {
    const kept = this.#acquireClient(token);
    kept.calls += 1;
    try {
      return await run(await kept.client, (signal) => this.#keepOpen(kept, signal));
    } finally {
      kept.calls -= 1;
    }
  }

  async close(): Promise<void> {
    // Clients that could not connect have nothing to close.
    const closing = [...this.#clientsByToken.values()].map(async ({ client }) => (await client).close());
    await Promise.allSettled(closing);
  }

  #acquireClient(token: string): PooledClient {
    const known = this.#clientsByToken.get(token);
    if (known !== undefined) this.#pool.delete(known);
    if (this.#pool.size >= USERS_MAX) this.#evictIdle();
    const kept = known ?? this.#add(token);
    this.#pool.add(kept);
    return kept;
  }

  #add(token: string): PooledClient {
    const kept = { token, client: this.connect(token), calls: 0, streams: 0 };
    this.#clientsByToken.set(token, kept);
    // Do not cache failed connections, such as those with a wrong token.
    kept.client.catch(() => {
      this.#clientsByToken.delete(token);
      this.#pool.delete(kept);
    });
    return kept;
  }

  #keepOpen(kept: PooledClient, signal: AbortSignal): void {
    if (signal.aborted) return;
    kept.streams += 1;
    signal.addEventListener('abort', () => {
      kept.streams -= 1;
      this.#closeIfUnused(kept);
    });
  }

  #evictIdle(): void {
    const idle = [...this.#pool].find(({ calls }) => calls === 0);
    if (idle === undefined) {
      const message = `The limit of ${USERS_MAX} concurrent users has been reached. Nothing was done; try again in a moment.`;
      throw new FulcrumError({ code: 'OVERLOADED', message, definite: true, retryable: true, retryAfterMs: 1_000 });
    }
    this.#pool.delete(idle);
    // A client that stays open for a stream gives up its cache, so that the limit still bounds the cached data.
    if (idle.streams > 0) void idle.client.then((client) => client.nearCache?.invalidate());
    this.#closeIfUnused(idle);
  }

  #closeIfUnused(kept: PooledClient): void {
    if (kept.streams > 0 || this.#pool.has(kept)) return;
    this.#clientsByToken.delete(kept.token);
    void kept.client.then((client) => client.close());
  }
}
