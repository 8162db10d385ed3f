/**
 * Checks a peer without a link: while this node's store is not open, or before the peer joins. It uses the health
 * service, which needs no token, because any machine may have taken over a peer's former address.
 */
import { FulcrumError, messageOf } from '../../../core/errors.js';
import type { Tls } from '../../../ports/tls.js';
import { describeGrpcError } from '../grpc-errors.js';
import { createPeerDialer } from '../tls.js';
import { nodeServiceName } from '../unary/health.js';
import { AdminConnection } from './admin-connection.js';
import { runAfterDnsLookup } from './channel-target.js';

const TIMEOUT_MS = 2_000;
const HEALTH_CHECK_PATH = '/grpc.health.v1.Health/Check';
/** The encodings of a HealthCheckResponse with these statuses. */
const SERVING = Buffer.from([0x08, 0x01]);
const SERVICE_UNKNOWN = Buffer.from([0x08, 0x03]);
const SERVICE_FIELD_TAG = 0x0a;

interface Peer {
  readonly cluster: string;
  readonly node: string;
}

/** Whether the peer is ready at any of its addresses. */
export async function isPeerReady(
  { cluster, node }: Peer,
  addresses: readonly string[],
  tls: Tls | undefined,
): Promise<boolean> {
  const isReadyAt = (address: string): Promise<boolean> =>
    checkHealth(address, tls, nodeServiceName(cluster, node)).then(
      (reply) => reply.equals(SERVING),
      () => false,
    );
  return (await Promise.all(addresses.map(isReadyAt))).includes(true);
}

/** Returns why no address leads to this node with a valid certificate, or undefined if one does. It need not be ready. */
export async function dialProblem(
  { cluster, node }: Peer,
  addresses: readonly string[],
  tls: Tls | undefined,
): Promise<string | undefined> {
  const problemAt = (address: string): Promise<string | undefined> =>
    checkHealth(address, tls, nodeServiceName(cluster, node)).then(
      (reply) => (reply.equals(SERVICE_UNKNOWN) ? `${address}: another node answers there` : undefined),
      (error: unknown) =>
        `${address}: ${error instanceof FulcrumError ? messageOf(error.cause) : describeGrpcError(error)}`,
    );
  const problems = await Promise.all(addresses.map(problemAt));
  return problems.includes(undefined) ? undefined : problems.at(-1);
}

async function checkHealth(address: string, tls: Tls | undefined, service: string): Promise<Buffer> {
  const name = Buffer.from(service);
  // A varint of two bytes holds any length that the server allows.
  const request = Buffer.from([SERVICE_FIELD_TAG, 0x80 | (name.length & 0x7f), name.length >> 7, ...name]);
  const connection = new AdminConnection(address, createPeerDialer(tls)(address));
  let answer: Buffer = Buffer.alloc(0);
  try {
    await runAfterDnsLookup(address, () =>
      connection.call(HEALTH_CHECK_PATH, request, TIMEOUT_MS, (reply) => (answer = Buffer.from(reply))),
    );
    return answer;
  } finally {
    connection.close();
  }
}
