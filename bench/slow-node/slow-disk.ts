/** Runs the FUSE file system of bench/etcd-go/slow_disk.go. */
import { spawn, type ChildProcessWithoutNullStreams } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { text } from 'node:stream/consumers';
import { ETCD_GO_PROGRAM } from '../compare/etcd-go.js';

/** The data folder of Fulcrum's first node, relative to the cluster's folder. */
const MOUNT_PATH = 'n1';

export class SlowDisk implements AsyncDisposable {
  #folder = '';
  readonly #replies: AsyncIterator<string>;
  readonly #errors: Promise<string>;
  readonly #closed: Promise<unknown>;

  private constructor(private readonly child: ChildProcessWithoutNullStreams) {
    this.#replies = createInterface({ input: child.stdout })[Symbol.asyncIterator]();
    this.#errors = text(child.stderr);
    this.#closed = once(child, 'close');
    // The end of the replies already reports that the process has exited.
    child.stdin.on('error', () => undefined);
  }

  /** Build the program first. It removes the mount and the folder also if this process is killed. */
  static async mount(): Promise<SlowDisk> {
    const disk = new SlowDisk(spawn(ETCD_GO_PROGRAM, ['slow-disk', MOUNT_PATH]));
    disk.#folder = await disk.#reply();
    return disk;
  }

  /** A temporary folder on the real disk, which holds {@link mountPoint}. */
  get folder(): string {
    return this.#folder;
  }

  get mountPoint(): string {
    return join(this.#folder, MOUNT_PATH);
  }

  /** Sets the time that is added to each sync. Returns the number of syncs that were delayed until now. */
  async delaySyncs(ms: number): Promise<number> {
    this.child.stdin.write(`${ms}\n`);
    return Number(await this.#reply());
  }

  /** Stop the server that uses the mount first. */
  async [Symbol.asyncDispose](): Promise<void> {
    this.child.stdin.end();
    await this.#closed;
    if (this.child.exitCode !== 0) throw new Error(`${this.mountPoint} was not removed: ${await this.#lastError()}`);
  }

  async #reply(): Promise<string> {
    const reply = await this.#replies.next();
    if (reply.done === true) throw new Error(`the FUSE file system failed: ${await this.#lastError()}`);
    return reply.value;
  }

  async #lastError(): Promise<string> {
    return (await this.#errors).trim().split('\n').at(-1)!;
  }
}
