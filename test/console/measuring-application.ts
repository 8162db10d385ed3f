/** An application that keeps its own counts. It uses only the public SDK, and none of the console's code. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { Level } from '../../src/core/level.js';
import { connect, FulcrumError, type Client } from '../../src/index.js';
import { seeded } from '../client/resilience/seeded-random.js';

interface Workload {
  readonly node: string;
  readonly level: Level;
  /** Each level has one key, which at most one workload may `put`. */
  readonly call: 'get' | 'put' | 'increment' | 'scan';
  readonly perSecond: number;
}

export interface CompletedCall extends Workload {
  readonly atMs: number;
  /**
   * A `concurrent` read missed a write that was in flight during the read. The application cannot tell whether the
   * writer's node had acknowledged that write when the reader's node began the read.
   */
  readonly outcome: 'ok' | 'stale' | 'concurrent' | 'failed';
}

export class MeasuringApplication {
  readonly calls: CompletedCall[] = [];
  readonly #sent = { ONE: 0, QUORUM: 0, ALL: 0 };
  readonly #acknowledged = { ONE: 0, QUORUM: 0, ALL: 0 };
  readonly #random = seeded(1);
  readonly #workers: Promise<void>[];
  #sequence = 0;
  #isStopped = false;

  constructor(
    private readonly prefix: string,
    addressOf: (node: string) => string,
    workloads: readonly Workload[],
  ) {
    this.#workers = workloads.map((workload) => this.#run(addressOf(workload.node), workload));
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    await Promise.all(this.#workers);
  }

  async #run(address: string, workload: Workload): Promise<void> {
    // Nodes cannot see a call that a circuit breaker rejects. Retries stay on.
    const db = await connect({ nodes: [address], discover: false, breaker: false, hedge: false, timeoutMs: 30_000 });
    const started: Promise<void>[] = [];
    while (!this.#isStopped) {
      started.push(this.#record(db, workload));
      if (workload.call === 'put') await started.at(-1);
      await sleep(((0.5 + this.#random.unit()) * 1_000) / workload.perSecond);
    }
    await Promise.all(started);
    await db.close();
  }

  async #record(db: Client, workload: Workload): Promise<void> {
    const outcome = await this.#call(db, workload).catch((error: unknown) => {
      if (error instanceof FulcrumError) return 'failed' as const;
      throw error;
    });
    this.calls.push({ ...workload, outcome, atMs: Date.now() });
  }

  async #call(db: Client, { call, level }: Workload): Promise<CompletedCall['outcome']> {
    const key = `${this.prefix}/${level}`;
    if (call === 'get') {
      const expected = this.#acknowledged[level];
      const value = Number((await db.get(key, { level })).value ?? 0);
      if (value < expected) return 'stale';
      return value < this.#sent[level] ? 'concurrent' : 'ok';
    }
    const sequence = (this.#sequence += 1);
    if (call === 'scan') await db.page({ level });
    // Most of these keys have another first replica, so the node forwards their writes.
    else if (call === 'increment') await db.increment(`${key}/${sequence % 8}`, 1, { level });
    else {
      this.#sent[level] = sequence;
      await db.put(key, sequence, { level });
      this.#acknowledged[level] = sequence;
    }
    return 'ok';
  }
}
