/** Starts the console's HTTP server, and reconnects the console when the cluster's membership changes. */
import { randomBytes } from 'node:crypto';
import { isDeepStrictEqual } from 'node:util';
import type { Network } from '../../../chaos/network.js';
import { nextFreePort } from '../../../cluster/processes/ports.js';
import { certificateHostNames } from '../../adapters/cluster-file/certificate-files.js';
import type { ClusterFile } from '../../adapters/cluster-file/cluster-file.js';
import { clientCredentials } from '../../adapters/cluster-file/tls-files.js';
import { AdminPool } from '../../adapters/grpc/admin/admin-pool.js';
import { memoryScale } from '../../adapters/system/machine-memory.js';
import { systemClock } from '../../adapters/system/system-clock.js';
import { startConsoleServer } from '../../console/console-server.js';
import { UploadBudget } from '../../core/limits/upload-budget.js';
import type { Credentials, Tls } from '../../ports/tls.js';
import { pollMembership } from '../cluster/membership-poll.js';
import { connectConsole } from './connect-console.js';
import { followTarget, type ConsoleTarget, type TargetSource } from './console-target.js';

const CONSOLE_PORT_FIRST = 7600;
const TOKEN_BYTES = 24;

interface ListenOptions {
  readonly host?: string | undefined;
  /** TLS certificate for serving the console over HTTPS to other machines. */
  readonly tls?: Tls | undefined;
  /** Port to listen on; 0 picks a free port. Default: the first free port from {@link CONSOLE_PORT_FIRST}. */
  readonly port?: number | undefined;
}

interface StartConsoleOptions extends ListenOptions {
  readonly cluster: ClusterFile;
  /** The cluster's proxies, or undefined if it runs without them. */
  readonly network: Network | undefined;
}

interface ServeConsoleOptions extends ListenOptions {
  readonly source: TargetSource;
  readonly credentials: Credentials;
  readonly isStandalone: boolean;
}

export interface RunningConsole {
  /** The console's URL, including its access token. */
  readonly url: string;
  /** The cluster as it was when the console started. */
  readonly target: ConsoleTarget;
  close(): Promise<void>;
}

/** Starts the console of a cluster that this process runs, with the demo load on. */
export async function startConsole({ cluster, network, ...listen }: StartConsoleOptions): Promise<RunningConsole> {
  const credentials = await clientCredentials(cluster);
  const pool = new AdminPool(credentials);
  const source = followTarget(pool, { seeds: [], credentials, cluster }, network?.url);
  try {
    const running = await serveConsole({ ...listen, source, credentials, isStandalone: false });
    return { ...running, close: () => running.close().finally(() => pool.close()) };
  } catch (error) {
    pool.close();
    throw error;
  }
}

/** Starts a console. Rejects with the socket error if the server cannot listen. */
export async function serveConsole(options: ServeConsoleOptions): Promise<RunningConsole> {
  const { source, credentials, isStandalone, host, tls } = options;
  let target = await source();
  let shown = await connectConsole(target, credentials, isStandalone);
  const token = randomBytes(TOKEN_BYTES).toString('base64url');
  const port = options.port ?? (await nextFreePort(CONSOLE_PORT_FIRST, new Set()));
  const listen = { host, port, tls, allowedHosts: tls && certificateHostNames(tls.cert) };
  const uploads = new UploadBudget(systemClock, memoryScale());
  const server = await startConsoleServer({ ...shown, ...listen, token, uploads }).catch(async (error: unknown) => {
    await shown.console.close();
    await shown.disconnect();
    throw error;
  });
  const follow = async (): Promise<void> => {
    const next = await source();
    if (isDeepStrictEqual(topologySignature(next), topologySignature(target))) return;
    const before = shown;
    shown = await connectConsole(next, credentials, isStandalone);
    target = next;
    await shown.console.control({ do: 'load', settings: before.console.view().load });
    server.show(shown);
    await before.console.close();
    await before.disconnect();
  };
  // A poll can fail because a joining node's proxies do not exist yet.
  const stopFollowing = pollMembership(follow);
  return {
    url: server.url,
    target,
    close: async () => {
      await stopFollowing();
      await server.close();
      await shown.disconnect();
    },
  };
}

/** The parts of a target whose change requires a new console. */
function topologySignature({ name, replicas, nodes, local }: ConsoleTarget): unknown {
  return [name, replicas, nodes, local?.cluster.topology.nodes.map(({ id, http }) => [id, http]), local?.proxyUrl];
}
