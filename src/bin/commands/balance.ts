/** `fulcrum balance`: runs a TCP (layer 4) load balancer in front of a cluster. */
import { Option, type Command } from 'commander';
import { onSlowLookup, sharedLookup } from '../../adapters/system/host-lookup.js';
import { systemRandom } from '../../adapters/system/system-random.js';
import { parseAddress, formatAddress } from '../../core/cluster-file/address.js';
import { L4_CONNECTIONS_MAX, L4_DRAIN_MS, L4_PORT } from '../../core/defaults.js';
import { invalidArgument } from '../../core/errors.js';
import type { L4Backend, L4NodeStats } from '../../edge/balancer/l4-node.js';
import { L4Balancer, type L4Event, type L4Stats } from '../../edge/balancer/l4-balancer.js';
import { L4_STRATEGIES, type L4Strategy } from '../../edge/balancer/l4-strategy.js';
import { bytesText } from '../../edge/format-bytes.js';
import {
  addClusterOptions,
  parseAddresses,
  parseDuration,
  integerParser,
  type ClusterOptions,
  trimmed,
} from '../arguments.js';
import { followBackends } from '../cluster/balancer-backends.js';
import { registerAddresses } from '../../adapters/cluster-file/local-addresses.js';
import { checkSecureBind } from '../cluster/insecure-bind-check.js';
import { locateCluster } from '../cluster/locate-cluster.js';
import { pollMembership } from '../cluster/membership-poll.js';
import { wrapListenErrors } from '../cluster/start-failure.js';
import { example, commandAction } from '../program.js';
import { runAsServer } from '../server-process.js';
import { waitForStopSignal } from '../stop-signals.js';
import type { Output, Style } from '../terminal/output.js';
import { textTable } from '../terminal/text-table.js';

interface BalanceOptions extends ClusterOptions {
  readonly nodes?: readonly string[] | undefined;
  readonly host: string;
  /** Port to listen on; 0 picks a free port. */
  readonly port: number;
  readonly strategy: L4Strategy;
  readonly insecure?: boolean;
  readonly maxConnections: number;
  /** Grace period for open connections at shutdown, in milliseconds. */
  readonly drain?: number | undefined;
}

const CONNECTIONS_LIMIT = 1_000_000;

export function setup(command: Command): void {
  addClusterOptions(command)
    .option('--nodes <addresses>', 'gRPC addresses host:port,… to use instead of a cluster file', parseAddresses)
    .option('--port <port>', 'port to listen on; 0 picks a free port', integerParser(0, 65_535), L4_PORT)
    .option('--host <host>', 'host name or address to listen on', trimmed, '127.0.0.1')
    .option('--insecure', 'accept connections from other machines even if the nodes have no TLS')
    .addOption(
      new Option('--strategy <name>', 'how to choose the node for a new connection')
        .choices(L4_STRATEGIES)
        .default(L4_STRATEGIES[0]),
    )
    .option(
      '--max-connections <number>',
      'maximum number of open connections; excess connections are closed',
      integerParser(1, CONNECTIONS_LIMIT),
      L4_CONNECTIONS_MAX,
    )
    .option(
      '--drain <duration>',
      `grace period for open connections at shutdown (default: ${L4_DRAIN_MS / 1_000}s)`,
      parseDuration,
    )
    .addHelpText(
      'after',
      example('balance', 'balance --port 0 --strategy round-robin', 'balance --nodes a:7401,b:7401'),
    )
    .addHelpText('after', '\nWith --json, each event is printed as one line, and the last line has the traffic totals.')
    .action(commandAction(balance));
}

async function balance(options: BalanceOptions, output: Output): Promise<void> {
  runAsServer();
  const { host, port, strategy, drain = L4_DRAIN_MS } = options;
  const cluster = options.nodes === undefined ? await locateCluster(options) : undefined;
  const isSecured = cluster?.topology.tls !== undefined;
  checkSecureBind('The balancer', options, isSecured, false);
  const askBackends = cluster && followBackends(cluster);
  const backends = (await askBackends?.()) ?? fixedBackends(options.nodes!);
  reportSlowLookups(output);
  const starting = L4Balancer.start({
    ...{ host, port, strategy, backends, random: () => systemRandom.unit() },
    lookup: sharedLookup,
    connectionsMax: options.maxConnections,
    onEvent: (event) => {
      if (output.json) output.event(event);
      else output.note(eventLine(event, output.noteStyle));
    },
  });
  const balancer = await wrapListenErrors('balancer', formatAddress({ host, port }), starting);
  const address = formatAddress({ host, port: balancer.port });
  const unregister = cluster && registerAddresses(cluster, [address]);
  const { nodes } = balancer.stats();
  const started = { address, strategy, nodes };
  output.event({ event: 'listening', ...started }, ...startedLines({ ...started, backends }, output.style));
  if (!isSecured) output.exposed('The balancer', host, 'read, change and administer everything');
  const stopFollowing = askBackends && pollMembership(async () => balancer.use(await askBackends()));
  const signal = await waitForStopSignal(() => balancer.cut());
  await stopFollowing?.();
  await unregister?.();
  const draining = `Draining for up to ${drain / 1_000} s; press Ctrl-C again to close all connections.`;
  output.event({ event: 'stopping', signal, drainMs: drain }, draining);
  await balancer.stop(drain);
  const stats = balancer.stats();
  output.event({ event: 'stopped', stats }, ...stoppedLines(stats, output.style));
}

/** Reports the first slow DNS look-up of each host. */
function reportSlowLookups(output: Output): void {
  const reported = new Set<string>();
  onSlowLookup((host, tookMs) => {
    if (reported.has(host)) return;
    reported.add(host);
    if (output.json) output.event({ event: 'slowLookup', host, tookMs });
    else output.note(`${output.noteStyle.warning('slow')}  the DNS look-up of ${host} took ${tookMs} ms`);
  });
}

function fixedBackends(addresses: readonly string[]): L4Backend[] {
  if (new Set(addresses).size === addresses.length)
    return addresses.map((name) => ({ name, address: parseAddress(name)! }));
  throw invalidArgument('--nodes contains the same address twice. Remove the duplicate.');
}

interface StartedBalancer {
  readonly address: string;
  readonly strategy: L4Strategy;
  readonly backends: readonly L4Backend[];
  /** Health and traffic statistics for each node, in the same order as `backends`. */
  readonly nodes: readonly L4NodeStats[];
}

function startedLines({ address, strategy, backends, nodes }: StartedBalancer, style: Style): string[] {
  const rows = nodes.map(({ node, address: gRPC, state }, index) => {
    const http = backends[index]!.http;
    const check = http === undefined ? 'a TCP connection' : `http://${formatAddress(http)}/readyz`;
    return [node, gRPC, check, state === 'up' ? style.good('ready') : style.bad('out')];
  });
  return [
    `${style.bold('fulcrum balance')}  listens at ${style.bold(address)}, ${strategy}`,
    '',
    textTable(['node', 'gRPC', 'checked by', 'state'], rows, style),
    '',
    `  connect({ nodes: ['${address}'], discover: false })`,
    '',
    '  Ctrl-C stops the load balancer.',
  ];
}

function eventLine(event: L4Event, { good, bad, warning }: Style): string {
  switch (event.event) {
    case 'nodeDown':
      return `${bad('out')}   ${event.node}: ${event.reason}; ${formatConnectionCount(event.cut)} cut`;
    case 'nodeUp':
      return `${good('back')}  ${event.node}`;
    case 'nodeAdded':
      return `${good('new')}   ${event.node}`;
    case 'nodeRemoved':
      if (event.movedTo !== undefined) return `${warning('moved')} ${event.node} is now at ${event.movedTo}`;
      return `${warning('gone')}  ${event.node} has left the cluster`;
    case 'notAccepted':
      return `${warning('lost')}  could not accept a connection: ${event.reason}`;
  }
}

function stoppedLines({ connections: all, bytes: passed, nodes }: L4Stats, style: Style): string[] {
  const rows = nodes.map(({ node, connections: { total, failed, cut }, bytes: { up, down } }) =>
    [node, total, failed, cut, bytesText(up), bytesText(down)].map(String),
  );
  const { tooMany, noNode } = all.refused;
  return [
    '',
    textTable(['node', 'connections', 'failed', 'cut (node down)', 'from clients', 'to clients'], rows, style),
    '',
    `  ${formatConnectionCount(all.total)}, ${bytesText(passed.up)} from clients, ${bytesText(passed.down)} to clients; ` +
      `retried on another node ${all.retried}, refused ${tooMany + noNode} (too many ${tooMany}, no node ready ${noNode})`,
  ];
}

function formatConnectionCount(count: number): string {
  return count === 1 ? '1 connection' : `${count} connections`;
}
