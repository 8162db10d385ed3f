/** Asks whether a peer is ready, for a node that has no links because its store is not open. */
import type { NodeReport } from '../../../ports/admin.js';
import type { Credentials } from '../../../ports/tls.js';
import { ADMIN_SERVICE } from '../grpc-services.js';
import { createDialer } from '../tls.js';
import { AdminConnection } from './admin-connection.js';
import { runAfterDnsLookup } from './channel-target.js';

const TIMEOUT_MS = 2_000;
const HEALTH_CHECK_PATH = '/grpc.health.v1.Health/Check';
/** The encoding of a HealthCheckResponse whose status is SERVING. */
const SERVING = Buffer.from([0x08, 0x01]);

/**
 * Whether the peer is ready at any of its addresses, of which the first is the most recent. Another node may have taken
 * over an address, so an answer must name the peer.
 */
export async function isPeerReady(
  peer: Pick<NodeReport, 'cluster' | 'node'>,
  addresses: readonly string[],
  credentials: Credentials,
): Promise<boolean> {
  const { path, requestSerialize, responseDeserialize } = ADMIN_SERVICE['Status']!;
  const isReadyAt = async (address: string, index: number): Promise<boolean> => {
    const report = await ask<NodeReport>(address, credentials, path, requestSerialize({}), responseDeserialize);
    if (report !== undefined) return report.ready && report.cluster === peer.cluster && report.node === peer.node;
    // With TLS, nodes need not share a secret, so the peer may refuse the token. The health service needs none, but
    // does not name the node.
    const isServing = (reply: Buffer): boolean => reply.equals(SERVING);
    const { tls } = credentials;
    return index === 0 && (await ask(address, { tls }, HEALTH_CHECK_PATH, Buffer.alloc(0), isServing)) === true;
  };
  return (await Promise.all(addresses.map(isReadyAt))).includes(true);
}

/** Returns undefined for any failure. */
async function ask<Reply>(
  address: string,
  credentials: Credentials,
  path: string,
  request: Buffer,
  decode: (reply: Buffer) => Reply,
): Promise<Reply | undefined> {
  const connection = new AdminConnection(address, createDialer(credentials)(address));
  let reply: Reply | undefined;
  try {
    await runAfterDnsLookup(address, () =>
      connection.call(path, request, TIMEOUT_MS, (bytes) => (reply = decode(bytes))),
    );
    return reply;
  } catch {
    return undefined;
  } finally {
    connection.close();
  }
}
