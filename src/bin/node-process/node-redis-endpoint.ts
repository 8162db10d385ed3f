/** Runs a node's built-in Redis endpoint, if the cluster file configures one. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { ClusterFile } from '../../adapters/cluster-file/cluster-file.js';
import { parseAddress } from '../../core/cluster-file/address.js';
import type { NodeTopology } from '../../core/cluster-file/topology.js';
import { messageOf } from '../../core/errors.js';
import type { Log } from '../../ports/log.js';
import type { Tls } from '../../ports/tls.js';
import type { RedisEndpoint } from '../redis-endpoint.js';
import type { InProcessClientDeps } from './in-process-client.js';

const RETRY_DELAY_MS = 250;
/** An arbitrary key that is read to check that the cluster responds. */
const PROBE_KEY = 'redis';

/** Opens the endpoint in the background, retrying until the cluster responds. Returns a function that closes it. */
export function openNodeRedisEndpoint(
  { topology: { nodes } }: ClusterFile,
  self: NodeTopology,
  pipes: InProcessClientDeps['pipes'],
  tls: Tls | undefined,
  log: Log,
): () => Promise<void> {
  const { redis, listen } = self;
  const address = parseAddress(redis);
  if (address === undefined) return () => Promise.resolve();
  const end = new AbortController();
  const where = { host: listen ?? address.host, port: address.port, tls, log };
  const open = async (): Promise<RedisEndpoint | undefined> => {
    for (let said = ''; !end.signal.aborted;) {
      try {
        // Load the Redis modules lazily, because most nodes have no Redis endpoint.
        const [{ openRedisEndpoint }, { connectInProcess }] = await Promise.all([
          import('../redis-endpoint.js'),
          import('./in-process-client.js'),
        ]);
        const connectAs = (token: string): ReturnType<typeof connectInProcess> =>
          connectInProcess({ self, nodes, tls, pipes }, 'redis', token);
        // Test a read before opening the Redis port, because a node rejects all requests just after it starts.
        const endpoint = await openRedisEndpoint({ connectAs, ...where }, (nobody) =>
          nobody?.get(PROBE_KEY).then(ignoreResult),
        );
        log.info({ redis }, "The node's Redis endpoint is listening");
        return endpoint;
      } catch (error) {
        // The cluster may still be starting. Retry, and log only when the error changes.
        if (said !== messageOf(error)) log.warn({ redis, error }, 'The Redis port is not open yet');
        said = messageOf(error);
        await sleep(RETRY_DELAY_MS, undefined, { signal: end.signal, ref: false }).catch(() => undefined);
      }
    }
    return undefined;
  };
  const opening = open();
  return async () => {
    end.abort();
    await (await opening)?.close();
  };
}

function ignoreResult(): void {}
