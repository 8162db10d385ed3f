/**
 * Increments counters by compare-and-set, then verifies that no increment was lost. Each caller has its own client,
 * because one client's updates to a key do not contend with each other.
 */
import { FulcrumError } from '../../src/core/errors.js';
import type { Client } from '../../src/index.js';
import type { Operations } from '../../chaos/measure/closed-loop.js';
import { SeededRandom } from '../../chaos/measure/seeded-random.js';

/** Error code for an acknowledged increment that is missing from the counters. */
const LOST_INCREMENT = 'LOST_INCREMENT';
/** Error code for counters whose total exceeds the number of increments that could have succeeded. */
const EXTRA_INCREMENT = 'EXTRA_INCREMENT';

/** Most compare-and-set attempts on a contended key fail, so allow enough retries that only the timeout stops them. */
const UPDATE = { attempts: 100_000, timeoutMs: 30_000 } as const;

/** Parameters of a counter workload. Each counter is stored as decimal text, padded to `valueBytes`. */
interface CounterPlan {
  /** Maximum number of concurrent increments. */
  readonly callers: number;
  readonly counters: number;
  readonly valueBytes: number;
  readonly seed: number;
}

export class Counters implements Operations {
  readonly #clients: readonly Client[];
  /** Idle clients. */
  readonly #free: Client[];
  readonly #keys: readonly string[];
  readonly #padding: string;
  readonly #random: SeededRandom;
  #before = 0;
  #acknowledged = 0;
  #unknown = 0;

  private constructor(clients: readonly Client[], { counters, valueBytes, seed }: CounterPlan) {
    this.#clients = clients;
    this.#free = [...clients];
    this.#keys = Array.from({ length: counters }, (_, index) => `counter-${counters}-${valueBytes}-${index}`);
    this.#padding = '.'.repeat(valueBytes);
    this.#random = new SeededRandom(seed);
  }

  /** Connects the clients and records the initial sum of the counters, which may be nonzero after an earlier run. */
  static async prepare(connect: () => Promise<Client>, plan: CounterPlan): Promise<Counters> {
    const counters = new Counters(await Promise.all(Array.from({ length: plan.callers }, connect)), plan);
    counters.#before = await counters.#sum();
    return counters;
  }

  async start(): Promise<unknown> {
    const key = this.#keys[this.#keys.length === 1 ? 0 : this.#random.below(this.#keys.length)]!;
    const client = this.#free.pop()!;
    try {
      const result = await client.update<string>(key, (value) => this.#next(value), UPDATE);
      this.#acknowledged += 1;
      return result;
    } catch (error) {
      if (!(error instanceof FulcrumError) || !error.definite) this.#unknown += 1;
      throw error;
    } finally {
      this.#free.push(client);
    }
  }

  isRight(result: unknown): boolean {
    return (result as { changed: boolean }).changed;
  }

  /** Closes the clients and returns the number of lost and extra increments, by error code. */
  async audit(): Promise<Record<string, number>> {
    const counted = (await this.#sum()) - this.#before;
    await Promise.all(this.#clients.map((client) => client.close()));
    const lost = Math.max(0, this.#acknowledged - counted);
    const extra = Math.max(0, counted - this.#acknowledged - this.#unknown);
    return { ...(lost > 0 && { [LOST_INCREMENT]: lost }), ...(extra > 0 && { [EXTRA_INCREMENT]: extra }) };
  }

  #next(value: string | undefined): string {
    const count = String(countOf(value) + 1);
    return count + this.#padding.slice(count.length);
  }

  async #sum(): Promise<number> {
    const entries = await this.#clients[0]!.getMany<string>(this.#keys, { level: 'QUORUM', timeoutMs: 30_000 });
    return entries.reduce((sum, { result }) => sum + countOf(result.value), 0);
  }
}

function countOf(value: string | undefined): number {
  return value === undefined ? 0 : parseInt(value, 10);
}
