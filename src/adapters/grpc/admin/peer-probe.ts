/**
 * Asks whether a peer is ready, for a node that has no links because its store is not open. It uses the health service,
 * which needs no token, because any machine may have taken over a peer's former address.
 */
import type { Tls } from '../../../ports/tls.js';
import { createDialer } from '../tls.js';
import { nodeServiceName } from '../unary/health.js';
import { AdminConnection } from './admin-connection.js';
import { runAfterDnsLookup } from './channel-target.js';

const TIMEOUT_MS = 2_000;
const HEALTH_CHECK_PATH = '/grpc.health.v1.Health/Check';
/** The encoding of a HealthCheckResponse whose status is SERVING. */
const SERVING = Buffer.from([0x08, 0x01]);
const SERVICE_FIELD_TAG = 0x0a;

/** Whether the peer is ready at any of its addresses, of which the first is the most recent. */
export async function isPeerReady(
  { cluster, node }: { readonly cluster: string; readonly node: string },
  addresses: readonly string[],
  tls: Tls | undefined,
): Promise<boolean> {
  const isReadyAt = async (address: string, index: number): Promise<boolean | undefined> =>
    (await isServing(address, tls, nodeServiceName(cluster, node))) ??
    // A node before 0.6.0 cannot confirm its name, so only the most recent address counts.
    (index === 0 && (await isServing(address, tls, '')));
  return (await Promise.all(addresses.map(isReadyAt))).includes(true);
}

/** Returns undefined if the check fails, as it does for an unknown service. */
async function isServing(address: string, tls: Tls | undefined, service: string): Promise<boolean | undefined> {
  const name = Buffer.from(service);
  // A varint of two bytes holds any length that the server allows.
  const request = Buffer.from([SERVICE_FIELD_TAG, 0x80 | (name.length & 0x7f), name.length >> 7, ...name]);
  const connection = new AdminConnection(address, createDialer({ tls })(address));
  let serves: boolean | undefined;
  try {
    await runAfterDnsLookup(address, () =>
      connection.call(HEALTH_CHECK_PATH, request, TIMEOUT_MS, (reply) => (serves = reply.equals(SERVING))),
    );
    return serves;
  } catch {
    return undefined;
  } finally {
    connection.close();
  }
}
