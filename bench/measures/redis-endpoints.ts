/**
 * Runs `redis-benchmark` with 16 pipelined commands against Redis, the Redis port of a node that replicates every key,
 * and a separate `fulcrum redis` process.
 */
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { LocalCluster } from '../../cluster/local-cluster.js';
import { randomFreePorts } from '../../cluster/processes/ports.js';
import { waitUntil } from '../../cluster/processes/wait.js';
import { launchCluster } from '../../cluster/start-cluster.js';
import type { Topology } from '../../src/core/cluster-file/topology.js';
import type { BenchOptions } from '../arguments.js';
import { CommandProcess } from '../command-process.js';
import { versionOf } from '../compare/peer.js';
import { PeerServers } from '../compare/peer-servers.js';
import { redis } from '../compare/redis.js';
import type { MeasuredProcess } from '../measure.js';
import { median } from '../median.js';
import { cpuMicrosOf } from '../process-cpu.js';
import { thousands } from '../text/number-format.js';

export const ENDPOINTS = ['Redis', 'node', 'fulcrum redis'] as const;
type EndpointName = (typeof ENDPOINTS)[number];
export const COMMANDS = ['SET', 'GET'] as const;
type CommandName = (typeof COMMANDS)[number];

interface RedisEndpointCosts {
  readonly rounds: number;
  readonly rows: readonly {
    /** The endpoint. The field name is part of the `--json` output. */
    readonly door: EndpointName;
    readonly command: CommandName;
    readonly perSecond: number;
    /** This endpoint's throughput divided by that of Redis, as a median over the repeated measurements. */
    readonly share: number;
    /** CPU time of all servers per command, excluding `redis-benchmark`. */
    readonly cpuMicros: number;
  }[];
}

type Options = Pick<BenchOptions, 'seconds' | 'rounds' | 'warmup'>;

interface Target {
  readonly name: EndpointName;
  readonly port: number;
  readonly processes: readonly MeasuredProcess[];
}

interface Run {
  readonly perSecond: number;
  readonly cpuMicros: number;
}

/** Other `redis-benchmark` settings keep their defaults: 50 connections and 3-byte values. */
const LOAD = ['-P', '16', '-r', '10000', '--csv'] as const;
const FIRST_COMMANDS = 10_000;
const READY_MS = 60_000;

/** Benchmarks Redis and Fulcrum's Redis endpoints. Returns undefined if Redis is not installed. */
export async function measureRedisEndpoints(options: Options): Promise<RedisEndpointCosts | undefined> {
  if (versionOf(redis) === undefined) return undefined;
  await using servers = await PeerServers.start(redis.program, ({ port, folder }) => [
    ...['--bind', '127.0.0.1', '--port', String(port), '--dir', folder, '--save', ''],
  ]);
  const [port] = (await randomFreePorts(1)) as [number];
  await using cluster = await clusterWithRedisPort(port);
  await using endpoint = await CommandProcess.start('redis', '--cluster', cluster.file, '--level', 'ONE');
  const nodes = cluster.nodes.map(({ id, pid }) => ({ name: id, pid }));
  const targets: Target[] = [
    { name: 'Redis', port: servers.configs[0]!.port, processes: servers.processes.slice(0, 1) },
    { name: 'node', port, processes: nodes },
    {
      name: 'fulcrum redis',
      port: Number(new URL(endpoint.address).port),
      processes: [...nodes, { name: 'endpoint', pid: endpoint.pid }],
    },
  ];
  for (const target of targets) await untilOpen(target);
  return await measured(targets, options);
}

/** Starts three nodes with default level ONE. The first node serves the Redis protocol on `port`. */
export async function clusterWithRedisPort(port: number): Promise<LocalCluster> {
  const rewire = ({ topology }: { readonly topology: Topology }): Promise<Topology> => {
    const [first, ...others] = topology.nodes;
    return Promise.resolve({ ...topology, nodes: [{ ...first!, redis: `127.0.0.1:${port}` }, ...others] });
  };
  return new LocalCluster(await launchCluster({ nodes: 3, replicas: 3, policy: 'PC/EL' }, rewire));
}

async function untilOpen({ name, port }: Target): Promise<void> {
  const opens = (): Promise<boolean> =>
    promisify(execFile)('redis-cli', ['-p', String(port), 'PING']).then(
      ({ stdout }) => stdout.trim() === 'PONG',
      () => false,
    );
  if (!(await waitUntil(opens, READY_MS)))
    throw new Error(`the benchmarked endpoint "${name}" did not answer PING in time`);
}

/** Measures the Redis endpoints in alternation, so that background load affects them equally. */
async function measured(targets: readonly Target[], options: Options): Promise<RedisEndpointCosts> {
  const cases = COMMANDS.flatMap((command) => targets.map((target) => ({ target, command, runs: [] as Run[] })));
  for (const one of cases) {
    // Warm up and estimate the throughput, because redis-benchmark takes a command count instead of a duration.
    let last = await load(one.target, one.command, FIRST_COMMANDS);
    const turn = async (seconds: number): Promise<void> => {
      last = await load(one.target, one.command, Math.ceil(last.perSecond * seconds));
    };
    await turn(options.warmup);
    one.runs.push(last);
  }
  for (let round = 0; round < options.rounds; round += 1)
    for (const { target, command, runs } of cases)
      runs.push(await load(target, command, Math.ceil(runs.at(-1)!.perSecond * options.seconds)));
  const rows = cases.map(({ target, command, runs }) => {
    const counted = runs.slice(1);
    const beside = cases.find((one) => one.command === command)!.runs.slice(1);
    return {
      door: target.name,
      command,
      perSecond: median(counted.map(({ perSecond }) => perSecond)),
      share: median(counted.map(({ perSecond }, round) => perSecond / beside[round]!.perSecond)),
      cpuMicros: median(counted.map(({ cpuMicros }) => cpuMicros)),
    };
  });
  return { rounds: options.rounds, rows };
}

async function load({ port, processes }: Target, command: CommandName, commands: number): Promise<Run> {
  const used = (): number => processes.reduce((sum, { pid }) => sum + (cpuMicrosOf(pid) ?? NaN), 0);
  const before = used();
  const args = [...LOAD, '-p', String(port), '-t', command.toLowerCase(), '-n', String(commands)];
  const { stdout } = await promisify(execFile)('redis-benchmark', args);
  const perSecond = Number(new RegExp(`^"${command}","([0-9.]+)"`, 'm').exec(stdout)?.[1]);
  if (!(perSecond > 0)) throw new Error(`redis-benchmark printed no result for ${command}: ${stdout}`);
  return { perSecond, cpuMicros: (used() - before) / commands };
}

export function redisEndpointLines(costs: RedisEndpointCosts | undefined): string[] {
  if (costs === undefined) return [`SKIPPED: ${redis.program} is not installed (Debian: ${redis.debianPackage})`];
  return [
    `redis-benchmark ${LOAD.join(' ')}, ${costs.rounds} interleaved rounds; three nodes, level ONE`,
    ...costs.rows.map(
      ({ door, command, perSecond, share, cpuMicros }) =>
        `${command} ${door.padEnd(14)} ${thousands(perSecond).padStart(9)}/s  ${share.toFixed(3)} of Redis   ${cpuMicros.toFixed(2)} µs of CPU time each`,
    ),
  ];
}
