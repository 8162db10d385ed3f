/** Spreads a workload evenly over several clients. Records the calls per node and the longest gap between responses. */
import { SeededRandom } from '../../chaos/measure/seeded-random.js';
import type { Client } from '../../src/index.js';
import type { Operations } from '../../chaos/measure/closed-loop.js';
import type { WorkloadData } from './operations.js';

export interface LoadCounts {
  /** Number of calls that each node coordinated. A forwarded call counts for the node that executed it. */
  readonly callsByNode: Readonly<Record<string, number>>;
  readonly failed: number;
  /** The longest time that any client went without a successful response. */
  readonly longestStallMs: number;
}

interface Caller {
  readonly client: Client;
  answeredMs: number;
}

/**
 * A workload of 50% gets at consistency level ONE and 50% puts at QUORUM. Run it with `concurrency` operations in
 * flight.
 */
export class MultiClientLoad implements Operations {
  readonly concurrency: number;
  readonly #callers: readonly Caller[];
  /** Free call slots. A client appears once for each further call that it may start. */
  readonly #free: Caller[];
  readonly #material: WorkloadData;
  readonly #random: SeededRandom;
  #callsByNode: Record<string, number> = {};
  #failed = 0;
  #longestStallMs = 0;

  constructor(clients: readonly Client[], callsEach: number, material: WorkloadData) {
    this.#callers = clients.map((client) => ({ client, answeredMs: 0 }));
    this.#free = Array.from({ length: callsEach }, () => this.#callers).flat();
    this.concurrency = this.#free.length;
    this.#material = material;
    this.#random = new SeededRandom(material.seed);
  }

  /** Starts a measurement by resetting the per-node call counts, the failure count and the longest response gap. */
  begin(nodes: readonly string[]): void {
    this.#callsByNode = Object.fromEntries(nodes.map((node) => [node, 0]));
    this.#failed = 0;
    this.#longestStallMs = 0;
    const nowMs = performance.now();
    for (const caller of this.#callers) caller.answeredMs = nowMs;
  }

  /**
   * Returns the call statistics since `begin`. A client's unfinished wait also counts towards the longest response gap.
   */
  end(): LoadCounts {
    const nowMs = performance.now();
    for (const caller of this.#callers) this.#answered(caller, nowMs);
    return { callsByNode: this.#callsByNode, failed: this.#failed, longestStallMs: this.#longestStallMs };
  }

  async start(): Promise<unknown> {
    const caller = this.#free.pop()!;
    try {
      const result = await this.#call(caller.client);
      const { coordinator } = result.receipt;
      this.#callsByNode[coordinator] = (this.#callsByNode[coordinator] ?? 0) + 1;
      this.#answered(caller, performance.now());
      return result;
    } catch (error) {
      this.#failed += 1;
      throw error;
    } finally {
      this.#free.push(caller);
    }
  }

  isRight(result: unknown): boolean {
    const { found } = result as { found?: boolean };
    return found !== false;
  }

  #call(client: Client): Promise<{ readonly receipt: { readonly coordinator: string } }> {
    const { keys, values } = this.#material;
    const key = keys.next();
    if (this.#random.unit() < 0.5) return client.get(key, { level: 'ONE' });
    return client.put(key, values.next(), { level: 'QUORUM' });
  }

  #answered(caller: Caller, nowMs: number): void {
    this.#longestStallMs = Math.max(this.#longestStallMs, nowMs - caller.answeredMs);
    caller.answeredMs = nowMs;
  }
}
