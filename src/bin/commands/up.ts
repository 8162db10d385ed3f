/** `fulcrum up`: starts a local cluster and supervises it, or leaves it in the background with --detach. */
import { mkdir } from 'node:fs/promises';
import { dirname, resolve } from 'node:path';
import type { Command } from 'commander';
import { cleanUpProxies, readChaosFile, writeChaosFile } from '../../../chaos/chaos-file.js';
import { requireNodePlatform } from '../../adapters/system/platform.js';
import { ProxiedLinks } from '../../../chaos/proxied-links.js';
import { TYPICAL_LATENCY_SETTING } from '../../../chaos/zone-latency.js';
import { plannedZoneSettings, readZoneSettings } from '../../../chaos/zone-settings.js';
import { plannedTopology } from '../../../cluster/planned-topology.js';
import { OrphanCleanup } from '../../../cluster/processes/orphan-cleanup.js';
import type { NodeChild } from '../../../cluster/processes/node-child.js';
import type { MovedPort } from '../../../cluster/processes/ports.js';
import { runningNode } from '../../../cluster/processes/run-file.js';
import { startAll, startupError, startMissing, type StartedCluster } from '../../../cluster/processes/start-nodes.js';
import { assertNoUserProxies, withNodesBehindProxies } from '../../../cluster/proxy-ports.js';
import {
  folderOf,
  readClusterFile,
  writeClusterFile,
  type ClusterFile,
} from '../../adapters/cluster-file/cluster-file.js';
import type { Topology } from '../../core/cluster-file/topology.js';
import { NODES_MAX, REPLICAS_MAX } from '../../core/defaults.js';
import { invalidArgument, messageOf } from '../../core/errors.js';
import { exposureProblem, isLoopback } from '../../core/access/insecure-bind.js';
import type { ClientLimit } from '../../core/limits/token-bucket.js';
import type { Policy } from '../../core/policy.js';
import {
  addClusterOptions,
  parseClientLimit,
  parsePolicy,
  parseFraction,
  integerParser,
  type ClusterOptions,
  trimmed,
} from '../arguments.js';
import { nodeTable, buildClusterReport, type ClusterReport } from '../cluster/cluster-report.js';
import { clusterPath } from '../../adapters/cluster-file/cluster-path.js';
import { FOLDER_DEFAULT, loadServerTls } from '../cluster/locate-cluster.js';
import { planCluster } from '../cluster/plan-cluster.js';
import { supervise } from '../cluster/supervisor.js';
import { zoneLatencyLines, zoneLatencyOf, type ZoneLatencyReport } from '../cluster/zone-latency-report.js';
import { restorePolicyAfterTour } from '../console/tour-policy-restore.js';
import { startConsole, type RunningConsole } from '../console/start-console.js';
import { example, commandAction } from '../program.js';
import { refuseUnfinishedRestore } from '../cluster/unfinished-restore.js';
import type { Output } from '../terminal/output.js';
import { shortPath } from '../terminal/text-table.js';
import { setupLine } from './completion.js';

interface UpOptions extends ClusterOptions {
  readonly nodes?: number;
  readonly zones?: readonly string[];
  readonly zoneLatency?: string;
  readonly replicas?: number;
  readonly policy?: Policy;
  readonly counterfactuals?: number;
  readonly clientLimit?: ClientLimit;
  readonly folder?: string;
  readonly grpcPort?: number;
  readonly httpPort?: number;
  readonly detach?: boolean;
  /** Whether to serve the web console. Set to false by --no-console. */
  readonly console?: boolean;
  readonly consoleHost?: string;
  readonly consolePort?: number;
  readonly insecure?: boolean;
  readonly chaos?: boolean;
  /** Connects the nodes without fault injection proxies. Overrides --chaos, which `npm start` always passes. */
  readonly direct?: boolean;
}

const parsePort = integerParser(1, 65_535);

const ZONES_HELP = `
Zones:
  Latency between zones comes from the proxies, so --zones implies --chaos, also
  with --detach and on later starts. With --direct, zones only place the replicas.
  The typical round trips are eu:us=80ms, us:ap=120ms, eu:ap=180ms and otherwise 60ms.`;

export function setup(command: Command): void {
  addClusterOptions(command)
    .option(
      '--nodes <number>',
      'number of nodes (default: 3, rounded up to a multiple of the zones)',
      integerParser(1, NODES_MAX),
    )
    .option(
      '--zones <names>',
      'assign the nodes round-robin to zones, such as eu,us,ap; clients are in the first',
      (text) => text.split(',').map((zone) => zone.trim()),
    )
    .option('--zone-latency <times>', 'round trips between zones, such as 60ms,eu:us=80ms or 0 (default: typical)')
    .option('--replicas <number>', 'replicas per key (default: 3)', integerParser(1, REPLICAS_MAX))
    .option('--policy <policy>', 'consistency policy: PC/EC, PC/EL, PA/EC or PA/EL (default: PC/EC)', parsePolicy)
    .option(
      '--counterfactuals <share>',
      'fraction of requests (0 to 1) sampled to compare consistency levels (default: 0.01; npm start: 0.2)',
      parseFraction,
    )
    .option(
      '--client-limit <rate[:burst]>',
      'requests per second and burst size allowed per client on each node (default: no limit)',
      parseClientLimit,
    )
    .option('--folder <folder>', 'folder for cluster.json and the data (default: .fulcrum)')
    .option('--grpc-port <port>', 'first gRPC port of a new cluster (default: 7401)', parsePort)
    .option('--http-port <port>', 'first HTTP port of a new cluster (default: 7501)', parsePort)
    .option('--no-console', 'do not serve the web console (implied by --detach)')
    .option('--console-port <port>', 'port of the console (default: the first free port from 7600)', parsePort)
    .option('--console-host <host>', 'host name or address on which the console listens (default: 127.0.0.1)', trimmed)
    .option('--insecure', 'turn authentication off, and let other machines use the console without TLS')
    .option('--chaos', 'route all connections through proxies for fault injection (set by npm start)')
    .option('--direct', 'override --chaos and use no proxies, as in: npm start -- --direct')
    .option('--detach', 'run the nodes in the background and exit once they are ready')
    .addHelpText('after', ZONES_HELP)
    .addHelpText(
      'after',
      example('up', 'up --nodes 5 --policy PA/EL', 'up --detach --json', 'up --chaos', 'up --zones eu,us,ap'),
    )
    .action(commandAction(up));
}

async function up(asked: UpOptions, output: Output): Promise<void> {
  requireNodePlatform();
  if (asked.direct === true && asked.zoneLatency !== undefined) {
    throw invalidArgument(
      '--zone-latency needs the proxies that --direct turns off. Nothing was started. Remove one of the two options.',
    );
  }
  const options = asked.direct === true ? { ...asked, chaos: false } : asked;
  const file = clusterPath(options.folder ?? options.cluster ?? FOLDER_DEFAULT);
  const existing = await readClusterFile(file);
  if (existing !== undefined && runningPids(existing).size > 0) return handleAlreadyRunning(existing, options, output);
  // Stop any proxies left over from an earlier run, because they still occupy the gRPC ports.
  if (existing !== undefined) await cleanUpProxies(existing);
  const zoned = withZoneLatency(file, options);
  if (options.detach === true) return upDetached(file, zoned, output);
  // Exit explicitly afterwards: the console may still have requests pending to the stopped nodes.
  await upInForeground(file, zoned, output);
  process.exit();
}

/** Turns on the proxies if the cluster has latency between zones, which `--zones` adds by default. */
function withZoneLatency(file: string, options: UpOptions): UpOptions {
  if (options.direct === true) return options;
  if ((options.zoneLatency ?? readZoneSettings(dirname(file)).latency) !== undefined)
    return { ...options, chaos: true };
  return options.zones === undefined ? options : { ...options, chaos: true, zoneLatency: TYPICAL_LATENCY_SETTING };
}

async function upDetached(file: string, options: UpOptions, output: Output): Promise<void> {
  const { cluster, children, links } = await start(file, options, output);
  await restorePolicyAfterTour(cluster, output);
  const report = {
    ...(await buildClusterReport(cluster, pidsOf(children), options.policy, output)),
    zoneLatency: zoneLatencyOf(links?.network),
  };
  output.result(report, ...describe(report, output), `  Stop it with   npx fulcrum down${clusterFlagFor(cluster)}`);
}

async function upInForeground(file: string, options: UpOptions, output: Output): Promise<void> {
  const cleanup = options.chaos === true ? new OrphanCleanup(undefined) : undefined;
  try {
    await supervise(output, async (supervisor) => {
      const parent = { spawned: supervisor.spawned, cleanup };
      const { cluster, children, links } = await start(file, options, output, parent);
      await restorePolicyAfterTour(cluster, output);
      const console = await openConsole(cluster, links, options, output);
      if (console !== undefined) supervisor.beforeStopping(() => console.close());
      const report = {
        ...(await buildClusterReport(cluster, pidsOf(children), options.policy, output)),
        zoneLatency: zoneLatencyOf(links?.network),
        ...(console === undefined ? {} : { console: console.url }),
      };
      output.result(
        report,
        ...describe(report, output),
        ...(console === undefined ? [] : [`  ${output.style.bold('Console')}  ${console.url}`, '']),
        '  Ctrl-C stops every node; the data is kept.',
      );
      return cluster;
    });
  } finally {
    // Stop the proxies last, because the nodes use them while shutting down.
    const cluster = cleanup === undefined ? undefined : await readClusterFile(file);
    if (cluster !== undefined) await cleanUpProxies(cluster);
    await cleanup?.finish();
  }
}

/** Starts the web console. On failure, prints a message and lets the cluster run without it. */
async function openConsole(
  cluster: ClusterFile,
  links: ProxiedLinks | undefined,
  { console, consoleHost, consolePort, insecure }: UpOptions,
  output: Output,
): Promise<RunningConsole | undefined> {
  if (console === false) return undefined;
  try {
    const isExposed = consoleHost !== undefined && !isLoopback(consoleHost);
    const tls = isExposed ? await loadServerTls({ cluster: cluster.file }) : undefined;
    if (isExposed && tls === undefined && insecure !== true) {
      const remedy = `Create certificates first: npx fulcrum certs create${clusterFlagFor(cluster)}`;
      throw invalidArgument(exposureProblem('The console', consoleHost, remedy)!);
    }
    const running = await startConsole({ cluster, network: links?.network, host: consoleHost, port: consolePort, tls });
    if (isExposed && tls === undefined)
      output.exposed('The console', consoleHost, 'read and change keys with an intercepted token');
    return running;
  } catch (error) {
    output.note(`The console could not be started: ${messageOf(error)}`);
    return undefined;
  }
}

/** Handles `up` on a running cluster: starts any stopped nodes with --detach, and fails otherwise. */
async function handleAlreadyRunning(cluster: ClusterFile, options: UpOptions, output: Output): Promise<void> {
  // Throws if the requested settings differ from the running cluster's.
  plannedTopology(cluster.topology.name, cluster.topology, options, { grpc: [], http: [] });
  const flag = clusterFlagFor(cluster);
  if (options.zoneLatency !== undefined && options.zoneLatency !== readZoneSettings(dirname(cluster.file)).latency) {
    throw startupError(
      `Cluster ${cluster.topology.name} is already running with another zone latency. Stop it first: npx fulcrum down${flag}`,
    );
  }
  if ((options.chaos === true || options.zoneLatency !== undefined) && readChaosFile(cluster) === undefined) {
    throw startupError(
      `Cluster ${cluster.topology.name} is already running without proxies. Stop it first: npx fulcrum down${flag}`,
    );
  }
  if (options.insecure === true && cluster.topology.insecure !== true) {
    throw startupError(
      `Cluster ${cluster.topology.name} is already running with authentication. Stop it first: npx fulcrum down${flag}`,
    );
  }
  if (options.detach !== true) {
    const ids = [...runningPids(cluster)].map(([id, pid]) => `${id} (pid ${pid})`).join(', ');
    throw startupError(
      `Cluster ${cluster.topology.name} is already running: ${ids}. Stop it with: npx fulcrum down${flag}`,
    );
  }
  await startMissing(cluster);
  const report = {
    ...(await buildClusterReport(cluster, runningPids(cluster), options.policy, output)),
    alreadyRunning: true,
  };
  output.result(
    report,
    `Cluster ${cluster.topology.name} is already running. Stop it with: npx fulcrum down${flag}`,
    nodeTable(report, output),
    accessLine(report),
  );
}

interface ClusterWithProxies extends StartedCluster {
  /** The fault injection proxies, or undefined if the cluster was started without --chaos. */
  readonly links: ProxiedLinks | undefined;
}

/** Hooks that tie child processes to this process's lifetime. Omitted with --detach. */
interface ParentProcessHooks {
  readonly spawned: (child: NodeChild) => void;
  readonly cleanup: OrphanCleanup | undefined;
}

async function start(
  file: string,
  options: UpOptions,
  output: Output,
  parent?: ParentProcessHooks,
): Promise<ClusterWithProxies> {
  let links: ProxiedLinks | undefined;
  try {
    const write = async (): Promise<ClusterFile> => {
      await links?.releasePorts();
      const { topology, moved } = await planCluster(file, options);
      await refuseUnfinishedRestore({ file, topology }, topology.nodes);
      for (const one of moved) output.note(describePortChange(topology, one));
      if (options.chaos === true) assertNoUserProxies(topology);
      links ??= await startProxiesIfChaos(file, topology, options, parent);
      const proxied = await links?.rewire(await withNodesBehindProxies(topology));
      const cluster = await writeClusterFile(file, proxied ?? topology);
      if (links !== undefined) await writeChaosFile(cluster, links.toxiproxy);
      return cluster;
    };
    const started = await startAll(write, { withParent: parent !== undefined, spawned: parent?.spawned });
    return { ...started, links };
  } catch (error) {
    await links?.close();
    throw error;
  }
}

/** Starts the proxies if --chaos is set; otherwise returns undefined. */
async function startProxiesIfChaos(
  file: string,
  topology: Topology,
  options: UpOptions,
  parent?: ParentProcessHooks,
): Promise<ProxiedLinks | undefined> {
  if (options.chaos !== true) return undefined;
  const folder = resolve(dirname(file));
  const zones = plannedZoneSettings(folder, topology, options);
  await mkdir(folder, { recursive: true, mode: 0o700 });
  return ProxiedLinks.open({ folder, cleanup: parent?.cleanup, zones, isPrivate: topology.insecure !== true });
}

function describe(report: ClusterReport & { zoneLatency: ZoneLatencyReport | undefined }, output: Output): string[] {
  const { bold, dim } = output.style;
  const flag = clusterFlagFor(report);
  return [
    `${bold('fulcrum')}  cluster ${report.name} is ready: policy ${bold(report.policy)}, ${report.replicas} replicas of each key`,
    '',
    nodeTable(report, output),
    '',
    ...(report.nodes[0]?.zone === undefined ? [] : [...zoneLatencyLines(report.zoneLatency), '']),
    accessLine(report),
    '',
    dim('  Try next'),
    `  npx fulcrum put greeting hello --level QUORUM${flag}`,
    `  npx fulcrum get greeting --level ONE${flag}`,
    `  npx fulcrum status${flag}`,
    '',
    ...(process.env.npm_command === undefined
      ? []
      : [
          dim('  For tab completion and a faster fulcrum command without npx, run once per shell:'),
          `  ${setupLine()}`,
          '',
        ]),
  ];
}

function accessLine(report: ClusterReport): string {
  return report.insecure
    ? '  Every account on this machine has full access until you add a user.'
    : `  Your commands and connect() need no token. Give other programs the URL from: npx fulcrum url${clusterFlagFor(report)}`;
}

function describePortChange(topology: Topology, { index, server, taken, used }: MovedPort): string {
  return `Port ${taken} is taken: ${topology.nodes[index]!.id} uses ${used} for ${server}.`;
}

/** Returns the `--cluster` flag that other commands need, or an empty string for the default folder. */
function clusterFlagFor(cluster: { readonly file: string }): string {
  return shortPath(dirname(cluster.file)) === FOLDER_DEFAULT ? '' : ` --cluster ${shortPath(cluster.file)}`;
}

function runningPids(cluster: ClusterFile): Map<string, number> {
  const pids = new Map<string, number>();
  for (const node of cluster.topology.nodes) {
    const run = runningNode(folderOf(cluster, node));
    if (run !== undefined) pids.set(node.id, run.pid);
  }
  return pids;
}

function pidsOf(children: readonly NodeChild[]): Map<string, number> {
  return new Map(children.map((child) => [child.node.id, child.pid]));
}
