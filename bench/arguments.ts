/** What the command line of the benchmark may hold. */
import { Command, InvalidArgumentError, Option } from 'commander';
import { NODES_MAX } from '../src/core/defaults.js';
import { VALUE_BYTES_MAX } from '../src/core/defaults.js';
import { isPolicy, POLICIES, type Policy } from '../src/core/policy.js';
import { DISTRIBUTIONS, type Distribution } from './load/key-picks.js';
import type { Selection } from './plan.js';
import { isWorkloadName, WORKLOAD_NAMES, type WorkloadName } from './load/workloads.js';

export interface BenchOptions {
  readonly selection: Selection;
  /** How long each measure takes, warm-up not counted. */
  readonly seconds: number;
  readonly keys: number;
  readonly nodes: number;
  readonly replicas: number | undefined;
  readonly policy: Policy | undefined;
  readonly seed: number;
  readonly json: boolean;
  readonly markdown: string | undefined;
  readonly profile: string | undefined;
  /** Pages by offset and by cursor, and nothing else. */
  readonly paging?: boolean;
  /** What watching a client costs, and nothing else. */
  readonly watching?: boolean;
  /** The file that the chart of pages is written to. */
  readonly chart?: string;
  /** What it costs the nodes to be watched and to sample, and nothing else. */
  readonly liveCost?: boolean;
  /** What the gateway's cache saves, and nothing else. */
  readonly security?: boolean;
  /** How soon watchers are told of a write, and nothing else. */
  readonly changes?: boolean;
  readonly edge?: boolean;
  /** What callers lose while keys move, and nothing else; a text: only in the rows whose titles have it. */
  readonly moving?: boolean | string;
  /** How soon a node without its disk is whole again, and nothing else. */
  readonly lostDisk?: boolean;
  /** More keys and more nodes beside the usual ones, and nothing else. */
  readonly growth?: boolean;
  /** For so many minutes the same keys are overwritten, and nothing else. */
  readonly endurance?: number;
  /** Redis' own benchmark on the Redis doors and on Redis, and nothing else. */
  readonly redis?: boolean;
  /** What streams and disks alone can do, and nothing else. */
  readonly bare?: boolean;
  /** How soon a node with many keys serves again, and nothing else. */
  readonly startup?: boolean;
  /** Whole connections through `fulcrum balance` beside the SDK's own balancing, and nothing else. */
  readonly balancing?: boolean;
  /** Puts of the largest values by more and more callers, and nothing else. */
  readonly largeValues?: boolean;
  /** Redis, etcd and NATS beside Fulcrum, and nothing else. */
  readonly peers?: boolean;
  /** Another checkout, to be compared with this one, and nothing else. */
  readonly baseline?: string;
  /** How often a comparison is repeated. */
  readonly rounds: number;
  /** Seconds of load for each side before a comparison begins. */
  readonly warmup: number;
  readonly checkMarks: boolean;
}

interface Parsed extends Omit<BenchOptions, 'selection'> {
  readonly full: boolean;
  readonly only?: readonly WorkloadName[];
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
The YCSB mixes use the default level of the policy.

Examples:
  npm run bench
  npm run bench -- --only get-one,put-quorum --concurrency 16,256 --seconds 5
  npm run bench -- --only ycsb-a --value-bytes 1024 --policy PC/EL --json > result.json
  npm run bench -- --paging --chart pages.svg
  npm run bench -- --live-cost --seconds 4
  npm run bench -- --watching
  npm run bench -- --edge
  npm run bench -- --moving --keys 100000 --seconds 10
  npm run bench -- --moving "to 5, with a kill"
  npm run bench -- --lost-disk --keys 1000000
  npm run bench -- --growth --keys 1000000 --nodes 9
  npm run bench -- --endurance 60 --keys 10000
  npm run bench -- --redis --warmup 5
  npm run bench -- --bare --seconds 5
  npm run bench -- --startup --keys 1000000
  npm run bench -- --balancing --markdown balancing.md
  npm run bench -- --large-values
  npm run bench -- --peers --check-marks --markdown docs/benchmark-peers.md
  npm run bench -- --peers --seconds 1 --rounds 1 --warmup 1
  npm run bench -- --baseline ../before --check-marks
  npm run bench -- --profile profiles

Exit codes: 0 done, 1 something could not be measured (with --check-marks also: a mark was missed or not measured), 2 usage.
`;

/** Throws a CommanderError, having said on standard error what is wrong, or with exit code 0 after --help. */
export function parseArguments(argv: readonly string[], write?: (text: string) => void): BenchOptions {
  const command = bench();
  if (write !== undefined) command.configureOutput({ writeOut: write, writeErr: write });
  command.parse([...argv], { from: 'user' });
  const { full, only, distribution, valueBytes, concurrency, ...rest } = command.opts<Parsed>();
  return {
    ...rest,
    selection: { full, workloads: only, distribution, valueBytes, concurrency },
  };
}

function bench(): Command {
  return new Command('npm run bench --')
    .description(
      'Measures a real cluster of node processes on this machine: each workload in a closed loop, beside echoes of ' +
        'the same keys and values over the same kind of pipe, which are the ceiling of any request.',
    )
    .option('--full', 'every workload, distribution, value size and concurrency (about an hour)', false)
    .option('--only <names>', 'these workloads, separated by commas', listOf(workloadName))
    .option('--seconds <seconds>', 'length of each measure', number(0.1, SECONDS_MAX), 2)
    .option('--concurrency <numbers>', 'operations under way at once', listOf(whole(1, CONCURRENCY_MAX)))
    .option('--value-bytes <numbers>', 'sizes of the values', listOf(whole(1, VALUE_BYTES_MAX)))
    .addOption(new Option('--distribution <name>', 'how keys are chosen').choices(DISTRIBUTIONS))
    .option('--keys <number>', 'keys of each value size, fewer where values are large', whole(1, KEYS_MAX), 20_000)
    .option('--nodes <number>', 'nodes of the cluster', whole(1, NODES_MAX), 3)
    .option('--replicas <number>', 'home replicas of a key (default: 3, or all nodes)', whole(1, NODES_MAX))
    .option('--policy <policy>', `${POLICIES.join(', ')} (default: PC/EC)`, policy)
    .option('--seed <number>', 'repeats the same keys and values', whole(0, 2 ** 32 - 1), 1)
    .option('--check-marks', 'exit with 1 unless every mark is reached', false)
    .option('--json', 'print one JSON document on standard output', false)
    .option('--markdown <file>', 'also write the result as Markdown')
    .option('--paging', 'only what pages cost by their depth, by offset and by cursor (part of the usual run)')
    .option('--watching', 'only what it costs a client to be counted, hooked and listened to (part of the usual run)')
    .option('--chart <file>', 'also draw what pages cost, as SVG')
    .option('--live-cost', 'only what it costs the nodes to be watched live and to sample counterfactual reads')
    .option('--changes', 'only how soon whoever watches is told of a write')
    .option('--security', 'only what rights and TLS cost, beside a cluster without either')
    .option('--edge', "only what the gateway's cache saves: reads given by it, validated, and fetched")
    .option(
      '--moving [rows]',
      'only what callers lose while keys move: two nodes come and go, also with kills and in a row, one gets a new disk; a text chooses rows by their titles',
    )
    .option('--lost-disk', 'only how soon a node that has lost --keys keys is whole again')
    .option('--growth', 'only a cluster with --keys keys and one of --nodes nodes, beside three with 10,000')
    .option(
      '--endurance <minutes>',
      'only speed, memory and disk while the same keys are overwritten',
      number(0.01, 1_440),
    )
    .option('--redis', "only Redis' own benchmark on a node's Redis port and on fulcrum redis, beside Redis")
    .option('--bare', 'only puts and reads at QUORUM beside what the same streams and disks can do without a store')
    .option('--startup', 'only how soon a node that was killed with --keys keys serves again')
    .option('--balancing', "only fulcrum balance (L4) beside the SDK's own balancing (L7), also while a node is paused")
    .option('--large-values', 'only puts of 1 MiB by 1 to 64 callers, beside the best of them')
    .option('--peers', 'only Redis, etcd and NATS JetStream, those that are installed, beside this store')
    .option('--baseline <folder>', 'only another checkout of this project, built already, beside this one')
    .option('--rounds <number>', 'rounds of --peers, --baseline, --growth and --redis', whole(1, ROUNDS_MAX), 5)
    .option('--warmup <seconds>', 'load before the rounds, for each side', number(0, SECONDS_MAX), 30)
    .option('--profile <folder>', 'instead of measuring, record where each process spends its time')
    .helpOption('--help', 'print this help')
    .addHelpText('after', EXAMPLES)
    .allowExcessArguments(false)
    .exitOverride();
}

function number(least: number, most: number): (text: string) => number {
  return (text) => {
    const value = Number(text);
    if (/^\d+(\.\d+)?$/.test(text) && value >= least && value <= most) return value;
    throw new InvalidArgumentError(`It must be a number from ${least} to ${most}.`);
  };
}

function whole(least: number, most: number): (text: string) => number {
  return (text) => {
    const value = Number(text);
    if (/^\d+$/.test(text) && value >= least && value <= most) return value;
    throw new InvalidArgumentError(`It must be a whole number from ${least} to ${most}.`);
  };
}

function listOf<T>(parse: (text: string) => T): (text: string) => readonly T[] {
  return (text) => [...new Set(text.split(',').map((part) => parse(part.trim())))];
}

function workloadName(text: string): WorkloadName {
  if (isWorkloadName(text)) return text;
  throw new InvalidArgumentError(`${JSON.stringify(text)} is none of ${WORKLOAD_NAMES.join(', ')}.`);
}

function policy(text: string): Policy {
  const name = text.toUpperCase();
  if (isPolicy(name)) return name;
  throw new InvalidArgumentError(`It must be one of ${POLICIES.join(', ')}.`);
}
