/** Keeps one Admin connection per address. */
import { messageOf, retryableRefusal, FulcrumError } from '../../../core/errors.js';
import type { Credentials } from '../../../ports/tls.js';
import { ServerValueCodec } from '../../wire/server-value-codec.js';
import { AdminClient } from './admin-client.js';

export class AdminPool {
  readonly #clients = new Map<string, AdminClient>();
  readonly #codec = new ServerValueCodec();

  constructor(private readonly credentials: Credentials | undefined) {}

  at(address: string): AdminClient {
    const client = this.#clients.get(address) ?? new AdminClient(address, this.#codec, this.credentials);
    this.#clients.set(address, client);
    return client;
  }

  close(): void {
    for (const client of this.#clients.values()) client.close();
  }
}

/** Resolves with the first reply. If all calls fail, rejects with a node's refusal in preference to a network error. */
export async function firstReply<T>(calls: Iterable<Promise<T>>): Promise<T> {
  try {
    return await Promise.any(calls);
  } catch (error) {
    const errors: unknown[] = (error as AggregateError).errors;
    const refusal = errors.find((one): one is FulcrumError => one instanceof FulcrumError && !one.retryable);
    const message = `No node answers. ${messageOf(errors[0])} Check the addresses and TLS options, and that the nodes run.`;
    throw refusal ?? retryableRefusal('UNAVAILABLE', message, error);
  }
}
