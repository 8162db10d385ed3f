/** Builds bench/etcd-go, and runs its etcd servers and its load generator. */
import { spawn, spawnSync } from 'node:child_process';
import { join, resolve } from 'node:path';
import { createInterface } from 'node:readline';
import type { Writable } from 'node:stream';
import { SeededRandom } from '../../chaos/measure/seeded-random.js';
import type { SpikePlan } from '../../chaos/measure/spike.js';
import { LARGE_VALUE_BYTES, OPEN_LOOP, type PeerWorkload } from '../load/compared-workloads.js';
import { ScrambledZipfian } from '../load/zipfian.js';
import { cpuCosts, reading, type MeasuredProcess, type Measurement } from '../measure.js';
import { DEFAULT_CONCURRENCY, DEFAULT_VALUE_BYTES } from '../plan.js';
import { errorCounts } from '../text/number-format.js';
import { THIS_CHECKOUT } from './checkout.js';
import { checkEtcdHealth, etcdArguments, urlOf } from './etcd.js';
import { PeerServers } from './peer-servers.js';
import { versionOf } from './peer.js';
import type { LoadDriver, MeasureRequest } from './side.js';

export const ETCD_GO = 'etcd (Go client)';

/** The path of a program that was already built from bench/etcd-go. */
const PREBUILT = process.env['FULCRUM_BENCH_ETCD_GO'] || undefined;
export const ETCD_GO_PROGRAM = resolve(
  PREBUILT ?? join(THIS_CHECKOUT, 'node_modules', '.cache', 'fulcrum-bench', 'etcd-go'),
);
const ZIPFIAN_SAMPLES = 2 ** 17;

/** The `request` of bench/etcd-go/main.go. */
interface Request {
  readonly call: PeerWorkload | 'append' | 'put-batch' | 'create-checked' | 'light';
  readonly clients?: number;
  readonly followLeader?: boolean;
  readonly spike?: SpikePlan;
  readonly concurrency?: number;
  readonly rate?: number;
  readonly valueBytes: number;
  readonly count?: number;
  readonly measureMs?: number;
  readonly data?: { readonly keys?: number; readonly zipfian?: readonly number[]; readonly batchKeys?: number };
}

/** Builds the program unless it is up to date. Returns etcd's version, or the reason why there is no program. */
export function buildEtcdGo(): { readonly version: string } | { readonly reason: string } {
  if (PREBUILT !== undefined) {
    const version = versionOf({ program: ETCD_GO_PROGRAM });
    return version === undefined
      ? { reason: `FULCRUM_BENCH_ETCD_GO names ${ETCD_GO_PROGRAM}, which does not run` }
      : { version };
  }
  if (spawnSync('go', ['version']).status !== 0) return { reason: 'Go is not installed' };
  process.stderr.write('building etcd with Go; the first build takes a few minutes\n');
  const cwd = join(THIS_CHECKOUT, 'bench', 'etcd-go');
  const built = spawnSync('go', ['build', '-buildvcs=false', '-o', ETCD_GO_PROGRAM, '.'], { cwd, encoding: 'utf8' });
  const version = built.status === 0 ? versionOf({ program: ETCD_GO_PROGRAM }) : undefined;
  if (version !== undefined) return { version };
  return { reason: `Go could not build etcd (${built.stderr.trim().split('\n').at(-1)})` };
}

/** A load generator process, which is killed with its servers. */
export class GoGenerator {
  readonly pid: number;
  readonly #requests: Writable;
  readonly #replies: AsyncIterator<string>;

  constructor(servers: PeerServers, endpoints = servers.configs.map(({ port }) => urlOf(port))) {
    const child = spawn(ETCD_GO_PROGRAM, ['load', ...endpoints], { stdio: ['pipe', 'pipe', 'inherit'] });
    servers.cleanup.watch({ pid: child.pid!, onExit: (run) => child.once('exit', run) });
    this.pid = child.pid!;
    // The end of the replies already reports that the process has exited.
    this.#requests = child.stdin.on('error', () => undefined);
    this.#replies = createInterface({ input: child.stdout })[Symbol.asyncIterator]();
  }

  async ask<Reply>(request: Request): Promise<Reply> {
    this.#requests.write(`${JSON.stringify(request)}\n`);
    const reply = await this.#replies.next();
    if (reply.done === true) throw new Error("etcd's load generator exited unexpectedly");
    return JSON.parse(reply.value) as Reply;
  }
}

export class EtcdGo implements LoadDriver {
  readonly #generator: GoGenerator;

  private constructor(private readonly servers: PeerServers) {
    this.#generator = this.startGenerator();
  }

  /** Starts three empty servers. Call {@link buildEtcdGo} first. */
  static async start(): Promise<EtcdGo> {
    const servers = await PeerServers.start(ETCD_GO_PROGRAM, (config, all) => [
      'server',
      ...etcdArguments(config, all),
    ]);
    for (const config of servers.configs) await servers.untilReady(() => checkEtcdHealth(config));
    return new EtcdGo(servers);
  }

  get processes(): MeasuredProcess[] {
    return [{ name: 'client', pid: this.#generator.pid }, ...this.servers.processes];
  }

  startGenerator(): GoGenerator {
    return new GoGenerator(this.servers);
  }

  restart(): Promise<void> {
    return this.servers.restart(checkEtcdHealth);
  }

  async preload(keys: number, seed: number): Promise<void> {
    const popular = new ScrambledZipfian(keys, new SeededRandom(seed));
    const data = { keys, zipfian: Array.from({ length: ZIPFIAN_SAMPLES }, () => popular.next()) };
    const load = { concurrency: DEFAULT_CONCURRENCY, valueBytes: DEFAULT_VALUE_BYTES };
    const { operations, errors } = await this.run({ ...load, call: 'append', count: keys, data });
    if (operations < keys) throw new Error(`etcd did not store every key: ${errorCounts(errors).join(', ')}`);
    const checked = await this.run({ ...load, call: 'create-checked', count: 1 });
    if (checked.operations < 1)
      throw new Error(`etcd did not store the checked key: ${errorCounts(checked.errors).join(', ')}`);
  }

  async measure(request: MeasureRequest): Promise<Measurement> {
    if ('rate' in request) return this.run({ ...request, call: OPEN_LOOP, valueBytes: DEFAULT_VALUE_BYTES });
    if ('count' in request) throw new Error("etcd's load generator cannot end a closed loop after a number of calls");
    const { call, concurrency, warmupMs, measureMs } = request;
    const load = { call, concurrency, valueBytes: call === 'put-16k' ? LARGE_VALUE_BYTES : DEFAULT_VALUE_BYTES };
    const errors = { ...(await this.run({ ...load, measureMs: warmupMs })).errors };
    const measured = await this.run({ ...load, measureMs });
    for (const [code, count] of Object.entries(measured.errors)) errors[code] = (errors[code] ?? 0) + count;
    return { ...measured, errors };
  }

  async run(request: Request): Promise<Measurement> {
    const before = reading(this.processes);
    const result = await this.#generator.ask<Omit<Measurement, 'cpu' | 'opsPerSecond'>>(request);
    const cpu = cpuCosts(this.processes, before, reading(this.processes), result.operations);
    return { ...result, opsPerSecond: result.operations / result.seconds, cpu };
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.servers[Symbol.asyncDispose]();
  }
}
