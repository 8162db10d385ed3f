/** Parses the command line of `npm run bench`. */
import { Command, InvalidArgumentError, Option } from 'commander';
import { NODES_MAX } from '../src/core/defaults.js';
import { VALUE_BYTES_MAX } from '../src/core/defaults.js';
import { isPolicy, POLICIES, type Policy } from '../src/core/policy.js';
import {
  PEER_WORKLOADS,
  isPeerWorkload,
  STORE_NAMES,
  type PeerWorkload,
  type PeerSelection,
} from './load/compared-workloads.js';
import { isStepName, STEP_NAMES, type StepName } from './load/capacity-step.js';
import { FAULT_NAMES, type FaultName } from './load/fault-names.js';
import { DISTRIBUTIONS, type Distribution } from './load/key-sequence.js';
import { isOverloadName, OVERLOAD_NAMES, type OverloadName } from './load/overload-workloads.js';
import { MODE_DEFAULTS, modeError } from './modes.js';
import type { Selection } from './plan.js';
import { isWorkloadName, usesDistribution, WORKLOAD_NAMES, type WorkloadName } from './load/workloads.js';

export interface BenchOptions {
  readonly selection: Selection;
  /** Duration of each measurement, excluding warm-up. */
  readonly seconds: number;
  readonly keys: number;
  readonly nodes: number;
  readonly replicas: number | undefined;
  readonly policy: Policy | undefined;
  readonly seed: number;
  readonly json: boolean;
  readonly markdown: string | undefined;
  readonly profile: string | undefined;
  readonly security?: boolean;
  /** Selects the rebalancing benchmark. A string runs only the membership changes whose title contains that string. */
  readonly moving?: boolean | string;
  readonly redis?: boolean;
  readonly balancing?: boolean;
  readonly hotKey?: boolean;
  readonly sdkCalls?: boolean;
  /** The least number of puts that `hotKey` sends through each interface. */
  readonly puts?: number;
  readonly peers?: boolean;
  readonly cpu?: boolean;
  /** The stores and workloads that `peers` or `cpu` measures. */
  readonly compared?: PeerSelection;
  readonly overload?: boolean;
  /** The stores and workloads that `overload` measures. */
  readonly overloaded?: {
    readonly stores?: readonly string[] | undefined;
    readonly workloads?: readonly OverloadName[] | undefined;
  };
  /** The multiples of the capacity that `overload` offers. */
  readonly multiples?: readonly number[];
  readonly clients?: readonly number[];
  /** The number of generator processes of `overload`. */
  readonly processes?: number;
  readonly slowNode?: boolean;
  /** The stores that `slowNode` measures. */
  readonly stores?: readonly string[] | undefined;
  readonly faults?: readonly FaultName[];
  readonly etcdElectionMs?: number;
  readonly capacity?: boolean;
  /** The key counts at which `capacity` or `sdkCalls` measures. */
  readonly sizes?: readonly number[];
  readonly steps?: readonly StepName[] | undefined;
  /** The folder in which `capacity` keeps its filled clusters for later runs. */
  readonly data?: string;
  /** The calls per second under which `capacity` times an operation, or of the open loop of `peers` or `slowNode`. */
  readonly rate?: number;
  /** The time limit of each step of `capacity`, in seconds. */
  readonly timeout?: number;
  /** Path of another checkout to compare with this one. */
  readonly baseline?: string;
  /** How many times a comparison benchmark repeats each measurement. */
  readonly rounds: number;
  /** Seconds of warm-up load for each compared system. */
  readonly warmup: number;
  readonly checkMarks: boolean;
}

interface Parsed extends Omit<BenchOptions, 'selection'> {
  readonly full: boolean;
  readonly only?: readonly (WorkloadName | PeerWorkload | OverloadName | StepName)[];
  readonly distribution?: Distribution;
  readonly valueBytes?: readonly number[];
  readonly concurrency?: readonly number[];
}

const CONCURRENCY_MAX = 10_000;
const KEYS_MAX = 10_000_000;
const SECONDS_MAX = 600;
const ROUNDS_MAX = 100;

const EXAMPLES = `
Workloads: ${WORKLOAD_NAMES.join(', ')}.
Workloads of --peers and --cpu: ${PEER_WORKLOADS.join(', ')}.
Workloads of --overload: ${OVERLOAD_NAMES.join(', ')}.
Faults of --slow-node: ${FAULT_NAMES.join(', ')}.
Steps of --capacity: ${STEP_NAMES.join(', ')}.
The YCSB mixes use the default level of the policy.
Each flag from --security to --baseline (except --puts and --stores) selects a benchmark mode, as does --profile.
Choose at most one mode (except --capacity or --cpu with --baseline). A flag that the mode does not use is an error.
${Object.entries(MODE_DEFAULTS).map(defaultsLine).join('\n')}

Examples:
  npm run bench
  npm run bench -- --only get-one,put-quorum --concurrency 16,256 --seconds 5
  npm run bench -- --only ycsb-a --value-bytes 1024 --policy PC/EL --json > result.json
  npm run bench -- --security
  npm run bench -- --moving --keys 100000 --seconds 10
  npm run bench -- --moving "to 5, with a kill"
  npm run bench -- --redis --warmup 5
  npm run bench -- --balancing --markdown balancing.md
  npm run bench -- --hot-key --puts 100000
  npm run bench -- --sdk-calls --sizes 10000
  npm run bench -- --peers --check-marks --markdown peers.md
  npm run bench -- --peers --stores fulcrum,etcd --only page,full-scan --warmup 5
  npm run bench -- --peers --only open-loop --rate 1000 --seconds 10
  npm run bench -- --overload --markdown overload.md
  npm run bench -- --overload --stores fulcrum --only put-new,page --multiples 2 --clients 8 --seconds 5
  npm run bench -- --slow-node --markdown slow-node.md
  npm run bench -- --slow-node --stores fulcrum --faults frozen,stutter --seconds 5
  npm run bench -- --slow-node --stores etcd --etcd-election-ms 1000
  npm run bench -- --capacity --sizes 200000 --only gets,restart --data filled --baseline ../before
  npm run bench -- --capacity --sizes 320000 --value-bytes 32768 --only copy,count,lost-disk
  npm run bench -- --baseline ../before --check-marks
  npm run bench -- --cpu --baseline ../before --only commit-two,open-loop
  npm run bench -- --profile profiles

Exit codes: 0 success, 1 a measurement failed (or, with --check-marks, a target was missed or not measured), 2 usage error.
`;

/** Throws a CommanderError after printing a usage error, or with exit code 0 after printing the help. */
export function parseArguments(argv: readonly string[], write?: (text: string) => void): BenchOptions {
  const command = bench();
  if (write !== undefined) command.configureOutput({ writeOut: write, writeErr: write });
  command.parse([...argv], { from: 'user' });
  const flags = explicitFlags(command);
  applyModeDefaults(command, flags);
  const { full, only: named, stores, distribution, valueBytes, concurrency, ...rest } = command.opts<Parsed>();
  const comparison = flags.find((flag) => flag === '--peers' || flag === '--cpu');
  const error = modeError(flags, rest.keys) ?? storeError(flags, stores) ?? nameError(flags, named, comparison);
  if (error !== undefined) command.error(`error: ${error}`);
  const only = named?.filter(isWorkloadName);
  if (distribution !== undefined && only !== undefined && !only.some(usesDistribution)) {
    command.error(`error: --distribution has no effect on ${only.join(', ')}. Remove it or add another workload.`);
  }
  return {
    ...rest,
    ...(comparison !== undefined
      ? { compared: { stores, workloads: named?.filter(isPeerWorkload), concurrency } }
      : {}),
    ...(rest.overload === true ? { overloaded: { stores, workloads: named?.filter(isOverloadName) } } : {}),
    ...(rest.slowNode === true ? { stores } : {}),
    ...(rest.capacity === true ? { steps: named?.filter(isStepName) } : {}),
    selection: { full, workloads: only, distribution, valueBytes, concurrency },
  };
}

function applyModeDefaults(command: Command, flags: readonly string[]): void {
  for (const [mode, defaults] of Object.entries(MODE_DEFAULTS)) {
    for (const [name, value] of Object.entries(defaults))
      if (flags.includes(mode) && !flags.includes(`--${name}`)) command.setOptionValue(name, value);
  }
}

function nameError(
  flags: readonly string[],
  names: readonly string[] | undefined,
  comparison: string | undefined,
): string | undefined {
  if (flags.includes('--overload')) return overloadError(names);
  return flags.includes('--capacity') ? stepError(names) : workloadError(names, comparison);
}

function stepError(names: readonly string[] | undefined): string | undefined {
  const other = names?.find((name) => !isStepName(name));
  return other === undefined ? undefined : `--capacity has no step ${other}. It has ${STEP_NAMES.join(', ')}.`;
}

function storeError(flags: readonly string[], stores: readonly string[] = []): string | undefined {
  const mode = flags.find((flag) => flag === '--overload' || flag === '--slow-node');
  const store = stores.find((name) => name !== 'Fulcrum' && name !== 'etcd');
  if (mode === undefined || store === undefined) return undefined;
  return `${mode} cannot measure ${store}. It measures Fulcrum and etcd.`;
}

function overloadError(names: readonly string[] = []): string | undefined {
  const other = names.find((name) => !isOverloadName(name));
  return other === undefined ? undefined : `--overload has no workload ${other}. It has ${OVERLOAD_NAMES.join(', ')}.`;
}

function workloadError(names: readonly string[] | undefined, comparison: string | undefined): string | undefined {
  const known: readonly string[] = comparison !== undefined ? PEER_WORKLOADS : WORKLOAD_NAMES;
  const other = names?.find((name) => !known.includes(name));
  if (other === undefined) return undefined;
  if (isStepName(other)) return `The step ${other} needs --capacity.`;
  if (!isPeerWorkload(other) && isOverloadName(other)) return `The workload ${other} needs --overload.`;
  return comparison !== undefined
    ? `${comparison} has no workload ${other}. It has ${known.join(', ')}.`
    : `The workload ${other} needs --peers.`;
}

function defaultsLine([mode, defaults]: [string, Readonly<Record<string, number>>]): string {
  const flags = Object.entries(defaults).map(([name, value]) => `--${name} ${value}`);
  return `${mode} has the defaults ${flags.join(' ')}.`;
}

function explicitFlags(command: Command): string[] {
  return command.options
    .filter((option) => command.getOptionValueSource(option.attributeName()) === 'cli')
    .map((option) => `--${option.name()}`);
}

function bench(): Command {
  const command = new Command('npm run bench --')
    .description(
      'Benchmarks a cluster of node processes on this machine. By default, each workload runs in a closed loop and is ' +
        'compared with echo requests over the same transport, which are the upper bound on throughput.',
    )
    .option('--full', 'run every workload, distribution, value size and concurrency (about an hour)', false)
    .option('--only <names>', 'comma-separated workloads or steps to run', listOf(workloadName))
    .option('--seconds <seconds>', 'duration of each measurement', number(0.1, SECONDS_MAX), 2)
    .option(
      '--concurrency <numbers>',
      'comma-separated counts of concurrent operations',
      listOf(integer(1, CONCURRENCY_MAX)),
    )
    .option('--value-bytes <numbers>', 'comma-separated value sizes', listOf(integer(1, VALUE_BYTES_MAX)))
    .addOption(new Option('--distribution <name>', 'key popularity distribution').choices(DISTRIBUTIONS))
    .option('--keys <number>', 'keys to preload (fewer for large values)', integer(1, KEYS_MAX), 20_000)
    .option('--nodes <number>', 'number of nodes', integer(1, NODES_MAX), 3)
    .option('--replicas <number>', 'replication factor (default: 3, at most --nodes)', integer(1, NODES_MAX))
    .option('--policy <policy>', `${POLICIES.join(', ')} (default: PC/EC)`, policy)
    .option('--seed <number>', 'random seed for keys and values', integer(0, 2 ** 32 - 1), 1)
    .option('--check-marks', 'exit with 1 unless every performance target is met', false)
    .option('--json', 'print one JSON document on standard output', false)
    .option('--markdown <file>', 'also write the result as Markdown');
  return withSlowNodeOptions(withOverloadOptions(withModes(command)))
    .helpOption('--help', 'print this help')
    .addHelpText('after', EXAMPLES)
    .allowExcessArguments(false)
    .exitOverride();
}

function withModes(command: Command): Command {
  return command
    .option('--security', 'measure the overhead of permissions and TLS')
    .option(
      '--moving [rows]',
      'measure throughput during rebalancing; [rows] runs only the cases whose title contains that text',
    )
    .option('--sdk-calls', 'time indexes, migrations and other composed SDK calls beside a plain put or get')
    .option('--redis', "run redis-benchmark against a node's Redis port, the fulcrum redis proxy and Redis")
    .option('--balancing', "compare the TCP load balancer (L4) with the SDK's routing by key (L7)")
    .option('--hot-key', 'count failed puts to one key, and compare increment with update')
    .option('--puts <number>', 'with --hot-key: least number of puts through each interface', integer(1, KEYS_MAX))
    .option('--peers', 'compare Fulcrum with etcd and Redis, if installed')
    .option(
      '--stores <names>',
      `with --peers, --overload or --slow-node: comma-separated stores (${STORE_NAMES.join(', ')})`,
      listOf(storeName),
    )
    .option('--overload', 'offer multiples of the capacity to Fulcrum and etcd (about 12 minutes for each store)')
    .option('--slow-node', 'measure the latency of Fulcrum and etcd while one node has a fault (about 11 minutes)')
    .option('--capacity', 'measure storage and routine operations with gigabytes of data (Linux)')
    .option('--cpu', 'compare the CPU time per call with that of --baseline, or of this checkout again (Linux)')
    .option('--baseline <folder>', 'compare this checkout with another built checkout of Fulcrum')
    .option(
      '--sizes <numbers>',
      'key counts, with --capacity (default: 200000,2000000) or --sdk-calls (default: 10000,100000)',
      listOf(integer(1, KEYS_MAX)),
    )
    .option(
      '--rate <number>',
      'calls per second of the open loop, with --capacity (default: 1000), --peers and --cpu (default: 2000), or --slow-node (default: 300)',
      integer(1, 100_000),
    )
    .option('--data <folder>', 'with --capacity: keep the filled clusters here, and reuse them')
    .option('--timeout <seconds>', 'with --capacity: time limit of each step (default: 900)', number(0.01, 86_400))
    .option('--rounds <number>', 'repetitions of each measurement in a comparison', integer(1, ROUNDS_MAX), 5)
    .option('--warmup <seconds>', 'warm-up time for each cluster', number(0, SECONDS_MAX), 30)
    .option('--profile <folder>', 'write a CPU profile of each process to this folder');
}

function withOverloadOptions(command: Command): Command {
  return command
    .option(
      '--multiples <numbers>',
      'with --overload: multiples of the capacity (default: 2,5)',
      listOf(number(0.1, 100)),
    )
    .option('--clients <numbers>', 'with --overload: client counts (default: 1,8,32)', listOf(integer(1, 1_000)))
    .option(
      '--processes <number>',
      "with --overload: generator processes for Fulcrum's clients (default: one per 4 clients, up to 4)",
      integer(1, 64),
    );
}

function withSlowNodeOptions(command: Command): Command {
  return command
    .option('--faults <names>', 'with --slow-node: comma-separated faults (default: all)', listOf(faultName))
    .option(
      '--etcd-election-ms <number>',
      "with --slow-node: etcd's election timeout (default: 50; etcd's own is 1000)",
      integer(10, 50_000),
    );
}

function number(min: number, max: number): (text: string) => number {
  return (text) => {
    const value = Number(text);
    if (/^\d+(\.\d+)?$/.test(text) && value >= min && value <= max) return value;
    throw new InvalidArgumentError(`The value must be a number from ${min} to ${max}.`);
  };
}

function integer(min: number, max: number): (text: string) => number {
  return (text) => {
    const value = Number(text);
    if (/^\d+$/.test(text) && value >= min && value <= max) return value;
    throw new InvalidArgumentError(`The value must be a whole number from ${min} to ${max}.`);
  };
}

function listOf<T>(parse: (text: string) => T): (text: string) => readonly T[] {
  return (text) => [...new Set(text.split(',').map((part) => parse(part.trim())))];
}

function workloadName(text: string): WorkloadName | PeerWorkload | OverloadName | StepName {
  if (isWorkloadName(text) || isPeerWorkload(text) || isOverloadName(text) || isStepName(text)) return text;
  const names = new Set([...WORKLOAD_NAMES, ...PEER_WORKLOADS, ...OVERLOAD_NAMES, ...STEP_NAMES]);
  throw new InvalidArgumentError(`${JSON.stringify(text)} is not one of ${[...names].join(', ')}.`);
}

function faultName(text: string): FaultName {
  const name = FAULT_NAMES.find((fault) => fault === text);
  if (name !== undefined) return name;
  throw new InvalidArgumentError(`${JSON.stringify(text)} is not one of ${FAULT_NAMES.join(', ')}.`);
}

function storeName(text: string): string {
  const name = STORE_NAMES.find((store) => store.toLowerCase() === text.toLowerCase());
  if (name !== undefined) return name;
  throw new InvalidArgumentError(`${JSON.stringify(text)} is not one of ${STORE_NAMES.join(', ')}.`);
}

function policy(text: string): Policy {
  const name = text.toUpperCase();
  if (isPolicy(name)) return name;
  throw new InvalidArgumentError(`The policy must be one of ${POLICIES.join(', ')}.`);
}
