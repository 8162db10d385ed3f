/** `fulcrum chaos`: injects and removes faults in a running local cluster. */
import { InvalidArgumentError, type Command } from 'commander';
import { ChaosControls } from '../../../chaos/chaos-controls.js';
import { readChaosFile, type ChaosFile } from '../../../chaos/chaos-file.js';
import { healthText, nodeHealth } from '../../../chaos/faults/node-faults.js';
import { Network, toxicText, type PlacedToxic } from '../../../chaos/network.js';
import { healAllFaults } from '../../../chaos/heal-cluster.js';
import { pauseProcess, resumeProcess } from '../../../cluster/processes/signals.js';
import type { ClusterFile } from '../../adapters/cluster-file/cluster-file.js';
import { clientCredentials } from '../../adapters/cluster-file/tls-files.js';
import { setClock, setDisk } from '../../adapters/grpc/admin/chaos-client.js';
import { nodeNamed } from '../../core/cluster-file/topology.js';
import { invalidArgument, permanentRefusal } from '../../core/errors.js';
import type { ChaosState, DiskFault } from '../../ports/chaos.js';
import type { Credentials } from '../../ports/tls.js';
import {
  addCluster,
  addNode,
  parseDuration,
  parseDurationOrZero,
  wholeNumber,
  type ClusterOptions,
} from '../arguments.js';
import { locateCluster } from '../cluster/locate-cluster.js';
import { findNode } from '../cluster/node-control.js';
import { processesOf } from '../console/node-faults.js';
import { example, perform } from '../program.js';
import type { Output } from '../terminal/output.js';
import { textTable } from '../terminal/text-table.js';
import { addRuns } from './chaos-run.js';
import { killNode } from './kill.js';

const KB_PER_SECOND_MAX = 10_000_000;
const PPM_OF_PERCENT = 10_000;

interface LatencyOptions extends ClusterOptions {
  /** Maximum variation of the delay, in milliseconds. */
  readonly jitter?: number | undefined;
}

interface SkewOptions extends ClusterOptions {
  /** Clock drift in parts per million; a positive value makes the clock run fast. */
  readonly drift?: number | undefined;
}

const EXPRESSIONS = `
Expressions (combine several with commas):
  n1 | n2 n3     block all traffic between the groups
  n1 > n2        block traffic from n1 to n2, in that direction only
  isolate n2     block all traffic between n2 and the other nodes
  bridge n3      split the other nodes into two halves that both reach n3
  ring           every node reaches only its two neighbours
Use \`clients\` for all clients: clients > n1`;

export function setup(chaos: Command): void {
  chaos
    .helpCommand(false)
    .addHelpText(
      'after',
      example('up --chaos --detach', 'chaos partition "n1 | n2 n3"', 'chaos heal', 'chaos run split-brain'),
    );
  addNetworkFaults(chaos);
  addProcessFaults(chaos);
  addCluster(chaos.command('heal'))
    .description('remove all faults: restore the network, resume and restart nodes, reset clocks and disks')
    .addHelpText('after', example('chaos heal', 'chaos heal --json'))
    .action(perform(heal));
  addCluster(chaos.command('status'))
    .description('show the active faults and the Toxiproxy in use')
    .addHelpText('after', example('chaos status', 'chaos status --json'))
    .action(perform(status));
  addClockAndDiskFaults(chaos);
  addRuns(chaos);
}

function addNetworkFaults(chaos: Command): void {
  addCluster(chaos.command('partition').argument('<expression>', 'the network links to block, such as "n1 | n2 n3"'))
    .description('partition the network, replacing any previous partition')
    .addHelpText('after', EXPRESSIONS)
    .addHelpText(
      'after',
      example('chaos partition "n1 | n2 n3"', 'chaos partition "n1 > n2"', 'chaos partition "isolate n2" --json'),
    )
    .action(
      perform((expression: string, options: ClusterOptions, output: Output) =>
        changeNetwork(options, output, (controls) => controls.partition(expression)),
      ),
    );
  addDirection(chaos.command('latency'))
    .argument('<time>', 'network delay to add, such as 100ms; 0ms removes the delay', parseDurationOrZero)
    .description('delay traffic in one direction')
    .option('--jitter <time>', 'maximum random variation of the delay, such as 20ms', parseDurationOrZero)
    .addHelpText('after', example('chaos latency n1 n2 100ms', 'chaos latency "*" "*" 20ms --jitter 5ms --json'))
    .action(
      perform((from: string, to: string, ms: number, options: LatencyOptions, output: Output) =>
        changeNetwork(options, output, (controls) => controls.latency({ from, to, ms, jitterMs: options.jitter })),
      ),
    );
  addDirection(chaos.command('bandwidth'))
    .argument('<rate>', 'bandwidth limit in KB/s per connection', wholeNumber(1, KB_PER_SECOND_MAX))
    .description('limit bandwidth in one direction')
    .addHelpText('after', example('chaos bandwidth n1 n2 100', 'chaos bandwidth clients n1 50 --json'))
    .action(
      perform((from: string, to: string, kbPerSecond: number, options: ClusterOptions, output: Output) =>
        changeNetwork(options, output, (controls) => controls.bandwidth({ from, to, kbPerSecond })),
      ),
    );
  addDirection(chaos.command('resets'))
    .description('reset every connection that carries data from the sender to the receiver')
    .addHelpText('after', example('chaos resets n1 n2', 'chaos resets clients n1 --json'))
    .action(
      perform((from: string, to: string, options: ClusterOptions, output: Output) =>
        changeNetwork(options, output, (controls) => controls.resets({ from, to })),
      ),
    );
}

function addDirection(command: Command): Command {
  const sender = 'sender: a node ID, `clients` for all clients, or `*` for all nodes';
  return addCluster(
    command
      .argument('<from>', sender)
      .argument('<to>', 'receiver: a node ID, `clients` for all clients, or `*` for all nodes'),
  );
}

function addProcessFaults(chaos: Command): void {
  const add = (name: string, about: string, action: typeof killNode): void => {
    addNode(chaos.command(name))
      .description(about)
      .addHelpText('after', example(`chaos ${name} n2`, `chaos ${name} n2 --json`))
      .action(perform(action));
  };
  add('kill', 'kill a node with SIGKILL to simulate a crash', killNode);
  add('pause', 'pause a node with SIGSTOP; its connections stay open but it does not respond', pauseNode);
  add('resume', 'resume a paused node', resumeNode);
}

function addClockAndDiskFaults(chaos: Command): void {
  addNode(chaos.command('skew'))
    .argument('<offset>', 'clock offset, such as +1h or -500ms; 0 resets it', parseOffset)
    .description("offset a node's wall clock; its monotonic clock is unaffected")
    .option('--drift <percent>', 'make the clock run fast or slow, such as 5% or -1%', parseDrift)
    .addHelpText('after', example('chaos skew n2 +1h', 'chaos skew n2 0 --drift 5%', 'chaos skew n2 0 --json'))
    .action(
      perform((id: string, offsetMs: number, options: SkewOptions, output: Output) =>
        changeClockOrDisk(id, options, output, (address, credentials) =>
          setClock(address, { offsetMs, driftPpm: options.drift ?? 0 }, credentials),
        ),
      ),
    );
  addNode(chaos.command('disk'))
    .argument('<state>', 'disk state: "stalled", "healthy", or a delay per write such as 200ms', parseDisk)
    .description("stall or slow a node's disk; delayed writes stay in memory, unacknowledged")
    .addHelpText('after', example('chaos disk n2 stalled', 'chaos disk n2 200ms', 'chaos disk n2 healthy --json'))
    .action(
      perform((id: string, fault: DiskFault, options: ClusterOptions, output: Output) =>
        changeClockOrDisk(id, options, output, (address, credentials) => setDisk(address, fault, credentials)),
      ),
    );
}

function parseOffset(text: string): number {
  if (/^[+-]?0(ms|s)?$/.test(text)) return 0;
  const ms = parseDuration(text.replace(/^[+-]/, ''));
  return text.startsWith('-') ? -ms : ms;
}

function parseDrift(text: string): number {
  const percent = Number(/^([+-]?\d+(?:\.\d+)?)%?$/.exec(text)?.[1]);
  if (Number.isFinite(percent) && Math.abs(percent) <= 100) return percent * PPM_OF_PERCENT;
  throw new InvalidArgumentError('The clock drift must be a percentage such as 5% or -1%.');
}

function parseDisk(text: string): DiskFault {
  const stalled = text === 'stalled';
  return { stalled, writeDelayMs: stalled || text === 'healthy' ? 0 : parseDuration(text) };
}

/** Applies a network change and prints the active network faults. */
async function changeNetwork(
  options: ClusterOptions,
  output: Output,
  change: (controls: ChaosControls) => Promise<void>,
): Promise<void> {
  const cluster = await locateCluster(options);
  const { name, nodes: targets } = cluster.topology;
  const network = await networkOf(cluster);
  if (network === undefined) {
    const message = `Cluster ${name} runs without proxies, so network faults cannot be injected. Restart it with proxies: npx fulcrum down && npx fulcrum up --chaos`;
    throw permanentRefusal('UNAVAILABLE', message);
  }
  await change(
    new ChaosControls({
      targets,
      processes: processesOf(cluster),
      network,
      credentials: await clientCredentials(cluster),
    }),
  );
  const faults = await network.toxics();
  output.result({ faults }, faultTable(faults, output));
}

/** Attaches to the cluster's proxies. Returns undefined if the cluster has none. */
async function networkOf(cluster: ClusterFile): Promise<Network | undefined> {
  const file = readChaosFile(cluster);
  return file === undefined ? undefined : Network.attach(file.url, cluster.topology);
}

async function pauseNode(id: string, options: ClusterOptions, output: Output): Promise<void> {
  const pid = await pidOf(id, options);
  await pauseProcess(pid);
  output.result({ node: id, pid, state: 'paused' }, `${id} paused (pid ${pid})`);
}

async function resumeNode(id: string, options: ClusterOptions, output: Output): Promise<void> {
  const pid = await pidOf(id, options);
  await resumeProcess(pid);
  output.result({ node: id, pid, state: 'running' }, `${id} resumed (pid ${pid})`);
}

async function pidOf(id: string, options: ClusterOptions): Promise<number> {
  const { run } = await findNode(id, options);
  if (run !== undefined) return run.pid;
  throw invalidArgument(`Node ${id} is not running. Start it with: npx fulcrum restart ${id}`);
}

async function changeClockOrDisk(
  id: string,
  options: ClusterOptions,
  output: Output,
  change: (address: string, credentials: Credentials | undefined) => Promise<ChaosState>,
): Promise<void> {
  const cluster = await locateCluster(options);
  const state = await change(nodeNamed(cluster.topology, id).address, await clientCredentials(cluster));
  output.result(state, `${id}: ${healthText(state) ?? 'clock and disk are healthy'}`);
}

/** Removes all faults, resumes paused nodes and restarts stopped ones. */
async function heal(options: ClusterOptions, output: Output): Promise<void> {
  const cluster = await locateCluster(options);
  const processes = processesOf(cluster);
  const { nodes, name } = cluster.topology;
  const network = await networkOf(cluster);
  const faults = (await network?.toxics()) ?? [];
  const resumed = nodes.map(({ id }) => id).filter((id) => processes.state(id) === 'paused');
  const started = nodes.map(({ id }) => id).filter((id) => processes.state(id) === 'down');
  await healAllFaults({ targets: nodes, processes, network, credentials: await clientCredentials(cluster) });
  const did = [
    faults.length === 0 ? '' : `${faults.length} network fault${faults.length === 1 ? '' : 's'} removed`,
    resumed.length === 0 ? '' : `${resumed.join(', ')} resumed`,
    started.length === 0 ? '' : `${started.join(', ')} started`,
  ].filter((part) => part !== '');
  const line = `Cluster ${name} is healed: all nodes are connected`;
  output.result({ name, healed: faults, resumed, started }, did.length === 0 ? line : `${line} (${did.join('; ')})`);
}

async function status(options: ClusterOptions, output: Output): Promise<void> {
  const cluster = await locateCluster(options);
  const processes = processesOf(cluster);
  const { name, nodes } = cluster.topology;
  const file = readChaosFile(cluster);
  const faults = (await (await networkOf(cluster))?.toxics()) ?? [];
  const credentials = await clientCredentials(cluster);
  const states = await Promise.all(
    nodes.map(async ({ id, address }) => {
      const state = processes.state(id);
      const health = state === 'running' ? await nodeHealth(address, credentials).catch(() => undefined) : undefined;
      return { id, state, inside: (health === undefined ? undefined : healthText(health)) ?? null };
    }),
  );
  const toxiproxy = file === undefined ? null : { kind: file.kind, url: file.url };
  const { style } = output;
  output.result(
    { name, toxiproxy, nodes: states, faults },
    `${style.bold(name)}  ${describeProxies(toxiproxy)}`,
    ...states.map(({ id, state, inside }) => {
      const shown = state === 'running' ? state : style.bad(state);
      return `  ${id} ${shown}${inside === null ? '' : `, ${style.bad(inside)}`}`;
    }),
    faultTable(faults, output),
  );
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
  return textTable(['fault', 'data from > to', 'effect'], rows, output.style);
}
