/** Runs a `fulcrum` command in a child process. */
import { execFile, spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import type { Writable } from 'node:stream';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { OrphanCleanup } from '../cluster/processes/orphan-cleanup.js';

const CLI = fileURLToPath(new URL('../src/bin/cli.js', import.meta.url));

/** Runs a command to its end, and rejects if it fails. The command is killed if this process exits first. */
export function runCommand(...args: readonly string[]): Promise<unknown> {
  return startCommand(...args).ended;
}

interface StartedCommand {
  readonly pid: number;
  readonly input: Writable;
  readonly ended: Promise<unknown>;
}

/** Like {@link runCommand}, for a caller that observes the process. */
export function startCommand(...args: readonly string[]): StartedCommand {
  const running = promisify(execFile)(process.execPath, [CLI, ...args]);
  const [cleanup, pid] = [new OrphanCleanup(undefined), running.child.pid!];
  cleanup.watch({ pid, onExit: (run) => running.child.once('exit', run) });
  const ended = Promise.allSettled([running])
    .then(() => cleanup.finish())
    .then(() => running);
  return { pid, input: running.child.stdin!, ended };
}

/** A long-lived server command. */
export class CommandProcess implements AsyncDisposable {
  private constructor(
    /** The `address` or `url` that the command printed at startup. */
    readonly address: string,
    readonly pid: number,
    readonly child: ChildProcess,
  ) {}

  /** Resolves once the server is listening. */
  static async start(command: 'balance' | 'gateway' | 'redis', ...more: readonly string[]): Promise<CommandProcess> {
    const args = [CLI, command, '--port', '0', '--json', ...more];
    const child = spawn(process.execPath, args, { stdio: ['ignore', 'pipe', 'inherit'] });
    // A module that NODE_OPTIONS preloads may print other lines first.
    let report = '{}';
    for await (const line of createInterface({ input: child.stdout })) {
      if (!/^\{.*"(address|url)":/.test(line)) continue;
      report = line;
      break;
    }
    child.stdout.resume();
    const output = JSON.parse(report) as { address?: string; url?: string };
    const address = output.address ?? output.url;
    if (address === undefined || child.pid === undefined) throw new Error(`fulcrum ${command} did not start.`);
    return new CommandProcess(address, child.pid, child);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    if (this.child.exitCode !== null || this.child.signalCode !== null) return;
    const ended = once(this.child, 'exit');
    this.child.kill('SIGTERM');
    await ended;
  }
}
