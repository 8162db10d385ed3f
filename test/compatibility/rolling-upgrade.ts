/**
 * `npm run test:upgrade`: upgrades a real cluster of the previous release node by node under load, then rolls it back.
 */
import type { ChildProcessWithoutNullStreams } from 'node:child_process';
import { existsSync, mkdtempSync, rmSync } from 'node:fs';
import { constants, tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { Command } from 'commander';
import { randomFreePorts } from '../../cluster/processes/ports.js';
import { waitUntil } from '../../cluster/processes/wait.js';
import { localTopology } from '../../cluster/planned-topology.js';
import { writeClusterFile } from '../../src/adapters/cluster-file/cluster-file.js';
import { integerParser } from '../../src/bin/arguments.js';
import { messageOf } from '../../src/core/errors.js';
import { LargeValues } from './large-values.js';
import { buildRelease, CURRENT, PREVIOUS_RELEASE, Release, terminate } from './release.js';
import { UpgradeLoad } from './upgrade-load.js';
import { checkComputedWrites, checkIndexesAndResults, checkSharedTransactions } from './upgrade-transactions.js';

const IDS = ['n1', 'n2', 'n3'];
const READY_TIMEOUT_MS = 120_000;
const LOG_TAIL_LENGTH = 2_000;

/** Node processes of mixed releases, managed as docs/operations/upgrade.md describes. */
class MixedCluster implements AsyncDisposable {
  readonly #nodes = new Map<string, ChildProcessWithoutNullStreams>();
  #logTail = '';

  constructor(private readonly file: string) {}

  async restart(ids: readonly string[], release: Release): Promise<void> {
    for (const id of ids) {
      const running = this.#nodes.get(id);
      if (running !== undefined) await terminate(running);
      const child = release.spawn('node', '--config', this.file, '--id', id);
      child.stderr.on('data', (chunk: Buffer) => {
        this.#logTail = (this.#logTail + chunk.toString()).slice(-LOG_TAIL_LENGTH);
      });
      this.#nodes.set(id, child);
    }
    const isHealthy = (): Promise<boolean> => {
      for (const [id, { exitCode }] of this.#nodes) {
        if (exitCode !== null) throw new Error(`${id} exited with code ${exitCode}:\n${this.#logTail}`);
      }
      return release.run('status', '--cluster', this.file).then(
        () => true,
        () => false,
      );
    };
    if (!(await waitUntil(isHealthy, READY_TIMEOUT_MS)))
      throw new Error(`The cluster did not become ready:\n${this.#logTail}`);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all([...this.#nodes.values()].map(terminate));
  }
}

function progress(text: string): void {
  process.stderr.write(`${process.uptime().toFixed(0).padStart(4)} s  ${text}\n`);
}

async function upgradeAndRollBack(old: Release, folder: string, operations: number): Promise<Record<string, number>> {
  const ports = await randomFreePorts(2 * IDS.length);
  const topology = localTopology({ name: 'upgrade', ports: { grpc: ports, http: ports.slice(IDS.length) } });
  const { file } = await writeClusterFile(join(folder, 'cluster.json'), topology);
  await using cluster = new MixedCluster(file);
  progress('starting the old nodes');
  await cluster.restart(IDS, old);
  const options = { nodes: topology.nodes.map(({ address }) => address), timeoutMs: 30_000 };
  // The changelog's upgrade step for an old SDK that connects by address. The new SDK needs none.
  const { stdout: token } = await CURRENT.run('url', '--token', '--cluster', file);
  await using oldClient = await old.connect({ ...options, token: token.trim() });
  await using newClient = await CURRENT.connect(options);
  const load = new UpgradeLoad({ old: oldClient, new: newClient });
  const oldWireVersion = Number(/(\d+)\D*$/.exec((await old.run('version')).stdout)![1]);
  const held = CURRENT.heldAt(oldWireVersion);
  const phases = { upgrading: CURRENT, holding: held, 'rolling back': old };
  const steps = Object.entries(phases).flatMap(([verb, release]) => IDS.map((id) => ({ id, verb, release })));
  const large = new LargeValues(topology.nodes.map(({ folder: own }) => resolve(folder, own)));
  const advance = async (step: number): Promise<void> => {
    await load.advance(operations);
    await checkSharedTransactions([oldClient, newClient], step);
    await checkComputedWrites(oldClient, newClient);
    await checkIndexesAndResults(oldClient, newClient, step);
  };
  try {
    await load.start();
    await large.write(oldClient);
    // The first transaction runs on mixed releases, where either may have to enable transactions.
    await load.advance(operations);
    for (const [index, { id, verb, release }] of steps.entries()) {
      progress(`${index + 1}/${steps.length} ${verb} ${id}`);
      await cluster.restart([id], release);
      await advance(index);
      if (index === IDS.length - 1) await large.writeToValueFiles(newClient);
      await large.check(oldClient);
    }
    await load.finish();
    return load.counts;
  } finally {
    await load.stop();
  }
}

const { from, operations, json } = new Command('npm run test:upgrade --')
  .description(
    'Upgrade three nodes of the previous release one at a time, then roll them back, while the old and the new SDK ' +
      'write, read, scan, watch, lock and commit. Exits with 1 if any call fails or returns a wrong result.',
  )
  .option('--from <release>', 'a commit to build from git history, or a built folder', PREVIOUS_RELEASE)
  .option('--operations <number>', 'minimum operations of each kind after each restart', integerParser(1, 100), 3)
  .option('--json', 'print the result as JSON', false)
  .addHelpText('after', '\nExample:\n  $ npm run test:upgrade -- --from ../fulcrum-0.6.0 --json')
  .parse()
  .opts<{ readonly from: string; readonly operations: number; readonly json: boolean }>();

const scratch = mkdtempSync(join(tmpdir(), 'fulcrum-upgrade-'));
const removeScratch = (): void => rmSync(scratch, { recursive: true, force: true, maxRetries: 5 });
for (const signal of ['SIGINT', 'SIGTERM'] as const) {
  // Registered last, so that the exit listeners that kill the nodes run first.
  process.once(signal, () => process.once('exit', removeScratch).exit(128 + constants.signals[signal]));
}
try {
  progress(existsSync(from) ? `using ${from}` : `installing and building ${from}`);
  const old = existsSync(from) ? new Release(from) : await buildRelease(from, scratch);
  const counts = await upgradeAndRollBack(old, join(scratch, 'data'), operations);
  const lines = Object.entries(counts).map(([name, count]) => `${String(count).padStart(8)} ${name}`);
  const summary = [`The upgrade from ${from} and the rollback passed.`, ...lines].join('\n');
  process.stdout.write(`${json ? JSON.stringify({ ok: true, from, counts }) : summary}\n`);
} catch (error) {
  if (json) process.stdout.write(`${JSON.stringify({ ok: false, from, error: messageOf(error) })}\n`);
  else process.stderr.write(`The upgrade test failed: ${messageOf(error)}\n`);
  process.exitCode = 1;
} finally {
  removeScratch();
}
