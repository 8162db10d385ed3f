/** Client processes that transfer money while a test injects faults, and the checks of their results. */
import { fork, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import type { ExecutionContext } from 'ava';
import type { LocalCluster } from '../../../cluster/index.js';
import { AdminPool } from '../../../src/adapters/grpc/admin/admin-pool.js';
import type { Client } from '../../../src/index.js';
import { until } from '../../until.js';
import { untilAnswered } from '../calls/client-helpers.js';
import { ACCOUNTS, commitTransfer, sumOf, TOTAL, type Transfer } from './bank.js';

const BETWEEN_SNAPSHOTS_MS = 300;

class ClientProcess {
  /** The transfer in progress, and the number that were applied before it. */
  latest: { readonly transfer?: Transfer; readonly applied: number } = { applied: 0 };
  readonly child: ChildProcess;
  readonly #closed: Promise<unknown>;

  constructor(
    cluster: LocalCluster,
    readonly counter: string,
  ) {
    this.child = fork(new URL('bank-client.js', import.meta.url), [cluster.addresses.join(','), counter], {
      execArgv: [],
    });
    this.child.on('message', (message: ClientProcess['latest']) => (this.latest = message));
    this.#closed = once(this.child, 'close');
  }

  async kill(): Promise<void> {
    this.child.kill('SIGKILL');
    await this.#closed;
  }

  /** A client starts paced, to leave CPU time for the nodes. */
  setSpeed(speed: 'paced' | 'full'): void {
    this.child.send(speed);
  }

  async transfers(count: number): Promise<void> {
    const goal = this.latest.applied + count;
    await until(() => {
      if (this.child.exitCode !== null) throw new Error(`the client of ${this.counter} failed`);
      return this.latest.applied >= goal;
    });
  }
}

export class Bank {
  readonly clients: ClientProcess[] = [];
  readonly totals: number[] = [];
  readonly #pool = new AdminPool(undefined);
  readonly #auditing: Promise<void>;
  #isOver = false;

  constructor(
    t: ExecutionContext,
    readonly cluster: LocalCluster,
    readonly db: Client,
  ) {
    for (let count = 0; count < 3; count += 1) this.#addClient();
    this.#auditing = until(async () => {
      this.totals.push(sumOf(await untilAnswered(() => db.snapshot<number>(ACCOUNTS))));
      await sleep(BETWEEN_SNAPSHOTS_MS);
      return this.#isOver;
    });
    t.teardown(async () => {
      await Promise.all(this.clients.map((client) => client.kill()));
      this.#pool.close();
    });
  }

  get running(): ClientProcess[] {
    return this.clients.filter(({ child }) => !child.killed);
  }

  /** Waits for more transfers from every client, and for more snapshots. */
  async progress(): Promise<void> {
    const goal = this.totals.length + 3;
    await Promise.all([...this.running.map((one) => one.transfers(5)), until(() => this.totals.length >= goal)]);
  }

  /** Injects the fault while all clients run at full speed, and replaces one of them during a transfer. */
  async interrupt(fault: () => Promise<unknown>): Promise<void> {
    for (const client of this.running) client.setSpeed('full');
    await Promise.all(this.running.map((one) => one.transfers(2)));
    await Promise.all([fault(), this.#replaceClient()]);
  }

  async #replaceClient(): Promise<void> {
    const client = this.running[0]!;
    await once(client.child, 'message');
    await client.kill();
    for (const other of this.running) other.setSpeed('paced');
    this.#addClient();
  }

  stopSnapshots(): Promise<void> {
    this.#isOver = true;
    return this.#auditing;
  }

  /** Counts the locked copies. Unlike a read, inspecting does not recover a lock. */
  async locks(except?: string): Promise<number> {
    const keys = [...ACCOUNTS, ...this.clients.map(({ counter }) => counter)];
    const nodes = this.cluster.nodes.filter(({ id }) => id !== except);
    const asked = nodes.flatMap(({ address }) =>
      keys.map((key) => untilAnswered(() => this.#pool.at(address).inspect(key, 30_000))),
    );
    const reports = await Promise.all(asked);
    return reports.filter(({ lock, node, replicas }) => lock && replicas.some((one) => one.node === node)).length;
  }

  /** Kills a coordinator and all clients, repeatedly until that leaves locks behind. Returns their number. */
  abandonLocks(node: string): Promise<number> {
    return until(async () => {
      // A client that has not loaded yet would miss the message.
      await Promise.all(this.running.map((one) => one.transfers(1)));
      for (const client of this.running) client.setSpeed('full');
      await Promise.all(this.running.map((one) => one.transfers(5)));
      await Promise.all([this.cluster.kill(node), ...this.running.map((one) => one.kill())]);
      const locks = await this.locks(node);
      if (locks > 0) return locks;
      await this.cluster.restart(node);
      for (let count = 0; count < 3; count += 1) this.#addClient();
      return false;
    }, 'a kill leaves locks behind');
  }

  #addClient(): void {
    this.clients.push(new ClientProcess(this.cluster, `transfers/${this.clients.length}`));
  }
}

/** Repeats the last transfer of each killed client, which must apply at most once. */
export async function checkRetries(t: ExecutionContext, { db, clients }: Bank): Promise<void> {
  for (const { counter, latest } of clients) {
    const first = await commitTransfer(db, latest.transfer!);
    const after = await db.get<number>(counter);
    t.is(after.value, latest.applied + (first === 'failed' ? 0 : 1), `${counter}: ${first}`);
    t.is(await commitTransfer(db, latest.transfer!), first === 'failed' ? 'failed' : 'replayed');
    t.is((await db.get(counter)).version, after.version);
  }
  t.is(sumOf(await db.snapshot<number>(ACCOUNTS)), TOTAL);
}
