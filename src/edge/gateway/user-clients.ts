/** Pool with one SDK client per user, so that nodes enforce each user's permissions and users never share a cache. */
import type { Client } from '../../client/client.js';
import { FulcrumError } from '../../core/errors.js';

/** Maximum number of pooled clients. */
const USERS_MAX = 64;

/** A token that no user has. */
const NOBODY = ':';

interface Kept {
  readonly client: Promise<Client>;
  calls: number;
}

/**
 * Connects the client for anonymous requests. It uses an invalid token, so that it cannot inherit the server's own
 * credentials. Returns undefined if the cluster requires authentication.
 */
export async function clientOfNobody(connect: (token: string) => Promise<Client>): Promise<Client | undefined> {
  try {
    return await connect(NOBODY);
  } catch (error) {
    if (error instanceof FulcrumError && error.code === 'UNAUTHENTICATED') return undefined;
    throw error;
  }
}

export class UserClients {
  /** Clients by token, least recently used first. */
  readonly #kept = new Map<string, Kept>();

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
    const closing = [...this.#kept.values()].map(async ({ client }) => (await client).close());
    await Promise.allSettled(closing);
  }

  #of(token: string): Kept {
    const kept = this.#kept.get(token) ?? this.#add(token);
    this.#kept.delete(token);
    this.#kept.set(token, kept);
    return kept;
  }

  #add(token: string): Kept {
    if (this.#kept.size >= USERS_MAX) this.#makeRoom();
    const client = this.connect(token);
    const kept = { client, calls: 0 };
    // Do not cache failed connections, such as those with a wrong token.
    client.catch(() => this.#kept.delete(token));
    return kept;
  }

  #makeRoom(): void {
    const idle = [...this.#kept].find(([, { calls }]) => calls === 0);
    if (idle === undefined) {
      const message = `The limit of ${USERS_MAX} concurrent users has been reached. Nothing was done; try again in a moment.`;
      throw new FulcrumError({ code: 'OVERLOADED', message, definite: true, retryable: true, retryAfterMs: 1_000 });
    }
    this.#kept.delete(idle[0]);
    void idle[1].client.then((client) => client.close());
  }
}
