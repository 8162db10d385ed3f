/** A client pinned to one node, without failover, so that the console shows that node's own responses. */
import type { PinnedClient } from '../../console/ports.js';
import { permanentRefusal, type FulcrumError } from '../../core/errors.js';
import type { Client } from '../../index.js';
import { connectForServer } from '../server-client.js';
import type { Credentials } from '../../ports/tls.js';

/** Request timeout, kept short so that the web console shows failures promptly. */
const TIMEOUT_MS = 2_000;
/** Minimum delay before reconnecting to an unreachable node. */
const RECONNECT_MS = 500;

interface ClosablePinnedClient extends PinnedClient {
  close(): Promise<void>;
}

export function createPinnedClient(node: string, address: string, credentials?: Credentials): ClosablePinnedClient {
  let client: Promise<Client> | undefined;
  const connected = (): Promise<Client> => {
    client ??= connectForServer({
      nodes: [address],
      ...credentials,
      discover: false,
      name: `console-${node}`,
      timeoutMs: TIMEOUT_MS,
      // Retries, circuit breaking and hedging would hide the node's actual response.
      retryBudget: false,
      breaker: false,
      hedge: false,
    }).catch((error: unknown) => {
      setTimeout(() => (client = undefined), RECONNECT_MS).unref();
      throw error;
    });
    return client;
  };
  return {
    node,
    get: async (key, options) => (await connected()).get(key, options),
    put: async (key, value, options) => (await connected()).put(key, value, options),
    close: async () => {
      const open = client;
      client = Promise.reject(consoleClosedError());
      client.catch(() => undefined);
      await open?.then((one) => one.close()).catch(() => undefined);
    },
  };
}

function consoleClosedError(): FulcrumError {
  return permanentRefusal('UNAVAILABLE', 'The console has been closed. Nothing was sent.');
}
