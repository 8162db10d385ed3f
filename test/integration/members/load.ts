import type { Client } from '../../../src/index.js';

const WRITERS = 8;
/** Number of keys per writer. */
const KEYS = 37;

/** Background load. Each writer stores increasing numbers in its own keys and checks that it reads them back. */
export class Load {
  readonly errors: unknown[] = [];
  readonly #acknowledged = new Map<string, number>();
  readonly #running: Promise<unknown>;
  #isOver = false;
  count = 0;

  constructor(private readonly client: Client) {
    this.#running = Promise.all(Array.from({ length: WRITERS }, (_, index) => this.#write(index)));
  }

  /** Stops the writers and returns the last acknowledged value of each key. */
  async end(): Promise<ReadonlyMap<string, number>> {
    this.#isOver = true;
    await this.#running;
    return this.#acknowledged;
  }

  async #write(index: number): Promise<void> {
    for (let step = 1; !this.#isOver; step += 1) {
      const key = `load/${index}/${step % KEYS}`;
      const before = this.#acknowledged.get(key) ?? 0;
      try {
        const { value = 0 } = await this.client.get<number>(key);
        if (value !== before) this.errors.push(`${key} is ${value}, but ${before} was acknowledged`);
        await this.client.put(key, step);
        this.#acknowledged.set(key, step);
        this.count += 2;
      } catch (error) {
        this.errors.push(error);
        return;
      }
    }
  }
}
