/** Moves money between random accounts with transactions, and verifies that the total does not change. */
import { SeededRandom } from '../../chaos/measure/seeded-random.js';
import type { Client } from '../../src/index.js';
import type { Operations } from '../../chaos/measure/closed-loop.js';

const PREFIX = 'account-';

export class Transfers implements Operations {
  readonly #random: SeededRandom;

  /** An account without a value has a balance of 0. */
  constructor(
    private readonly client: Client,
    private readonly accounts: number,
    seed: number,
  ) {
    this.#random = new SeededRandom(seed);
  }

  start(): Promise<boolean> {
    const from = this.#random.below(this.accounts);
    const to = (from + 1 + this.#random.below(this.accounts - 1)) % Math.max(2, this.accounts);
    return this.client.transaction(async (tx) => {
      const [payer, payee] = await Promise.all([tx.get<number>(`${PREFIX}${from}`), tx.get<number>(`${PREFIX}${to}`)]);
      tx.put(payer.key, (payer.value ?? 0) - 1);
      tx.put(payee.key, (payee.value ?? 0) + 1);
      return true;
    });
  }

  isRight(result: unknown): boolean {
    return result === true;
  }

  /** Throws if the balances do not add up. No transfer may be in flight. */
  async audit(): Promise<void> {
    let total = 0;
    for await (const { value } of this.client.scan<number>({ prefix: PREFIX, level: 'QUORUM' })) total += value;
    if (total !== 0) throw new Error(`The transfers changed the total of all accounts by ${total}.`);
  }
}
