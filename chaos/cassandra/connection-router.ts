/**
 * Routes each connection to a Cassandra node through the proxy for its sender. A Cassandra node broadcasts one address
 * to all peers, so the router identifies the sender from the connection's handshake.
 *
 * It runs as a separate process, so that a busy test does not delay traffic. Its argument is a JSON list of listeners.
 */
import { once } from 'node:events';
import { connect, createServer, type Socket } from 'node:net';
import { parseAddress } from '../../src/core/cluster-file/address.js';
import { reportReady } from '../ready-report.js';

export interface Route {
  /** The host:port to listen on. */
  readonly listen: string;
  /** The upstream host:port, or a map from the sender's broadcast address to the upstream. */
  readonly leadsTo: string | Readonly<Record<string, string>>;
}

/** Byte range of the sender's IPv4 address in the internode handshake, after two 32-bit fields and a length byte. */
const SENDER_IP_BYTE_RANGE = { from: 9, to: 13 };

async function peekSenderIp(client: Socket): Promise<string> {
  for (;;) {
    const head = client.read(SENDER_IP_BYTE_RANGE.to) as Buffer | null;
    if (head === null) {
      await once(client, 'readable');
      continue;
    }
    client.unshift(head);
    return head.subarray(SENDER_IP_BYTE_RANGE.from, SENDER_IP_BYTE_RANGE.to).join('.');
  }
}

async function routeConnection(client: Socket, { leadsTo }: Route): Promise<void> {
  client.on('error', () => undefined);
  const address = typeof leadsTo === 'string' ? leadsTo : leadsTo[await peekSenderIp(client)];
  const at = parseAddress(address);
  if (at === undefined) return void client.destroy();
  const behind = connect({ ...at, noDelay: true });
  behind.on('error', () => undefined);
  behind.on('close', () => client.destroy());
  client.on('close', () => behind.destroy());
  client.pipe(behind).pipe(client);
}

const routes = JSON.parse(process.argv[2] ?? '[]') as readonly Route[];
for (const route of routes) {
  const server = createServer(
    { noDelay: true },
    (client) => void routeConnection(client, route).catch(() => client.destroy()),
  );
  await once(server.listen(parseAddress(route.listen)), 'listening');
}
reportReady('open');
// Exit with the parent process: stdin closes when the parent exits.
for (const event of ['end', 'close', 'error']) process.stdin.on(event, () => process.exit(0));
process.stdin.resume();
