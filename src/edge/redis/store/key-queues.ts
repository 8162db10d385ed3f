/**
 * Per-key queues that apply a user's commands in arrival order. Adjacent commands of the same kind form a batch: reads
 * share one result, only the last SET is sent, and read-modify-write edits are combined into one write. This keeps the
 * number of cluster requests for a hot key low.
 */
import type { Client } from '../../../client/client.js';
import type { GetResult, MutateResult } from '../../../client/results.js';
import type { Level } from '../../../core/level.js';
import { defaultLevel, isConsensus } from '../../../core/policy.js';
import type { Clock } from '../../../ports/clock.js';
import type { Random } from '../../../ports/random.js';
import {
  isBeyondTransactions,
  KeyTransaction,
  type TransactionPlan,
  type TransactionResult,
} from './key-transaction.js';
import { RecentKeys } from './recent-keys.js';
import { resolveUnknownOutcome } from './unknown-outcomes.js';
import { retryTransient } from './transient-retry.js';
import {
  applyChanges,
  UNREAD,
  type EditResult,
  type AsyncEdit,
  type KnownValue,
  type RequiredVersion,
  type PendingEdit,
} from './read-modify-write.js';

/** The part of the SDK client that the Redis endpoint uses. */
export type KeyStore = Pick<
  Client,
  | 'localNodeId'
  | 'queuedCalls'
  | 'clusterTimeMs'
  | 'readLocal'
  | 'get'
  | 'put'
  | 'delete'
  | 'deleteUnlessLock'
  | 'compareAndSet'
  | 'increment'
  | 'resolve'
  | 'snapshot'
  | 'transaction'
  | 'resolveTransaction'
  | 'listKeys'
  | 'pageKeys'
  | 'subscribeToKeys'
  | 'cluster'
  | 'onEvent'
  | 'nearCache'
>;

interface QueueDeps {
  readonly store: KeyStore;
  readonly clock: Clock;
  readonly random: Random;
}

/** A consistency level, or undefined for the client's default. */
type RequestedLevel = Level | undefined;

interface PendingPut {
  readonly value: Uint8Array;
  readonly ttlMs: number | undefined;
}

/** Result of a GET. */
export type KeyRead = Pick<GetResult, 'found' | 'value' | 'receipt'>;

/** Result of a SET. */
type WriteResult = Pick<MutateResult, 'receipt'>;

/** Adjacent snapshots in a key's queue. They come from different connections, so they may run concurrently. */
interface SnapshotGroup {
  /** The batch before the group. */
  readonly after: Promise<unknown> | undefined;
  readonly connections: Set<object>;
}

class KeyBatch {
  /** The batch's result. Its type depends on `kind`. */
  done!: Promise<unknown>;
  /** Whether more commands of the same kind and level may join the batch. */
  isOpen = true;
  /** The value that a `put` batch writes. */
  put: PendingPut | undefined;
  /** The read-modify-write commands in this batch. Used only if `kind` is `change`. */
  waiting: PendingEdit[] = NO_EDITS;
  /** Set if the batch is a snapshot. */
  snapshots: SnapshotGroup | undefined;

  constructor(
    readonly kind: 'read' | 'put' | 'delete' | 'change' | 'transaction',
    readonly level: RequestedLevel,
  ) {}

  isFor(kind: KeyBatch['kind'], level: RequestedLevel): boolean {
    return this.isOpen && this.kind === kind && this.level === level;
  }
}

const NO_EDITS: PendingEdit[] = [];

export class KeyQueues {
  /** The last batch in each key's queue. */
  readonly #lastBatchByKey = new Map<string, KeyBatch>();
  /** Recently written keys for which a read at ONE may still return an older value. */
  readonly #remoteWrites: RecentKeys;
  /** Read batches started in this event loop iteration. They are sent when it ends. */
  #unsentReadBatches: KeyBatch[] = [];

  constructor(private readonly deps: QueueDeps) {
    this.#remoteWrites = new RecentKeys(deps.clock);
  }

  read(key: string, level: RequestedLevel): Promise<GetResult> {
    const before = this.#lastBatchByKey.get(key);
    if (before?.isFor('read', level) === true) return before.done as Promise<GetResult>;
    const turn = new KeyBatch('read', level);
    return this.#enqueue(key, turn, before, () => {
      this.#closeWhenSent(turn);
      return retryTransient(this.deps.clock, () => this.#read(key, level));
    });
  }

  /**
   * Reads a key synchronously from the client-side cache or from the cluster node in this process. Returns undefined if
   * an asynchronous read is required.
   */
  held(key: string, level: RequestedLevel): KeyRead | undefined {
    if (this.#lastBatchByKey.has(key) || this.#remoteWrites.has(key)) return undefined;
    const { store } = this.deps;
    return (level === undefined ? store.nearCache?.fresh(key) : undefined) ?? store.readLocal(key, level);
  }

  put(key: string, put: PendingPut, level: RequestedLevel): Promise<WriteResult> {
    const before = this.#lastBatchByKey.get(key);
    if (before?.isFor('put', level) === true) {
      before.put = put;
      return before.done as Promise<WriteResult>;
    }
    const turn = new KeyBatch('put', level);
    turn.put = put;
    return this.#enqueue(key, turn, before, () => {
      turn.isOpen = false;
      return this.#put(key, turn.put!, level).catch((error: unknown) => this.#putAgain(key, turn.put!, level, error));
    });
  }

  /**
   * Deletes a key and reports whether it existed. In last-writer-wins mode the cluster does not report that, so the key
   * is read first.
   */
  delete(key: string, level: RequestedLevel): Promise<MutateResult> {
    return this.#enqueueDelete(key, level, () => this.#delete(key, level));
  }

  /** Deletes a key for a flush, which leaves locks in use alone. */
  deleteUnlessLock(key: string, level: RequestedLevel): Promise<WriteResult> {
    return this.#enqueueDelete(key, level, () => this.deps.store.deleteUnlessLock(key, { level }));
  }

  #enqueueDelete<T>(key: string, level: RequestedLevel, send: () => Promise<T>): Promise<T> {
    const turn = new KeyBatch('delete', level);
    turn.isOpen = false;
    return this.#enqueue(key, turn, this.#lastBatchByKey.get(key), () => retryTransient(this.deps.clock, send));
  }

  /**
   * Queues a read-modify-write. It needs consensus under every policy, so the level is at least QUORUM. `guess` is the
   * key's likely current value; a correct guess saves a read.
   */
  change(key: string, change: AsyncEdit, asked: RequestedLevel, guess?: KnownValue): Promise<EditResult> {
    const level = asked === 'ALL' ? 'ALL' : 'QUORUM';
    return new Promise((resolve, reject) => {
      const before = this.#lastBatchByKey.get(key);
      const one = { change, resolve, reject };
      if (before?.isFor('change', level) === true) {
        before.waiting.push(one);
        return;
      }
      const turn = new KeyBatch('change', level);
      turn.waiting = [one];
      void this.#enqueue(key, turn, before, async (): Promise<KnownValue | undefined> => {
        turn.isOpen = false;
        const left = before?.kind === 'change' ? ((await before.done) as KnownValue | undefined) : undefined;
        return applyChanges(this.deps, { key, level, waiting: turn.waiting, known: left ?? guess });
      });
    });
  }

  /**
   * Like `change`, but rejects with `VersionChanged` unless the key has the required version. It is never batched.
   * `change` may first get `UNREAD`, and must throw or return it if it needs the value.
   */
  changeIfAt(key: string, change: AsyncEdit, asked: RequestedLevel, required: RequiredVersion): Promise<EditResult> {
    const level = asked === 'ALL' ? 'ALL' : 'QUORUM';
    const turn = new KeyBatch('change', level);
    turn.isOpen = false;
    // A compare-and-set cannot check the version of a deletion.
    const known = required.found ? { held: UNREAD, version: required.version! } : undefined;
    return new Promise((resolve, reject) => {
      const waiting = [{ change, resolve, reject }];
      void this.#enqueue(key, turn, this.#lastBatchByKey.get(key), () =>
        applyChanges(this.deps, { key, level, waiting, known, required }),
      );
    });
  }

  /**
   * Runs a transaction after the earlier commands on its keys, and before the later ones. It enters all its queues at
   * once, so transactions cannot deadlock. If the cluster cannot run it, `instead` takes its place in that order.
   */
  transact(
    plan: TransactionPlan,
    connection: object,
    instead?: (queues: KeyQueues) => Promise<TransactionResult>,
  ): Promise<TransactionResult> {
    const places = plan.keys.map((key) => {
      const before = this.#lastBatchByKey.get(key);
      const isJoining = !plan.isWrite && before?.snapshots?.connections.has(connection) === false;
      const group = isJoining ? before.snapshots! : { after: before?.done, connections: new Set<object>() };
      group.connections.add(connection);
      return { key, before, group };
    });
    const done = Promise.allSettled(places.flatMap(({ group }) => group.after ?? [])).then(async () => {
      try {
        return await new KeyTransaction(this.deps, plan).run();
      } catch (error) {
        if (instead === undefined || !isBeyondTransactions(error)) throw error;
        return await instead(new KeyQueues(this.deps));
      } finally {
        // A commit is acknowledged before its values are visible to reads at ONE.
        if (plan.isWrite) for (const key of plan.keys) this.#remoteWrites.add(key);
      }
    });
    for (const { key, before, group } of places) {
      const turn = new KeyBatch('transaction', undefined);
      if (!plan.isWrite) turn.snapshots = group;
      void this.#enqueue(key, turn, before, () => done);
    }
    return done;
  }

  /** Appends a batch to the key's queue, starting it immediately if the queue is empty. */
  #enqueue<T>(key: string, turn: KeyBatch, before: KeyBatch | undefined, begin: () => Promise<T>): Promise<T> {
    this.#lastBatchByKey.set(key, turn);
    const done = before === undefined ? begin() : before.done.then(begin, begin);
    turn.done = done;
    const leave = (result: unknown): void => {
      if (this.#lastBatchByKey.get(key) === turn) this.#lastBatchByKey.delete(key);
      if (turn.kind !== 'read' && turn.kind !== 'transaction')
        this.#trackRemoteWrite(key, result as Partial<WriteResult> | undefined);
    };
    done.then(leave, leave);
    return done;
  }

  /**
   * Remembers a key whose write was not confirmed by the cluster node in this process, so that the next reads use a
   * quorum instead of the possibly stale local copy.
   */
  #trackRemoteWrite(key: string, written: Partial<WriteResult> | undefined): void {
    const { localNodeId } = this.deps.store;
    if (localNodeId === undefined) return;
    const { coordinator, replicas } = written?.receipt ?? {};
    if (coordinator === localNodeId || replicas?.includes(localNodeId) === true) this.#remoteWrites.delete(key);
    else this.#remoteWrites.add(key);
  }

  #levelToRead(key: string, asked: RequestedLevel): RequestedLevel {
    return this.#remoteWrites.has(key) && asked !== 'ALL' ? 'QUORUM' : asked;
  }

  #read(key: string, asked: RequestedLevel): Promise<GetResult> {
    const { store } = this.deps;
    const level = this.#levelToRead(key, asked);
    // Use the client-side cache only if the read specifies no consistency level.
    if (level === undefined && store.nearCache !== undefined) return store.nearCache.get(key);
    return store.get(key, { level });
  }

  #put(key: string, { value, ttlMs }: PendingPut, level: RequestedLevel): Promise<WriteResult> {
    const { store, clock } = this.deps;
    return retryTransient(clock, () => store.put(key, value, ttlMs === undefined ? { level } : { level, ttlMs }));
  }

  /** Retries a put only if it was definitely not applied. A duplicate could overwrite a later write. */
  async #putAgain(key: string, put: PendingPut, level: RequestedLevel, error: unknown): Promise<WriteResult> {
    const found = await resolveUnknownOutcome(this.deps, (id) => this.deps.store.resolve(key, id), error);
    return found?.receipt === undefined ? this.#put(key, put, level) : { receipt: found.receipt };
  }

  async #delete(key: string, level: RequestedLevel): Promise<MutateResult> {
    const { store } = this.deps;
    const { policy } = store.cluster;
    const usesConsensus = isConsensus(policy, level ?? defaultLevel(policy));
    const found = usesConsensus ? undefined : (await store.get(key, { level: this.#levelToRead(key, level) })).found;
    const result = await store.delete(key, { level });
    return found === undefined || result.existed !== undefined ? result : { ...result, existed: found };
  }

  /**
   * Stops further reads from joining the batch once its request is sent, at the end of this event loop iteration. A
   * read that joined later could receive a stale result.
   */
  #closeWhenSent(turn: KeyBatch): void {
    if (this.#unsentReadBatches.push(turn) > 1) return;
    this.deps.clock.defer(() => {
      for (const one of this.#unsentReadBatches) one.isOpen = false;
      this.#unsentReadBatches = [];
    });
  }
}
