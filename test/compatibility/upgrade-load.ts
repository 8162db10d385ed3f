/**
 * The client workload of the rolling upgrade test. Each SDK version writes its own keys, and reads, scans and watches
 * all keys.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { waitUntil } from '../../cluster/processes/wait.js';
import { messageOf } from '../../src/core/errors.js';
import type { Client } from '../../src/index.js';

const PREFIX = 'load/';
const OVERWRITE_PERIOD = 50;
const PAUSE_MS = 10;
/** Longer, because each new key slows the scans. */
const PAUSE_AT_ONE_MS = 50;
const TIMEOUT_MS = 120_000;

interface Value {
  readonly sequence: number;
}

export class UpgradeLoad {
  /** Successful operations by SDK and kind. */
  readonly counts: Record<string, number> = {};
  readonly #failures: string[] = [];
  /** The last acknowledged sequence number of each key. Each key has one writer. */
  readonly #acknowledged = new Map<string, number>();
  /** The same for the keys that are written at ONE, whose writes may become visible after they are acknowledged. */
  readonly #acknowledgedAtOne = new Map<string, number>();
  readonly #watched = new Map<string, Map<string, number>>();
  readonly #loops: Promise<void>[] = [];
  #isStopped = false;
  #isLockHeld = false;
  #lockToken = 0;

  constructor(private readonly clients: Readonly<Record<string, Client>>) {}

  async start(): Promise<void> {
    for (const [sdk, client] of Object.entries(this.clients)) await this.#watch(sdk, client);
    for (const [sdk, client] of Object.entries(this.clients)) {
      await this.#put(sdk, client, 0);
      this.#repeat(`${sdk} puts`, (round) => this.#put(sdk, client, round));
      this.#repeat(`${sdk} puts at ONE`, (round) => this.#put(sdk, client, round, 'ONE'), PAUSE_AT_ONE_MS);
      this.#repeat(`${sdk} gets`, (round) => this.#get(client, round));
      this.#repeat(`${sdk} scans`, () => this.#scan(client));
      this.#repeat(`${sdk} locks`, () => this.#lock(client));
    }
  }

  /**
   * Waits until each kind of operation has succeeded `operations` more times and the watches have caught up. Throws if
   * any operation has failed.
   */
  async advance(operations: number): Promise<void> {
    const before = Object.entries(this.counts);
    await this.#waitFor(() =>
      before.filter(([name, count]) => this.counts[name]! < count + operations).map(([name]) => name),
    );
    const written = [...this.#acknowledged, ...this.#acknowledgedAtOne];
    await this.#waitFor(() =>
      [...this.#watched].flatMap(([sdk, seen]) =>
        written.filter(([key, sequence]) => (seen.get(key) ?? -1) < sequence).map(([key]) => `${sdk} watch of ${key}`),
      ),
    );
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    await Promise.all(this.#loops);
  }

  /** Stops the load, then checks that every SDK sees every acknowledged write. */
  async finish(): Promise<void> {
    await this.stop();
    await this.advance(0);
    for (const [key, sequence] of this.#acknowledgedAtOne) this.#acknowledged.set(key, sequence);
    for (const client of Object.values(this.clients)) await this.#scan(client);
  }

  async #waitFor(pending: () => readonly string[]): Promise<void> {
    const isDone = await waitUntil(() => this.#failures.length > 0 || pending().length === 0, TIMEOUT_MS);
    if (this.#failures.length > 0) throw new Error(this.#failures.join('\n'));
    if (!isDone) throw new Error(`Timed out waiting for ${pending().join(', ')}.`);
  }

  #repeat(name: string, operation: (round: number) => Promise<void>, pauseMs = PAUSE_MS): void {
    this.counts[name] = 0;
    const loop = async (): Promise<void> => {
      for (let round = 1; !this.#isStopped; round += 1) {
        await operation(round);
        this.counts[name] = round;
        await sleep(pauseMs);
      }
    };
    this.#loops.push(loop().catch((error: unknown) => void this.#failures.push(`${name}: ${messageOf(error)}`)));
  }

  /**
   * Every second write goes to a key that is written only once, so that no later write can hide a lost one. Writes at
   * ONE have their own keys, because a node of release 0.6.0 lets them undo other writes.
   */
  async #put(sdk: string, client: Client, sequence: number, level?: 'ONE'): Promise<void> {
    const key = `${PREFIX}${sdk}/${level ?? 'default'}/${sequence % 2 === 0 ? sequence % OVERWRITE_PERIOD : sequence}`;
    await client.put(key, { sequence }, { level });
    (level === 'ONE' ? this.#acknowledgedAtOne : this.#acknowledged).set(key, sequence);
  }

  async #get(client: Client, round: number): Promise<void> {
    const [key, sequence] = [...this.#acknowledged][round % this.#acknowledged.size]!;
    assertFresh(key, (await client.get<Value>(key)).value?.sequence, sequence);
  }

  async #scan(client: Client): Promise<void> {
    const before = [...this.#acknowledged];
    const found = new Map<string, number>();
    let previous = '';
    for await (const { key, value } of client.scan<Value>({ prefix: PREFIX })) {
      if (key <= previous) throw new Error(`${key} was returned after ${previous}`);
      previous = key;
      found.set(key, value.sequence);
    }
    for (const [key, sequence] of before) assertFresh(key, found.get(key), sequence);
  }

  async #lock(client: Client): Promise<void> {
    const lease = await client.lock('lock', { ttlMs: 30_000, waitMs: TIMEOUT_MS });
    try {
      if (this.#isLockHeld) throw new Error('two clients hold the lock');
      if (lease.token <= this.#lockToken) throw new Error(`fencing token ${lease.token} followed ${this.#lockToken}`);
      this.#lockToken = lease.token;
      this.#isLockHeld = true;
      await sleep(PAUSE_MS);
      this.#isLockHeld = false;
    } finally {
      await lease.release();
    }
  }

  /** The watch ends when its client closes. */
  async #watch(sdk: string, client: Client): Promise<void> {
    const name = `${sdk} watch events`;
    const seen = new Map<string, number>();
    this.#watched.set(sdk, seen);
    this.counts[name] = 0;
    const watch = client.watch<Value>({ prefix: PREFIX });
    const follow = async (): Promise<void> => {
      for await (const { key, value } of watch) {
        assertFresh(key, value?.sequence, seen.get(key) ?? 0);
        seen.set(key, value!.sequence);
        this.counts[name]! += 1;
      }
    };
    follow().catch((error: unknown) => this.#failures.push(`${name}: ${messageOf(error)}`));
    await watch.begun;
  }
}

function assertFresh(key: string, found: number | undefined, minimum: number): void {
  if (found === undefined || found < minimum)
    throw new Error(`${key}: expected write ${minimum} or later, found ${found ?? 'no value'}`);
}
