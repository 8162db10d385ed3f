/** Applies an edit of several keys atomically and exactly once, as a transaction or a snapshot of the cluster. */
import type { Client } from '../../../client/client.js';
import type { GetResult } from '../../../client/results.js';
import type { Transaction } from '../../../client/transaction/transaction.js';
import { FulcrumError, messageOf, retryableRefusal } from '../../../core/errors.js';
import type { Level } from '../../../core/level.js';
import type { Receipt } from '../../../core/receipt.js';
import type { Clock } from '../../../ports/clock.js';
import type { Random } from '../../../ports/random.js';
import type { RespReply } from '../resp/reply.js';
import {
  expiryOptions,
  UNREAD,
  VersionChanged,
  type ExpiringValue,
  type RequiredVersion,
} from './read-modify-write.js';
import { retryTransient } from './transient-retry.js';
import { resolveUnknownOutcome } from './unknown-outcomes.js';

/** The value of each stored key, or null if it has none. */
export type KeyValues = Map<string, ExpiringValue | null>;

/** Computes a reply and replaces the values of the keys that it writes. It runs again after a conflict. */
export type KeysEdit = (values: KeyValues, nowMs: number) => RespReply | Promise<RespReply>;

export interface TransactionPlan {
  readonly keys: readonly string[];
  /** The keys whose values matter. The others need no `read` permission and cause no conflict. */
  readonly readKeys: readonly string[];
  /** The edit fails with `VersionChanged` unless these keys, which are among `readKeys`, have these versions. */
  readonly watched?: ReadonlyMap<string, RequiredVersion> | undefined;
  readonly isWrite: boolean;
  readonly level: Level | undefined;
  readonly edit: KeysEdit;
}

export interface TransactionResult {
  readonly reply: RespReply;
  /** Undefined if nothing had to be sent. */
  readonly receipt: Receipt | undefined;
}

interface TransactionDeps {
  readonly store: Pick<Client, 'get' | 'snapshot' | 'transaction' | 'resolveTransaction' | 'clusterTimeMs'>;
  readonly clock: Clock;
  readonly random: Random;
}

type KeyState = Pick<GetResult, 'key' | 'found' | 'value' | 'version' | 'expiresAtMs'>;

/** How often a transaction is sent if it keeps getting lost. Conflicts are limited only by the timeout. */
const SENDS_MAX = 3;

/** Whether nothing was done because the cluster cannot run this transaction: it is too large, or there are none. */
export function isBeyondTransactions(error: unknown): boolean {
  if (!(error instanceof FulcrumError) || !error.definite) return false;
  return error.code === 'INVALID_ARGUMENT' || (error.code === 'UNAVAILABLE' && !error.retryable);
}

export class KeyTransaction {
  #reply: RespReply = null;
  #receipt: Receipt | undefined;
  #writtenKeys: string[] = [];

  constructor(
    private readonly deps: TransactionDeps,
    private readonly plan: TransactionPlan,
  ) {}

  async run(): Promise<TransactionResult> {
    await (this.plan.isWrite ? this.#commit() : this.#snapshot());
    if (this.plan.level === 'ALL') await this.#confirmOnAllReplicas();
    return { reply: this.#reply, receipt: this.#receipt };
  }

  async #snapshot(): Promise<void> {
    const { store, clock } = this.deps;
    const reads = await retryTransient(clock, () => store.snapshot(this.plan.keys));
    await this.#checkWatches(reads);
    this.#receipt = reads[0]!.receipt;
    this.#reply = await this.plan.edit(this.#valuesOf(reads), this.#nowMs());
  }

  async #commit(): Promise<void> {
    const { store, clock } = this.deps;
    const options = { attempts: Number.MAX_SAFE_INTEGER, onReceipt: (receipt: Receipt) => (this.#receipt = receipt) };
    for (let sends = 0; sends < SENDS_MAX; sends += 1) {
      try {
        return await retryTransient(clock, () => store.transaction((tx) => this.#attempt(tx), options));
      } catch (error) {
        const applied = await resolveUnknownOutcome(this.deps, (handle) => store.resolveTransaction(handle), error);
        this.#receipt = applied?.receipt;
        if (applied !== undefined) return;
      }
    }
    throw retryableRefusal('TIMEOUT', 'the transaction did not reach the cluster. Nothing was written; try it again');
  }

  async #attempt(tx: Transaction): Promise<void> {
    // The SDK reserves contended keys only in ascending order.
    const reads = await Promise.all(this.plan.readKeys.toSorted().map((key) => tx.get(key)));
    await this.#checkWatches(reads);
    const before = this.#valuesOf(reads);
    const after = new Map(before);
    const reply = await this.plan.edit(after, this.#nowMs());
    const writtenKeys = this.plan.keys.filter((key) => after.get(key) !== before.get(key));
    for (const key of writtenKeys) {
      const next = after.get(key) ?? null;
      if (next === null) tx.delete(key);
      else tx.put(key, next.value, expiryOptions(before.get(key) ?? null, next, this.#nowMs()));
    }
    [this.#reply, this.#writtenKeys] = [reply, writtenKeys];
  }

  #valuesOf(reads: readonly KeyState[]): KeyValues {
    const values: KeyValues = new Map(this.plan.keys.map((key) => [key, UNREAD]));
    for (const { key, found, value, expiresAtMs } of reads) values.set(key, found ? { value, expiresAtMs } : null);
    return values;
  }

  /** A transaction's read has no version for a deleted key, so such a key is read again. */
  async #checkWatches(reads: readonly KeyState[]): Promise<void> {
    const { store, clock } = this.deps;
    const check = async (read: KeyState): Promise<void> => {
      const watched = this.plan.watched?.get(read.key);
      if (watched === undefined) return;
      const { version } = read.found
        ? read
        : await retryTransient(clock, () => store.get(read.key, { level: 'QUORUM' }));
      if (version !== watched.version) throw new VersionChanged();
    };
    await Promise.all(reads.map(check));
  }

  /** A commit needs only majorities. A read at ALL ends once every replica has the key's latest state. */
  async #confirmOnAllReplicas(): Promise<void> {
    const { store, clock } = this.deps;
    const confirm = async (key: string): Promise<void> => {
      const { receipt } = await retryTransient(clock, () => store.get(key, { level: 'ALL' }));
      this.#receipt = { ...receipt, operation: 'put', version: undefined };
    };
    try {
      await Promise.all(this.#writtenKeys.map(confirm));
    } catch (cause) {
      const message = `the transaction was applied, but not confirmed on all replicas. Do not repeat it: ${messageOf(cause)}`;
      throw new FulcrumError({ code: 'LEVEL_NOT_MET', message, definite: false, retryable: false }, { cause });
    }
  }

  #nowMs(): number {
    return Math.floor(this.deps.store.clusterTimeMs());
  }
}
