/**
 * Runs the same load on an unsecured cluster, one with per-prefix permissions, and one with TLS. Rounds are
 * interleaved, so that background load affects all three equally.
 */
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { startCluster, type LocalCluster } from '../../cluster/index.js';
import { CERTIFICATE_FILES } from '../../src/adapters/cluster-file/certificate-files.js';
import { CertificateFolder } from '../../src/adapters/cluster-file/certificate-folder.js';
import type { TlsFiles } from '../../src/core/cluster-file/topology.js';
import type { Client } from '../../src/index.js';
import type { BenchOptions } from '../arguments.js';
import { totalCpuMicros, measure, type Measurement } from '../measure.js';
import { median } from '../median.js';
import { thousands } from '../text/number-format.js';

export const SECURITY_MODES = ['none', 'rights', 'TLS'] as const;
type SecurityMode = (typeof SECURITY_MODES)[number];

interface SecurityCosts {
  readonly rounds: number;
  readonly seconds: number;
  readonly rows: readonly {
    readonly guard: SecurityMode;
    readonly opsPerSecond: number;
    /** This cluster's throughput divided by the unsecured cluster's, as a median over the repeated measurements. */
    readonly share: number;
    /** CPU time per operation, summed over the client and nodes. Background load has little effect on it. */
    readonly cpuMicros: number;
  }[];
}

type Options = Pick<BenchOptions, 'seconds' | 'warmup' | 'nodes' | 'replicas' | 'policy'>;

const ROUNDS = 5;
const CONCURRENCY = 256;
const KEYS = 10_000;
const VALUE = 'v'.repeat(100);

interface Target {
  readonly guard: SecurityMode;
  readonly cluster: LocalCluster;
  readonly client: Client;
}

export async function measureSecurity(options: Options, rounds = ROUNDS): Promise<SecurityCosts> {
  const folder = await mkdtemp(join(tmpdir(), 'fulcrum-bench-'));
  const targets: Target[] = [];
  try {
    for (const guard of SECURITY_MODES) targets.push(await start(guard, options, folder));
    // Create the keys and warm up the JIT compiler.
    for (const target of targets) await load(target, options.warmup);
    const measured: Record<SecurityMode, Measurement[]> = { none: [], rights: [], TLS: [] };
    for (let round = 0; round < rounds; round += 1)
      for (const target of targets) measured[target.guard].push(await load(target, options.seconds));
    const rows = SECURITY_MODES.map((guard) => ({
      guard,
      opsPerSecond: median(measured[guard].map(({ opsPerSecond }) => opsPerSecond)),
      share: median(measured[guard].map((one, round) => one.opsPerSecond / measured.none[round]!.opsPerSecond)),
      cpuMicros: median(measured[guard].map(({ cpu }) => totalCpuMicros(cpu) ?? NaN)),
    }));
    return { rounds, seconds: options.seconds, rows };
  } finally {
    await Promise.all(targets.map(({ cluster }) => cluster.stop()));
    await rm(folder, { recursive: true, force: true });
  }
}

async function start(guard: SecurityMode, options: Options, folder: string): Promise<Target> {
  const { nodes, replicas, policy } = options;
  const tls = guard === 'TLS' ? await certificates(folder, nodes) : undefined;
  const cluster = await startCluster({ nodes, replicas, policy, tls, counterfactuals: 0 });
  if (guard !== 'rights') return { guard, cluster, client: await cluster.connect({ name: 'bench' }) };
  const rights = { read: ['logs/', 'bench/'], write: ['logs/', 'bench/'] };
  const token = await (await cluster.admin()).addUser('bench', rights);
  const known = async (): Promise<Client> => cluster.connect({ name: 'bench', token }).catch(known);
  return { guard, cluster, client: await known() };
}

async function certificates(folder: string, nodes: number): Promise<TlsFiles> {
  const made = new CertificateFolder(join(folder, 'cluster.json'));
  await made.authority('bench');
  for (let index = 1; index <= nodes; index += 1) await made.addNode(`n${index}`, ['127.0.0.1'], 1);
  await made.addClient('root', 1);
  const at = (file: string): string => join(folder, file);
  const { ca, cert, key, client } = CERTIFICATE_FILES;
  return { ca: at(ca), cert: at(cert), key: at(key), client: { cert: at(client.cert), key: at(client.key) } };
}

/** Measures a workload of 50% gets and 50% puts at QUORUM. Concurrent gets and puts use different keys. */
function load({ client, cluster }: Target, seconds: number): Promise<Measurement> {
  let next = 0;
  const operations = {
    start: () => {
      next += 1;
      const isGet = next % 2 === 0;
      const key = `bench/${((next >>> 1) + (isGet ? KEYS / 2 : 0)) % KEYS}`;
      return isGet ? client.get(key, { level: 'QUORUM' }) : client.put(key, VALUE, { level: 'QUORUM' });
    },
    isRight: () => true,
  };
  const measureMs = seconds * 1_000;
  const processes = [{ name: 'client', pid: process.pid }, ...cluster.nodes.map(({ id, pid }) => ({ name: id, pid }))];
  return measure(operations, { concurrency: CONCURRENCY, warmupMs: measureMs / 2, measureMs, processes });
}

export function securityLines({ rounds, seconds, rows }: SecurityCosts): string[] {
  return [
    `${CONCURRENCY} QUORUM gets and puts of 100 B in flight, ${rounds} interleaved rounds of ${seconds} s`,
    ...rows.map(
      ({ guard, opsPerSecond, share, cpuMicros }) =>
        `${guard.padEnd(8)} ${thousands(opsPerSecond).padStart(8)} ops/s   ${(share * 100).toFixed(1)} %   ${cpuMicros.toFixed(0)} µs of CPU time each`,
    ),
  ];
}
