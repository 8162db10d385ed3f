/** Callers that repeat every kind of call while nodes restart, and check each result. Each caller has its own keys. */
import { messageOf } from '../../../src/core/errors.js';
import type { Client } from '../../../src/client/client.js';

const KEYS_PER_CALLER = 20;

type Call = (db: Client, prefix: string, round: number) => Promise<unknown>;

const keyOf = (prefix: string, round: number): string => `${prefix}${round % KEYS_PER_CALLER}`;

function check(actual: unknown, expected: unknown): void {
  if (actual !== expected) throw new Error(`got ${String(actual)} instead of ${String(expected)}`);
}

const CALLS = {
  put: (db, prefix, round) => db.put(keyOf(prefix, round), round),
  transaction: (db, prefix, round) =>
    db.transaction(async (tx) => {
      const key = keyOf(prefix, round);
      check((await tx.get(key)).value, round < KEYS_PER_CALLER ? undefined : round - KEYS_PER_CALLER);
      tx.put(key, round);
      tx.put(`${key}/copy`, round);
    }),
  opId: (db, prefix, round) => db.put(keyOf(prefix, round), round, { opId: `${prefix}${round}` }),
  increment: async (db, prefix, round) => check((await db.increment(prefix)).value, round + 1),
  get: async (db, prefix, round) => {
    if (round === 0) await db.put(prefix, 'value');
    check((await db.get(prefix)).value, 'value');
  },
  scan: async (db, prefix, round) => {
    if (round < KEYS_PER_CALLER) await db.put(keyOf(prefix, round), round);
    check((await db.page({ prefix })).items.length, Math.min(round + 1, KEYS_PER_CALLER));
  },
} satisfies Record<string, Call>;

export type CallKind = keyof typeof CALLS;

export class RestartLoad {
  readonly failures: string[] = [];
  /** The number of successful calls of each kind. */
  readonly counts: Partial<Record<CallKind, number>> = {};
  readonly #callers: Promise<void>[] = [];
  #isStopped = false;

  /** Starts `callers` puts and transactions each, and one caller of every other kind. */
  constructor(db: Client, callers: number, pause: () => Promise<unknown>) {
    for (const kind of Object.keys(CALLS) as CallKind[]) {
      this.counts[kind] = 0;
      const count = kind === 'put' || kind === 'transaction' ? callers : 1;
      for (let caller = 0; caller < count; caller += 1)
        this.#callers.push(this.#repeat(db, kind, `${kind}/${caller}/`, pause));
    }
  }

  /** Whether every kind of call has succeeded, or any call has failed. */
  get hasBegun(): boolean {
    return this.failures.length > 0 || Object.values(this.counts).every((count) => count > 0);
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    await Promise.all(this.#callers);
  }

  /** A caller ends at its first failure, because it no longer knows the values of its keys. */
  async #repeat(db: Client, kind: CallKind, prefix: string, pause: () => Promise<unknown>): Promise<void> {
    try {
      for (let round = 0; !this.#isStopped; round += 1) {
        await CALLS[kind](db, prefix, round);
        this.counts[kind]! += 1;
        await pause();
      }
    } catch (error) {
      this.failures.push(`${kind}: ${messageOf(error)}`);
    }
  }
}
