/** `fulcrum redis`: connects to the cluster and runs the Redis endpoint until a stop signal. */
import { Option, type Command } from 'commander';
import { createLogger } from '../../adapters/system/logger.js';
import { REDIS_PORT } from '../../core/defaults.js';
import { formatAddress } from '../../core/cluster-file/address.js';
import { isLoopback } from '../../core/access/insecure-bind.js';
import type { Client } from '../../index.js';
import { connectForServer } from '../server-client.js';
import { addClientOptions, parseDurationOrZero, integerParser, type ClientFlags, trimmed } from '../arguments.js';
import { addClientZone, warnOfUnknownZone, type ZoneFlag } from '../client-zone.js';
import { locateNodes, loadServerTls } from '../cluster/locate-cluster.js';
import { checkSecureBind, endpointRisk, tokenCommand } from '../cluster/insecure-bind-check.js';
import { wrapListenErrors } from '../cluster/start-failure.js';
import { example, commandAction } from '../program.js';
import { runAsServer } from '../server-process.js';
import { openRedisEndpoint } from '../redis-endpoint.js';
import { waitForStopSignal } from '../stop-signals.js';
import type { Output } from '../terminal/output.js';

interface RedisOptions extends ClientFlags, ZoneFlag {
  readonly port: number;
  readonly host: string;
  readonly insecure?: boolean;
  /** Maximum age of a cached value in milliseconds; 0 disables the cache. */
  readonly maxAge: number;
}

const CACHE_BYTES = 64 * 1024 * 1024;
const CACHE_ENTRIES = 100_000;
const PORT_MAX = 65_535;

export function setup(command: Command): void {
  addClientZone(addClientOptions(command))
    .option('--port <number>', 'port to listen on; 0 picks a free port', integerParser(0, PORT_MAX), REDIS_PORT)
    .option('--host <address>', 'host name or address to listen on', trimmed, '127.0.0.1')
    .option('--insecure', 'accept connections from other machines without TLS, or to a cluster without authentication')
    .addOption(
      new Option('--max-age <duration>', 'how long GET may return a cached value')
        .argParser(parseDurationOrZero)
        .default(0, 'no caching'),
    )
    .addHelpText(
      'after',
      example(
        'redis',
        'redis --port 6380 --level ONE --max-age 1s',
        'redis --nodes 10.0.0.1:7401,10.0.0.2:7401 --json',
      ),
    )
    .addHelpText(
      'after',
      '\nClients use redis://NAME:SECRET@127.0.0.1, with a token from "fulcrum url --token" or "fulcrum user add".\n' +
        'Ctrl-C finishes in-flight requests and exits.',
    )
    .action(commandAction(redis));
}

async function redis(options: RedisOptions, output: Output): Promise<void> {
  runAsServer();
  const { level, zone, maxAge: maxAgeMs, host, port } = options;
  const [located, tls] = [await locateNodes(options), await loadServerTls(options)];
  const address = formatAddress({ host, port });
  const log = createLogger({ fields: { redis: address } });
  const nearCache = maxAgeMs === 0 ? undefined : { maxAgeMs, maxBytes: CACHE_BYTES, maxEntries: CACHE_ENTRIES };
  const connectAs = (token: string): Promise<Client> =>
    connectForServer({ ...located, level, zone, name: 'redis', nearCache, token });
  const opening = openRedisEndpoint({ connectAs, host, port, tls, log }, (nobody) =>
    checkSecureBind('The Redis endpoint', options, tls !== undefined, nobody !== undefined),
  );
  const endpoint = await wrapListenErrors('redis', address, opening);
  if (endpoint.nobody !== undefined) warnOfUnknownZone(endpoint.nobody, options, output);
  printBanner({ ...options, port: endpoint.port }, tls !== undefined && !isLoopback(host), endpoint.nobody, output);
  if (options.insecure === true)
    output.exposed('The Redis endpoint', host, endpointRisk(endpoint.nobody === undefined));
  await waitForStopSignal();
  await endpoint.close();
}

function printBanner(
  { host, port, cluster }: RedisOptions,
  isSecured: boolean,
  nobody: Client | undefined,
  output: Output,
): void {
  const url = `${isSecured ? 'rediss' : 'redis'}://${formatAddress({ host, port })}`;
  const policy = nobody?.cluster.policy;
  const { bold, dim } = output.style;
  const cli = `redis-cli -p ${port}`;
  output.result(
    { url, port, policy, hasUsers: nobody === undefined, pid: process.pid },
    `${bold('fulcrum')}  speaks Redis at ${bold(url)}`,
    '',
    dim('  Try next'),
    ...(nobody === undefined
      ? [`  export REDISCLI_AUTH=${tokenCommand(cluster)}   ${dim("# or a user's NAME:SECRET")}`]
      : []),
    `  ${cli} SET greeting hello`,
    `  ${cli} GET greeting`,
    '',
    ...(nobody === undefined ? [`  Libraries take the URL ${url.replace('//', () => '//$REDISCLI_AUTH@')}`, ''] : []),
  );
}
