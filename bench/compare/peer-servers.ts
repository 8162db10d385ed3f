/** Runs three servers of a third-party store on loopback, with their data in a temporary folder. */
import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, openSync, closeSync, readFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { OrphanCleanup } from '../../cluster/processes/orphan-cleanup.js';
import { randomFreePorts } from '../../cluster/processes/ports.js';
import { waitFor } from '../../cluster/processes/wait.js';
import type { MeasuredProcess } from '../measure.js';

const SERVERS = 3;
const READY_MS = 60_000;

/** The ports and data folder of one server. */
export interface ServerConfig {
  readonly name: string;
  readonly folder: string;
  /** The port for clients. */
  readonly port: number;
  /** The server-to-server port, if the store uses one. */
  readonly peerPort: number;
}

export class PeerServers implements AsyncDisposable {
  readonly #children: ChildProcess[];

  private constructor(
    readonly configs: readonly ServerConfig[],
    private readonly startOne: (config: ServerConfig) => ChildProcess,
    readonly cleanup: OrphanCleanup,
  ) {
    this.#children = configs.map(startOne);
  }

  static async start(
    program: string,
    argumentsOf: (config: ServerConfig, all: readonly ServerConfig[]) => string[],
  ): Promise<PeerServers> {
    const folder = mkdtempSync(join(tmpdir(), `fulcrum-bench-${basename(program)}-`));
    const ports = await randomFreePorts(2 * SERVERS);
    const configs = Array.from({ length: SERVERS }, (_, index) => {
      const name = `s${index + 1}`;
      return { name, folder: join(folder, name), port: ports[index]!, peerPort: ports[SERVERS + index]! };
    });
    const cleanup = new OrphanCleanup(folder);
    for (const config of configs) mkdirSync(config.folder, { mode: 0o700 });
    const startOne = (config: ServerConfig): ChildProcess =>
      startServer(program, argumentsOf(config, configs), config.folder, cleanup);
    return new PeerServers(configs, startOne, cleanup);
  }

  get processes(): MeasuredProcess[] {
    return this.configs.map(({ name }, index) => ({ name, pid: this.#children[index]!.pid! }));
  }

  /** Restarts the servers one at a time. `checkHealth` rejects until a server is ready. */
  async restart(checkHealth: (config: ServerConfig) => Promise<void>): Promise<void> {
    for (const [index, config] of this.configs.entries()) {
      const child = this.#children[index]!;
      if (child.kill()) await once(child, 'exit');
      this.#children[index] = this.startOne(config);
      await this.untilReady(() => checkHealth(config));
    }
  }

  /** Retries `attempt` while the servers form a cluster. Throws after `READY_MS`. */
  async untilReady<T>(attempt: () => Promise<T>): Promise<T> {
    let reason: unknown;
    const ready = await waitFor(async () => {
      try {
        return { result: await attempt() };
      } catch (error) {
        reason = error;
        return undefined;
      }
    }, READY_MS);
    if (ready !== undefined) return ready.result;
    const lastLogLine = readFileSync(logOf(this.configs[0]!.folder), 'utf8').trimEnd().split('\n').at(-1);
    throw new Error(
      `the compared store's servers did not become ready: ${String(reason)}; the log ends with: ${lastLogLine}`,
    );
  }

  /** Kills the servers and deletes their data. A separate cleanup process does the same if the benchmark is killed. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.cleanup.finish();
  }
}

function startServer(program: string, args: readonly string[], folder: string, cleanup: OrphanCleanup): ChildProcess {
  const log = openSync(logOf(folder), 'w');
  const child = spawn(program, args, { cwd: folder, stdio: ['ignore', log, log] });
  closeSync(log);
  const { pid } = child;
  if (pid === undefined) throw new Error(`${program} could not be started`);
  cleanup.watch({ pid, onExit: (run) => child.once('exit', run) });
  return child;
}

function logOf(folder: string): string {
  return join(folder, 'server.log');
}
