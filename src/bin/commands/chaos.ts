/** `fulcrum chaos`: injects and removes faults in a running local cluster. */
import type { Command } from 'commander';
import { ChaosControls } from '../../../chaos/chaos-controls.js';
import { attachNetwork, readChaosFile, type ChaosFile } from '../../../chaos/chaos-file.js';
import { countFlippedBits, scrubText } from '../../../chaos/faults/bit-flips.js';
import { fetchNodeFaults } from '../../../chaos/faults/node-faults.js';
import { toxicText, type Network, type PlacedToxic } from '../../../chaos/network.js';
import { healAllFaults } from '../../../chaos/heal-cluster.js';
import type { ClusterFile } from '../../adapters/cluster-file/cluster-file.js';
import { clientCredentials } from '../../adapters/cluster-file/tls-files.js';
import { permanentRefusal } from '../../core/errors.js';
import { addClusterOptions, parseDurationOrZero, integerParser, type ClusterOptions } from '../arguments.js';
import { locateCluster } from '../cluster/locate-cluster.js';
import { zoneLatencyLines, zoneLatencyOf } from '../cluster/zone-latency-report.js';
import { faultsText, createProcessControls, faultTargetsOf } from '../console/node-faults.js';
import { example, commandAction } from '../program.js';
import type { Output } from '../terminal/output.js';
import { textTable } from '../terminal/text-table.js';
import { addFlipBitsCommand } from './chaos-flip-bits.js';
import { addClockAndDiskFaults, addProcessFaults } from './chaos-nodes.js';
import { addScenarioCommands } from './chaos-run.js';
import { addSpikeCommand } from './chaos-spike.js';

const KB_PER_SECOND_MAX = 10_000_000;

interface LatencyOptions extends ClusterOptions {
  /** Maximum variation of the delay, in milliseconds. */
  readonly jitter?: number | undefined;
}

interface ClientOptions extends ClusterOptions {
  readonly zone?: string | undefined;
}

const PARTITION_SYNTAX_HELP = `
Expressions (combine several with commas):
  n1 | n2 n3     block all traffic between the groups
  n1 > n2        block traffic from n1 to n2, in that direction only
  isolate n2     block all traffic between n2 and the other nodes
  bridge n3      split the other nodes into two halves that both reach n3
  ring           every node reaches only its two neighbours
A zone stands for its nodes: eu | us ap
Use \`clients\` for all clients: clients > n1
Or name single clients (see \`chaos client\`): app1 n1 | app2 n2 n3`;

export function setup(chaos: Command): void {
  chaos
    .helpCommand(false)
    .addHelpText(
      'after',
      example('up --chaos --detach', 'chaos partition "n1 | n2 n3"', 'chaos heal', 'chaos run split-brain'),
    );
  addNetworkFaults(chaos);
  addClusterOptions(chaos.command('client').argument('<name>', 'name of the application in faults, such as app1'))
    .description('give an application its own node addresses, so that network faults can name it')
    .option('--zone <zone>', "the application's zone (default: the first zone)")
    .addHelpText('after', example('chaos client app1', 'chaos client app2 --zone us --json'))
    .action(commandAction(createNamedClient));
  addProcessFaults(chaos);
  addClusterOptions(chaos.command('heal'))
    .description(
      'remove all faults: restore the network, resume and restart nodes, reset clocks and disks, repair flipped bits',
    )
    .addHelpText('after', example('chaos heal', 'chaos heal --json'))
    .action(commandAction(heal));
  addClusterOptions(chaos.command('status'))
    .description('show the active faults and the Toxiproxy in use')
    .addHelpText('after', example('chaos status', 'chaos status --json'))
    .action(commandAction(status));
  addClockAndDiskFaults(chaos);
  addFlipBitsCommand(chaos);
  addScenarioCommands(chaos);
  addSpikeCommand(chaos);
}

function addNetworkFaults(chaos: Command): void {
  addClusterOptions(
    chaos.command('partition').argument('<expression>', 'the network links to block, such as "n1 | n2 n3"'),
  )
    .description('partition the network, replacing any previous partition')
    .addHelpText('after', PARTITION_SYNTAX_HELP)
    .addHelpText(
      'after',
      example('chaos partition "n1 | n2 n3"', 'chaos partition "n1 > n2"', 'chaos partition "isolate n2" --json'),
    )
    .action(
      commandAction((expression: string, options: ClusterOptions, output: Output) =>
        changeNetwork(options, output, (controls) => controls.partition(expression)),
      ),
    );
  addFromToArguments(chaos.command('latency'))
    .argument('<time>', 'network delay to add, such as 100ms; 0ms removes the delay', parseDurationOrZero)
    .description('delay traffic in one direction')
    .option('--jitter <time>', 'maximum random variation of the delay, such as 20ms', parseDurationOrZero)
    .addHelpText('after', example('chaos latency n1 n2 100ms', 'chaos latency "*" "*" 20ms --jitter 5ms --json'))
    .action(
      commandAction((from: string, to: string, ms: number, options: LatencyOptions, output: Output) =>
        changeNetwork(options, output, (controls) => controls.latency({ from, to, ms, jitterMs: options.jitter })),
      ),
    );
  addFromToArguments(chaos.command('bandwidth'))
    .argument('<rate>', 'bandwidth limit in KB/s per connection', integerParser(1, KB_PER_SECOND_MAX))
    .description('limit bandwidth in one direction')
    .addHelpText('after', example('chaos bandwidth n1 n2 100', 'chaos bandwidth clients n1 50 --json'))
    .action(
      commandAction((from: string, to: string, kbPerSecond: number, options: ClusterOptions, output: Output) =>
        changeNetwork(options, output, (controls) => controls.bandwidth({ from, to, kbPerSecond })),
      ),
    );
  addFromToArguments(chaos.command('resets'))
    .description('reset every connection that carries data from the sender to the receiver')
    .addHelpText('after', example('chaos resets n1 n2', 'chaos resets clients n1 --json'))
    .action(
      commandAction((from: string, to: string, options: ClusterOptions, output: Output) =>
        changeNetwork(options, output, (controls) => controls.resets({ from, to })),
      ),
    );
}

function addFromToArguments(command: Command): Command {
  const sender = 'sender: a node ID, a zone, a named client, `clients` for all clients, or `*` for all nodes';
  return addClusterOptions(
    command.argument('<from>', sender).argument('<to>', 'receiver, in the same form as the sender'),
  );
}

/** Applies a network change and prints the active network faults. */
async function changeNetwork(
  options: ClusterOptions,
  output: Output,
  change: (controls: ChaosControls) => Promise<void>,
): Promise<void> {
  const cluster = await locateCluster(options);
  const network = await requireNetwork(cluster);
  await change(
    new ChaosControls({
      targets: cluster.topology.nodes,
      processes: createProcessControls(cluster),
      network,
      credentials: await clientCredentials(cluster),
    }),
  );
  const faults = await network.toxics();
  output.result({ faults }, faultTable(faults, output));
}

async function requireNetwork(cluster: ClusterFile): Promise<Network> {
  const network = await attachNetwork(cluster);
  if (network !== undefined) return network;
  const message = `Cluster ${cluster.topology.name} runs without proxies, so network faults cannot be injected. Restart it with proxies: npx fulcrum down && npx fulcrum up --chaos`;
  throw permanentRefusal('UNAVAILABLE', message);
}

/** Creates a named client's proxies, unless they exist, and prints the options with which to connect to them. */
async function createNamedClient(name: string, options: ClientOptions, output: Output): Promise<void> {
  const before = await requireNetwork(await locateCluster(options));
  const network = await before.withClient({ name, zone: options.zone });
  const nodes = network.nodes.map((id) => network.address(name, id));
  const connectOptions = { name, zone: network.zoneOf(name), nodes, discover: false };
  output.result(
    connectOptions,
    `Network faults can name ${name} until the cluster stops. Connect the application with:`,
    `  connect(${JSON.stringify(connectOptions)})`,
    "Keep discovery off: the addresses that nodes advertise bypass this client's proxies.",
    'After adding a node, repeat this command for its address.',
  );
}

/** Removes all faults, resumes paused nodes and restarts stopped ones. */
async function heal(options: ClusterOptions, output: Output): Promise<void> {
  const cluster = await locateCluster(options);
  const processes = createProcessControls(cluster);
  const { nodes, name } = cluster.topology;
  const network = await attachNetwork(cluster);
  const faults = (await network?.toxics()) ?? [];
  const resumed = nodes
    .map(({ id }) => id)
    .filter((id) => processes.state(id) === 'paused' || processes.stutterOf(id) !== undefined);
  const started = nodes.map(({ id }) => id).filter((id) => processes.state(id) === 'down');
  const credentials = await clientCredentials(cluster);
  const scrubbed = await healAllFaults({ targets: faultTargetsOf(cluster), processes, network, credentials });
  const did = [
    faults.length === 0 ? '' : `${faults.length} network fault${faults.length === 1 ? '' : 's'} removed`,
    resumed.length === 0 ? '' : `${resumed.join(', ')} resumed`,
    started.length === 0 ? '' : `${started.join(', ')} started`,
    ...scrubbed.map((scrub) => `${scrub.node}: ${scrubText(scrub)}`),
  ].filter((part) => part !== '');
  const line = `Cluster ${name} is healed: all nodes are connected`;
  for (const { node } of scrubbed.filter(({ damaged, repaired }) => repaired < damaged))
    output.warning(`${node} has damaged records without an intact copy. \`fulcrum scrub\` lists their keys.`);
  output.result(
    { name, healed: faults, resumed, started, scrubbed },
    did.length === 0 ? line : `${line} (${did.join('; ')})`,
  );
}

async function status(options: ClusterOptions, output: Output): Promise<void> {
  const cluster = await locateCluster(options);
  const processes = createProcessControls(cluster);
  const { name } = cluster.topology;
  const file = readChaosFile(cluster);
  const network = await attachNetwork(cluster);
  const faults = (await network?.toxics()) ?? [];
  const clients = network?.parties.clients.map((one) => ({ name: one.name, zone: network.zoneOf(one.name) })) ?? [];
  const zoneLatency = zoneLatencyOf(network);
  const credentials = await clientCredentials(cluster);
  const states = await Promise.all(
    faultTargetsOf(cluster).map(async ({ id, zone, address, dataFolder }) => {
      const state = processes.state(id);
      const health =
        state === 'running' ? await fetchNodeFaults(address, credentials).catch(() => undefined) : undefined;
      const inside = faultsText(health, await countFlippedBits({ dataFolder }), processes.stutterOf(id));
      return { id, zone, state, inside: inside ?? null };
    }),
  );
  const toxiproxy = file === undefined ? null : { kind: file.kind, url: file.url };
  const { style } = output;
  output.result(
    { name, toxiproxy, nodes: states, clients, zoneLatency, faults },
    `${style.bold(name)}  ${describeProxies(toxiproxy)}`,
    ...states.map(({ id, zone, state, inside }) => {
      const shown = state === 'running' ? state : style.bad(state);
      return `  ${withZone(id, zone)} ${shown}${inside === null ? '' : `, ${style.bad(inside)}`}`;
    }),
    ...clients.map((client) => `  client ${withZone(client.name, client.zone)}`),
    ...(zoneLatency === undefined ? [] : zoneLatencyLines(zoneLatency)),
    faultTable(faults, output),
  );
}

function withZone(name: string, zone: string | undefined): string {
  return zone === undefined ? name : `${name} (${zone})`;
}

function describeProxies(toxiproxy: Pick<ChaosFile, 'kind' | 'url'> | null): string {
  if (toxiproxy === null) return 'no proxies (start with `fulcrum up --chaos` to inject network faults)';
  const kind = { embedded: 'the embedded Toxiproxy', installed: 'toxiproxy-server', given: 'an external Toxiproxy' };
  return `links run through ${kind[toxiproxy.kind]} at ${toxiproxy.url}`;
}

function faultTable(faults: readonly PlacedToxic[], output: Output): string {
  if (faults.length === 0) return '  no network faults';
  const rows = faults.map((fault) => [
    fault.label.replace(/-\d+-\d+$/, ''),
    `${fault.from} > ${fault.to}`,
    toxicText(fault),
  ]);
  // Toxiproxy and the embedded proxy list their links in different orders.
  rows.sort((a, b) => a.join(' ').localeCompare(b.join(' '), 'en'));
  return textTable(['fault', 'data from > to', 'effect'], rows, output.style);
}
