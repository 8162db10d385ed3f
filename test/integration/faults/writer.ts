/** Writes numbered keys and records which writes were acknowledged. */
import { setTimeout as sleep } from 'node:timers/promises';
import { FulcrumError, type Client, type Level } from '../../../src/index.js';
import { HANG_TIMEOUT_MS } from '../../until.js';
import { PAUSE_MS } from '../calls/client-helpers.js';

const READ_ROUNDS_MAX = 10;
/** Delay between a caller's writes after the target count is reached. */
const BETWEEN_WRITES_MS = 200;

export class Writer {
  /** The last acknowledged value of each key. */
  readonly acknowledged = new Map<string, string>();
  /** Error counts by code. */
  readonly refused = new Map<string, number>();
  #next = 0;
  #acknowledgedMs = performance.now();

  constructor(
    private readonly client: Client,
    private readonly prefix: string,
    private readonly level: Level,
  ) {}

  /**
   * Keeps `concurrency` writes in flight until `enough` are acknowledged, then writes slowly while `shouldContinue`
   * returns true, to leave CPU time for the cluster. Failed writes are counted and skipped.
   */
  async run(enough: number, concurrency: number, shouldContinue = (): boolean => false): Promise<void> {
    await Promise.all(
      Array.from({ length: concurrency }, async () => {
        while (this.acknowledged.size < enough) await this.#writeOne();
        for (; shouldContinue(); await sleep(BETWEEN_WRITES_MS)) await this.#writeOne();
      }),
    );
  }

  /**
   * Returns the acknowledged keys whose value a QUORUM read does not find. Failed reads are tried up to
   * `READ_ROUNDS_MAX` times.
   */
  async lost(reader: Client): Promise<string[]> {
    let unread = [...this.acknowledged.keys()];
    const lost: string[] = [];
    for (let round = 1; unread.length > 0; round += 1) {
      const entries = await reader.getMany(unread, { level: 'QUORUM', timeoutMs: 30_000, allSettled: true });
      unread = [];
      for (const entry of entries) {
        if (entry.ok && entry.result.value !== this.acknowledged.get(entry.key)) lost.push(entry.key);
        else if (!entry.ok && round < READ_ROUNDS_MAX) unread.push(entry.key);
        else if (!entry.ok) lost.push(`${entry.key}: ${entry.error.code} ${entry.error.message}`);
      }
    }
    return lost;
  }

  async #writeOne(): Promise<void> {
    const number = this.#next++;
    const key = `${this.prefix}${number}`;
    try {
      await this.client.put(key, `value ${number}`, { level: this.level });
      this.acknowledged.set(key, `value ${number}`);
      this.#acknowledgedMs = performance.now();
    } catch (error) {
      if (!(error instanceof FulcrumError) || performance.now() > this.#acknowledgedMs + HANG_TIMEOUT_MS) throw error;
      this.refused.set(error.code, (this.refused.get(error.code) ?? 0) + 1);
      await sleep(PAUSE_MS);
    }
  }
}
