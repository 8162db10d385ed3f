import { spawn } from 'node:child_process';
import { once } from 'node:events';

/** A child process that must be killed when this process exits. */
interface WatchedProcess {
  readonly pid: number;
  onExit(run: () => void): void;
}

/**
 * Shell script that reads one list of pids per line. Its standard input closes when the parent exits for any reason;
 * the script then kills the pids on the last line and deletes the folder.
 */
const SCRIPT = `while read -r line; do pids=$line; done
[ -n "$pids" ] && kill -9 $pids 2>/dev/null && sleep 1
[ -n "$1" ] && rm -rf -- "$1"`;

/**
 * Cleans up a cluster if this process is killed. Nodes exit when their parent does, but a paused node cannot, and the
 * temporary folder would be left behind.
 */
export class OrphanCleanup {
  readonly #child;
  readonly #pids = new Set<number>();

  /** @param folder - the folder to delete during cleanup, or undefined to keep the data */
  constructor(folder: string | undefined) {
    this.#child = spawn('/bin/sh', ['-c', SCRIPT, 'fulcrum-cleanup', folder ?? ''], {
      detached: true,
      stdio: ['pipe', 'ignore', 'ignore'],
    });
    this.#child.unref();
    (this.#child.stdin as unknown as { unref?: () => void }).unref?.();
    this.#child.stdin.on('error', () => undefined);
    this.#child.on('error', () => undefined);
  }

  /** Registers a child process to be killed when this process exits. */
  watch(child: WatchedProcess): void {
    this.#pids.add(child.pid);
    this.#sendPids();
    child.onExit(() => {
      this.#pids.delete(child.pid);
      this.#sendPids();
    });
  }

  /** Kills the registered child processes, deletes the temporary folder if there is one, and waits for both. */
  async finish(): Promise<void> {
    this.#child.ref();
    this.#child.stdin.end();
    if (this.#child.exitCode === null && this.#child.signalCode === null) await once(this.#child, 'exit');
  }

  #sendPids(): void {
    if (this.#child.stdin.writable) this.#child.stdin.write(`${[...this.#pids].join(' ')}\n`);
  }
}
