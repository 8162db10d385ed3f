/** Pool with one SDK client per user, so that nodes enforce each user's permissions and users never share a cache. */
import type { Client } from '../../client/client.js';
import { FulcrumError } from '../../core/errors.js';

/** Maximum number of pooled clients. */
const USERS_MAX = 64;

/** Authentication token for anonymous connections. Its name and secret are empty, so it matches no user. */
const ANONYMOUS_TOKEN = ':';

interface PooledClient {
  readonly client: Promise<Client>;
  calls: number;
}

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
  /** Clients by token, least recently used first. */
  readonly #pool = new Map<string, PooledClient>();

  constructor(private readonly connect: (token: string) => Promise<Client>) {}

  async use<T>(token: string, run: (client: Client) => Promise<T>): Promise<T> {
    const kept = this.#of(token);
    kept.calls += 1;
    try {
      return await run(await kept.client);
    } finally {
      kept.calls -= 1;
    }
  }

  async close(): Promise<void> {
    // Clients that could not connect have nothing to close.
    const closing = [...this.#pool.values()].map(async ({ client }) => (await client).close());
    await Promise.allSettled(closing);
  }

  #of(token: string): PooledClient {
    const kept = this.#pool.get(token) ?? this.#add(token);
    this.#pool.delete(token);
    this.#pool.set(token, kept);
    return kept;
  }

  #add(token: string): PooledClient {
    if (this.#pool.size >= USERS_MAX) this.#evictIdle();
    const client = this.connect(token);
    const kept = { client, calls: 0 };
    // Do not cache failed connections, such as those with a wrong token.
    client.catch(() => this.#pool.delete(token));
    return kept;
  }

  #evictIdle(): void {
    const idle = [...this.#pool].find(([, { calls }]) => calls === 0);
    if (idle === undefined) {
      const message = `The limit of ${USERS_MAX} concurrent users has been reached. Nothing was done; try again in a moment.`;
      throw new FulcrumError({ code: 'OVERLOADED', message, definite: true, retryable: true, retryAfterMs: 1_000 });
    }
    this.#pool.delete(idle[0]);
    void idle[1].client.then((client) => client.close());
  }
}
