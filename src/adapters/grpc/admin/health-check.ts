/** Asks a node's standard gRPC health service, which needs no user, whether the node is ready. */
import type { Credentials } from '../../../ports/tls.js';
import { createDialer } from '../tls.js';
import { AdminConnection } from './admin-connection.js';
import { runAfterDnsLookup } from './channel-target.js';

const HEALTH_CHECK_PATH = '/grpc.health.v1.Health/Check';
/** The encoding of a HealthCheckResponse whose status is SERVING. */
const SERVING = Buffer.from([0x08, 0x01]);

/** Returns false for any failure. */
export async function isServing(address: string, credentials: Credentials, timeoutMs: number): Promise<boolean> {
  const connection = new AdminConnection(address, createDialer(credentials)(address));
  let reply: Buffer | undefined;
  try {
    await runAfterDnsLookup(address, () =>
      connection.call(HEALTH_CHECK_PATH, Buffer.alloc(0), timeoutMs, (bytes) => (reply = bytes)),
    );
    return reply?.equals(SERVING) === true;
  } catch {
    return false;
  } finally {
    connection.close();
  }
}
