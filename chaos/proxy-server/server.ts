/**
 * An embedded server compatible with Toxiproxy 2.12.0 (https://github.com/Shopify/toxiproxy). It is written from
 * Toxiproxy's behaviour, and the conformance tests run against both. Differences:
 *
 * - Proxies listen and connect on loopback only. An empty host means loopback rather than all interfaces.
 * - The version is 2.12.0+fulcrum. There is no configuration file, seed, X-Toxiproxy-Request-Id header or /metrics.
 * - The text after "bad request body: " differs, and trailing data after a JSON body is rejected.
 * - Toxic changes apply immediately even if the receiver is not reading. Toxiproxy waits, and drops data after 5 s.
 * - Removing reset_peer closes connections with a pending reset immediately.
 * - A negative bandwidth counts as 0. Slicer delays below 1 ms accumulate until they reach 1 ms.
 * - The API's paths start with a secret, because a redirected proxy would reveal the tokens of its clients.
 * - The Host header must be an IP address or a name of this machine, to prevent DNS rebinding.
 */
import { randomBytes } from 'node:crypto';
import { createServer } from 'node:http';
import { close, listen } from '../../src/edge/http-server.js';
import { serve } from './http-api.js';
import { Proxies } from './proxies.js';

interface ProxyServer {
  /** The URL of the server's Toxiproxy-compatible HTTP API. */
  readonly url: string;
  /** Stops the server and all proxies, and closes their connections. */
  close(): Promise<void>;
}

/** Starts the server; port 0 selects a free port. Rejects if the address cannot be bound. */
export async function startProxyServer({ host = '127.0.0.1', port = 0 } = {}): Promise<ProxyServer> {
  const proxies = new Proxies();
  const base = `/${randomBytes(18).toString('base64url')}`;
  const server = createServer((request, response) => void serve(proxies, base, request, response));
  const own = await listen(server, port, host);
  return {
    url: `http://${host}:${own}${base}`,
    close: async () => {
      await proxies.close();
      await close(server);
    },
  };
}
