/** Runs the fulcrum command as a process. */
import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { readdirSync } from 'node:fs';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { randomPortRange } from '../../../cluster/processes/ports.js';
import { runningNode } from '../../../cluster/processes/run-file.js';
import { waitUntil } from '../../../cluster/processes/wait.js';

export const CLI = fileURLToPath(new URL('../../../src/bin/cli.js', import.meta.url));
const QUICK_CLI = fileURLToPath(new URL('./quick-cli.js', import.meta.url));

/** Selects the bundle that the launcher would run. */
function programFor(args: readonly string[]): string {
  return /^(put|set|get|del|scan)$/.test(args[0] ?? '') && !args.includes('--help') ? QUICK_CLI : CLI;
}

export interface Finished {
  readonly code: number | null;
  readonly out: string;
  readonly err: string;
}

export class RunningCli {
  out = '';
  err = '';
  readonly child: ChildProcess;
  readonly finished: Promise<Finished>;

  constructor(folder: string, args: readonly string[], input?: string | Uint8Array, settings: NodeJS.ProcessEnv = {}) {
    const env = {
      ...process.env,
      FULCRUM_CLUSTER: undefined,
      NO_COLOR: undefined,
      FORCE_COLOR: undefined,
      ...settings,
    };
    this.child = spawn(process.execPath, [programFor(args), ...args], { cwd: folder, env, stdio: 'pipe' });
    this.child.stdout?.setEncoding('latin1').on('data', (text: string) => (this.out += text));
    this.child.stderr?.setEncoding('utf8').on('data', (text: string) => (this.err += text));
    // Ignore EPIPE: a command may exit without reading all of its input.
    this.child.stdin?.on('error', () => undefined).end(input);
    this.finished = once(this.child, 'close').then(([code]) => {
      const out = Buffer.from(this.out, 'latin1').toString('utf8');
      return { code: code as number | null, out, err: this.err };
    });
  }

  /** Waits until standard output or standard error matches the pattern. */
  async waitForOutput(pattern: RegExp, timeoutMs = 240_000): Promise<void> {
    if (await waitUntil(() => pattern.test(this.out) || pattern.test(this.err), timeoutMs)) return;
    throw new Error(`The command never printed ${String(pattern)}. Its output:\n${this.out}\n${this.err}`);
  }
}

/** Length of each port range reserved for a test cluster. It exceeds the number of nodes that any test starts. */
const NODES_MAX = 8;

/**
 * Returns `up` flags for port ranges reserved for this test, to avoid the default ports and those of other tests'
 * nodes, even nodes that are temporarily down.
 */
export async function ownPorts(): Promise<string[]> {
  const first = await randomPortRange(2 * NODES_MAX);
  return ['--grpc-port', String(first), '--http-port', String(first + NODES_MAX)];
}

export function cliIn(folder: string) {
  return (...args: readonly string[]): Promise<Finished> => new RunningCli(folder, args).finished;
}

/** Creates a temporary folder. After the test, stops any cluster in it and deletes it. */
export async function workFolder(t: { teardown: (run: () => Promise<void>) => void }): Promise<string> {
  const folder = await mkdtemp(join(tmpdir(), 'fulcrum-cli-'));
  t.teardown(async () => {
    if (hasRunningNodes(join(folder, '.fulcrum'))) await cliIn(folder)('down');
    await rm(folder, { recursive: true, force: true });
  });
  return folder;
}

export function hasRunningNodes(data: string): boolean {
  try {
    return readdirSync(data).some((name) => runningNode(join(data, name)) !== undefined);
  } catch {
    return false;
  }
}
