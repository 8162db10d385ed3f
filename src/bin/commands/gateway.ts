/** `fulcrum gateway`: connects to the cluster and runs the HTTP gateway until a stop signal. */
import { InvalidArgumentError, Option, type Command } from 'commander';
import { nextFreePort } from '../../../cluster/processes/ports.js';
import { certificateHostNames } from '../../adapters/cluster-file/certificate-files.js';
import { createLogger } from '../../adapters/system/logger.js';
import { memoryScale } from '../../adapters/system/machine-memory.js';
import { createMetrics } from '../../adapters/system/metrics.js';
import { systemClock } from '../../adapters/system/system-clock.js';
import { UploadBudget } from '../../core/limits/upload-budget.js';
import {
  ATTEMPT_TIMEOUT_MS,
  GATEWAY_PORT_FIRST,
  OPERATION_LIFETIME_MS,
  TOTAL_TIMEOUT_MS,
} from '../../core/defaults.js';
import { formatAddress, type HostPort } from '../../core/cluster-file/address.js';
import { isLoopback } from '../../core/access/insecure-bind.js';
import { parseOrigin } from '../../edge/gateway/cors.js';
import { startGateway } from '../../edge/gateway/gateway.js';
import { connectAnonymously, UserClients } from '../../edge/gateway/user-clients.js';
import type { Client, ConnectOptions } from '../../index.js';
import { connectForServer } from '../server-client.js';
import {
  addClientOptions,
  parseDuration,
  parseDurationOrZero,
  integerParser,
  type ClientFlags,
  trimmed,
} from '../arguments.js';
import { addClientZone, warnOfUnknownZone, type ZoneFlag } from '../client-zone.js';
import { locateNodes, loadServerTls } from '../cluster/locate-cluster.js';
import { checkSecureBind, endpointRisk, tokenCommand } from '../cluster/insecure-bind-check.js';
import { wrapListenErrors } from '../cluster/start-failure.js';
import { example, commandAction } from '../program.js';
import { runAsServer } from '../server-process.js';
import { waitForStopSignal } from '../stop-signals.js';
import type { Output } from '../terminal/output.js';

interface GatewayOptions extends ClientFlags, ZoneFlag {
  readonly port?: number | undefined;
  readonly host: string;
  readonly insecure?: boolean;
  readonly allowHost?: readonly string[] | undefined;
  readonly allowOrigin?: readonly string[] | undefined;
  /** Time limit for a request to the cluster, in milliseconds. */
  readonly timeout: number;
  /** How long a cached value is served as fresh. This and the next two durations are in milliseconds. */
  readonly maxAge: number;
  readonly staleWhileRevalidate: number;
  readonly staleIfError: number;
  readonly watch?: boolean | undefined;
  /** Size of the cache in MiB. */
  readonly cacheSize: number;
}

const PORT_MAX = 65_535;
const MAX_CACHE_MEBIBYTES = 1_024 * 1_024;
const MEBIBYTE = 1024 * 1024;
/** Limits the number of cache entries, which the byte limit alone would not do for small values. */
const ENTRIES_PER_MEBIBYTE = 2_000;

export function setup(command: Command): void {
  addClientZone(addClientOptions(command))
    .option(
      '--port <number>',
      `port to listen on; 0 picks a free port (default: the first free port from ${GATEWAY_PORT_FIRST})`,
      integerParser(0, PORT_MAX),
    )
    .option('--host <address>', 'host name or address to listen on', trimmed, '127.0.0.1')
    .option('--insecure', 'accept connections from other machines without TLS, or to a cluster without authentication')
    .option(
      '--allow-host <name>',
      "additional Host header to accept, such as a reverse proxy's name (repeatable)",
      collect,
    )
    .option(
      '--allow-origin <origin>',
      'origin whose web pages may read and write keys (CORS; repeatable)',
      collectOrigin,
    )
    .addOption(
      new Option('--timeout <duration>', 'time limit for a request to the cluster, including retries')
        .argParser(parseTimeout)
        .default(TOTAL_TIMEOUT_MS, `${TOTAL_TIMEOUT_MS / 1_000}s`),
    )
    .addOption(durationOption('--max-age', 'how long a cached value is served without revalidation').default(0))
    .addOption(
      durationOption(
        '--stale-while-revalidate',
        'how long after --max-age a value is served while it is refreshed in the background',
      ).default(0),
    )
    .addOption(
      durationOption(
        '--stale-if-error',
        'how long after --max-age a value is served if the cluster is unavailable',
      ).default(0),
    )
    .option('--watch', 'with --max-age, watch the cluster and evict a cached value as soon as it changes')
    .option('--cache-size <mebibytes>', 'maximum cache size in MiB', integerParser(1, MAX_CACHE_MEBIBYTES), 64)
    .addHelpText(
      'after',
      example(
        'gateway',
        'gateway --port 8080 --max-age 10s --stale-while-revalidate 30s --stale-if-error 1h',
        'gateway --allow-origin http://localhost:5173',
        'gateway --cluster cluster.json --host 0.0.0.0 --allow-host kv.example --json',
      ),
    )
    .addHelpText(
      'after',
      '\nTo prevent forged page cursors, set the same FULCRUM_CURSOR_SECRET on all gateways.\n' +
        'The page at / shows cache statistics. Ctrl-C finishes in-flight requests and exits.',
    )
    .action(commandAction(gateway));
}

function durationOption(name: string, what: string): Option {
  return new Option(`${name} <duration>`, what).argParser(parseDurationOrZero);
}

function parseTimeout(text: string): number {
  const ms = parseDuration(text);
  if (ms <= OPERATION_LIFETIME_MS) return ms;
  throw new InvalidArgumentError(`The value must be at most ${OPERATION_LIFETIME_MS / 1_000}s.`);
}

/**
 * Returns the SDK timeouts for --timeout. The per-attempt timeout grows with the total, because the SDK would otherwise
 * run out of attempts before the total has elapsed.
 */
function timeoutsFor(timeoutMs: number): Pick<ConnectOptions, 'timeoutMs' | 'attemptTimeoutMs'> {
  // Leave the default timeout unset: an explicit one stops the SDK from giving key listings extra time on slow or
  // rate-limited connections.
  if (timeoutMs === TOTAL_TIMEOUT_MS) return {};
  return { timeoutMs, attemptTimeoutMs: Math.ceil(ATTEMPT_TIMEOUT_MS * Math.max(1, timeoutMs / TOTAL_TIMEOUT_MS)) };
}

function collect(name: string, names: readonly string[] = []): readonly string[] {
  return [...names, name];
}

function collectOrigin(text: string, origins: readonly string[] = []): readonly string[] {
  const origin = parseOrigin(text);
  if (origin !== undefined) return [...origins, origin];
  throw new InvalidArgumentError('Name one origin without a path or wildcard, such as https://app.example.');
}

async function gateway(options: GatewayOptions, output: Output): Promise<void> {
  runAsServer();
  const { maxAge, staleWhileRevalidate, staleIfError, cacheSize } = options;
  const fallbackMs = staleIfError === 0 ? 0 : maxAge + staleIfError;
  const ages = { freshMs: maxAge, refreshMs: staleWhileRevalidate, fallbackMs };
  const located = await locateNodes(options);
  const settings = {
    level: options.level,
    zone: options.zone,
    name: 'gateway',
    ...timeoutsFor(options.timeout),
    cursorSecret: process.env['FULCRUM_CURSOR_SECRET'] || undefined,
    nearCache: {
      maxAgeMs: ages.freshMs,
      staleWhileRevalidateMs: ages.refreshMs,
      fallbackMs: ages.fallbackMs,
      maxBytes: cacheSize * MEBIBYTE,
      watch: options.watch,
      maxEntries: cacheSize * ENTRIES_PER_MEBIBYTE,
    },
  };
  const connectAs = (token: string | undefined): Promise<Client> =>
    connectForServer({ ...located, ...settings, token });
  const nobody = await connectAnonymously(connectAs);
  const tls = await loadServerTls(options);
  const client = nobody ?? (await connectAs(located.token));
  const users = new UserClients(connectAs);
  try {
    checkSecureBind('The gateway', options, tls !== undefined, nobody !== undefined);
    const port = options.port ?? (await nextFreePort(GATEWAY_PORT_FIRST, new Set(), options.host));
    const address = formatAddress({ host: options.host, port });
    const running = await wrapListenErrors(
      'gateway',
      address,
      startGateway({
        ...ages,
        client,
        users,
        isClosed: nobody === undefined,
        tls,
        host: options.host,
        port,
        allowedHosts: [...(options.allowHost ?? []), ...(tls === undefined ? [] : certificateHostNames(tls.cert))],
        allowedOrigins: options.allowOrigin,
        graceMs: options.timeout,
        uploads: new UploadBudget(systemClock, memoryScale()),
        clock: systemClock,
        log: createLogger({ fields: { gateway: address } }),
        metrics: createMetrics,
      }),
    );
    warnOfUnknownZone(client, options, output);
    printBanner(tls !== undefined, { ...options, port: running.port }, client, nobody === undefined, output);
    await waitForStopSignal();
    await running.close();
  } finally {
    await Promise.all([client.close(), users.close()]);
  }
}

function printBanner(
  hasTls: boolean,
  { host, port, cluster, insecure }: GatewayOptions & HostPort,
  client: Client,
  needsToken: boolean,
  output: Output,
): void {
  const url = `${hasTls && !isLoopback(host) ? 'https' : 'http'}://${formatAddress({ host, port })}`;
  const nodes = client.cluster.nodes.map(({ id }) => id);
  const { bold, dim } = output.style;
  const curl = needsToken ? 'curl -u $token' : 'curl';
  output.result(
    { url, port, nodes, pid: process.pid },
    `${bold('fulcrum')}  gateway at ${bold(url)} for ${nodes.join(', ')}`,
    '',
    dim('  Try next'),
    ...(needsToken ? [`  token=${tokenCommand(cluster)}   ${dim("# or a user's NAME:SECRET")}`] : []),
    `  ${curl} -X PUT ${url}/kv/greeting -H content-type:application/json -d '{"hello":"world"}'`,
    `  ${curl} -i ${url}/kv/greeting`,
    `  ${url}/  ${dim('cache statistics')}`,
    '',
  );
  if (insecure === true) output.exposed('The gateway', host, endpointRisk(needsToken));
}
