import { setTimeout as sleep } from 'node:timers/promises';
import type { Client } from '../../../src/index.js';
import { until } from '../../until.js';

const WRITERS = 8;
/** Number of keys per writer. */
const KEYS = 11;
const PAUSE_MS = 100;

/**
 * Background load. Each writer stores increasing numbers in its own keys and checks that it reads them back. Writers
 * pause between steps, to leave CPU time for the nodes, except in {@link advance} and {@link atFullSpeed}.
 */
export class Load {
  readonly errors: unknown[] = [];
  readonly #acknowledged = new Map<string, number>();
  /** The number of steps that each writer has completed. */
  readonly #steps: number[] = Array.from({ length: WRITERS }, () => 0);
  readonly #running: Promise<unknown>;
  #isOver = false;
  #isPaced = true;

  constructor(
    private readonly client: Client,
    private readonly prefix = 'load/',
  ) {
    this.#running = Promise.all(this.#steps.map((_, index) => this.#write(index)));
  }

  /** Waits until every key is written again or a call fails. A fault that follows at once meets calls in flight. */
  advance(): Promise<void> {
    const goals = this.#steps.map((steps) => steps + KEYS);
    const isReached = (): boolean => this.#steps.every((steps, index) => steps > goals[index]!);
    return this.atFullSpeed(until(() => isReached() || this.errors.length > 0, 'every key is written again'));
  }

  async atFullSpeed(wait: Promise<void>): Promise<void> {
    this.#isPaced = false;
    await wait.finally(() => (this.#isPaced = true));
  }

  /** Stops the writers and returns the last acknowledged value of each key. */
  async end(): Promise<ReadonlyMap<string, number>> {
    this.#isOver = true;
    await this.#running;
    return this.#acknowledged;
  }

  async #write(index: number): Promise<void> {
    for (let step = 1; !this.#isOver; step += 1) {
      const key = `${this.prefix}${index}/${step % KEYS}`;
      const before = this.#acknowledged.get(key) ?? 0;
      try {
        const { value = 0 } = await this.client.get<number>(key);
        if (value !== before) this.errors.push(`${key} is ${value}, but ${before} was acknowledged`);
        await this.client.put(key, step);
        this.#acknowledged.set(key, step);
        this.#steps[index] = step;
      } catch (error) {
        this.errors.push(error);
        return;
      }
      // The pauses differ, so that the writers do not all pause at the same time.
      if (this.#isPaced) await sleep(PAUSE_MS + 7 * index);
    }
  }
}
