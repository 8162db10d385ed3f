/** An in-memory fake of the SDK client that can lose requests and responses. */
import { MsgpackValueCodec } from '../../../src/adapters/wire/value-codec.js';
import type { GetResult, MutateResult } from '../../../src/client/results.js';
import type { Transaction } from '../../../src/client/transaction/transaction.js';
import type { AtomicPutOptions, TransactionOptions } from '../../../src/client/transaction/types.js';
import type { KeyListener } from '../../../src/client/watch/key-listener.js';
import { FulcrumError } from '../../../src/core/errors.js';
import type { Policy } from '../../../src/core/policy.js';
import type { Receipt } from '../../../src/core/receipt.js';
import { counterError } from '../../../src/core/requests/refusals.js';
import { addToStoredValue, incrementProblem, makeIncrement } from '../../../src/core/register/counter.js';
import type { KeyStore } from '../../../src/edge/redis/store/key-queues.js';
import type { Clock } from '../../../src/ports/clock.js';
import { RECEIPT } from '../../core/receipts.js';

interface Kept {
  readonly value: unknown;
  readonly version: string;
  readonly expiresAtMs: number | undefined;
}

/**
 * An injected write fault: `lost` loses the response after applying the write, and `dropped` loses the request. Both
 * throw OUTCOME_UNKNOWN.
 */
export type WriteFault = 'lost' | 'dropped' | undefined;

const codec = new MsgpackValueCodec();

export class MemoryStore implements KeyStore {
  readonly nearCache = undefined;
  readonly onEvent = () => (): void => undefined;
  readonly localNodeId = undefined;
  queuedCalls = 0;
  readonly clusterTimeMs = (): number => this.clock.physicalMicros() / 1_000;
  readonly readLocal = (): undefined => undefined;
  readonly cluster = { name: 'memory', policy: 'PC/EC' as Policy, replicas: 3, nodes: [] };
  /** The calls received, such as `get a`. */
  readonly calls: string[] = [];
  /** Faults for the next conditional writes and commits. */
  readonly conditionalFaults: WriteFault[] = [];
  /** Faults for the next unconditional writes. */
  readonly putFaults: WriteFault[] = [];
  /** Faults for the next increments. */
  readonly incrementFaults: WriteFault[] = [];
  /** Runs before each increment. */
  beforeIncrement: (key: string) => void = () => undefined;
  /** Keys that `listKeys` yields without `confirmed`, although they have no value. */
  readonly lockedKeys = new Set<string>();
  /** Keys that `pageKeys` misses, as if only one replica had them. */
  readonly minorityKeys = new Set<string>();
  /** If set, transactions and snapshots fail with this error. */
  transactionRefusal: FulcrumError | undefined;
  /** Runs before each conditional write, and before each commit with its first key. */
  interfere: (key: string) => void = () => undefined;
  readonly #kept = new Map<string, Kept>();
  /** The versions of deletions. */
  readonly #tombstones = new Map<string, string>();
  readonly #done = new Map<string, boolean>();
  #writes = 0;
  readonly #listeners = new Set<KeyListener>();

  constructor(private readonly clock: Clock) {}

  #live(key: string): Kept | undefined {
    const kept = this.#kept.get(key);
    return kept?.expiresAtMs !== undefined && kept.expiresAtMs <= this.#nowMs() ? undefined : kept;
  }

  #nowMs(): number {
    return Math.floor(this.clock.physicalMicros() / 1_000);
  }

  store(key: string, value: unknown, expiresAtMs?: number): string {
    this.#writes += 1;
    const version = `v${this.#writes}`;
    this.#kept.set(key, { value, version, expiresAtMs });
    this.#notify(key, 'set');
    return version;
  }

  valueOf(key: string): unknown {
    return this.#live(key)?.value;
  }

  async #turn(call: string): Promise<void> {
    this.calls.push(call);
    await new Promise<void>((resolve) => this.clock.defer(resolve));
  }

  get: KeyStore['get'] = async <T>(key: string) => {
    await this.#turn(`get ${key}`);
    return this.#read(key) as GetResult<T>;
  };

  #read(key: string): GetResult {
    const kept = this.#live(key);
    const { value, version, expiresAtMs } = kept ?? {
      value: undefined,
      version: this.#tombstones.get(key),
      expiresAtMs: undefined,
    };
    return {
      key,
      found: kept !== undefined,
      value,
      version,
      unchanged: false,
      expiresAtMs,
      receipt: receiptOf('get', version),
    };
  }

  snapshot = (async (keys: readonly string[]) => {
    await this.#turn(`snapshot ${keys.join(' ')}`);
    if (this.transactionRefusal !== undefined) throw this.transactionRefusal;
    return keys.map((key) => this.#read(key));
  }) as KeyStore['snapshot'];

  transaction = (async (run: (tx: Transaction) => Promise<void>, { onReceipt }: TransactionOptions): Promise<void> => {
    for (;;) {
      const [reads, writes] = [new Map<string, string | undefined>(), new Map<string, () => unknown>()];
      const get = async (key: string): Promise<GetResult> => {
        const read = await this.get(key);
        reads.set(key, read.version);
        return read;
      };
      const put = (key: string, value: unknown, options: AtomicPutOptions): unknown =>
        writes.set(key, () => this.#write(key, value, options));
      await run({
        get,
        put,
        delete: (key: string) => writes.set(key, () => this.#remove(key)),
      } as unknown as Transaction);
      await this.#turn(`commit ${[...writes.keys()].join(' ')}`);
      if (this.transactionRefusal !== undefined) throw this.transactionRefusal;
      this.interfere([...writes.keys()][0] ?? '');
      if ([...reads].some(([key, version]) => this.#read(key).version !== version)) continue;
      const [fault, operation] = [this.conditionalFaults.shift(), `operation ${this.calls.length}`];
      if (fault === 'dropped') throw lost(operation);
      for (const write of writes.values()) write();
      this.#done.set(operation, true);
      if (fault === 'lost') throw lost(operation);
      return onReceipt?.(receiptOf('put', undefined));
    }
  }) as KeyStore['transaction'];

  resolveTransaction: KeyStore['resolveTransaction'] = (operation) => this.resolve('', operation);

  put: KeyStore['put'] = async (key, value, options) => {
    const ttlMs = options?.ttlMs;
    await this.#turn(`put ${key}`);
    const fault = this.putFaults.shift();
    const operation = `operation ${this.calls.length}`;
    if (fault === 'dropped') throw lost(operation);
    const existed = this.#live(key) !== undefined;
    const version = this.store(key, value, ttlMs === undefined ? undefined : this.#nowMs() + ttlMs);
    if (fault === undefined) return written(key, existed, version);
    this.#done.set(operation, true);
    throw lost(operation);
  };

  delete: KeyStore['delete'] = async (key, options) => {
    const expect = options?.expect;
    await this.#turn(`delete ${key}`);
    return expect === undefined ? this.#remove(key) : this.#conditional(key, expect, () => this.#remove(key));
  };

  deleteUnlessLock: KeyStore['deleteUnlessLock'] = (key) => this.delete(key);

  #remove(key: string): MutateResult {
    const existed = this.#live(key) !== undefined;
    this.#kept.delete(key);
    this.#notify(key, existed ? 'del' : undefined);
    this.#tombstones.set(key, `v${this.#writes}`);
    return written(key, existed, 'deleted');
  }

  compareAndSet: KeyStore['compareAndSet'] = async (key, value, options) => {
    await this.#turn(`compareAndSet ${key}`);
    return this.#conditional(key, options.expect, () => this.#write(key, value, options));
  };

  #write(key: string, value: unknown, { ttlMs, keepExpiry }: AtomicPutOptions): MutateResult {
    const before = this.#live(key);
    const ends = ttlMs === undefined ? undefined : this.#nowMs() + ttlMs;
    return written(key, before !== undefined, this.store(key, value, keepExpiry === true ? before?.expiresAtMs : ends));
  }

  increment: KeyStore['increment'] = async (key, by, options) => {
    await this.#turn(`increment ${key}`);
    const increment = makeIncrement(by ?? 1, options);
    const problem = incrementProblem(increment);
    if (problem !== undefined) throw new Error(problem);
    this.beforeIncrement(key);
    const fault = this.incrementFaults.shift();
    const operation = `operation ${this.calls.length}`;
    if (fault === 'dropped') throw lost(operation);
    const before = this.#live(key);
    const encoded = before && codec.encode(before.value);
    const result = addToStoredValue(
      { value: encoded?.bytes ?? null, encoding: encoded?.encoding ?? 'bytes' },
      increment,
    );
    if (typeof result === 'string') throw new FulcrumError(counterError(result));
    const version = this.store(key, codec.decode(result.stored.value, result.stored.encoding), before?.expiresAtMs);
    if (fault === undefined) return { ...written(key, before !== undefined, version), value: result.sum };
    this.#done.set(operation, true);
    throw lost(operation);
  };

  resolve: KeyStore['resolve'] = async (key, operation) => {
    await this.#turn(`resolve ${key}`);
    const outcome = this.#done.get(operation) === true ? 'applied' : 'notApplied';
    const version = outcome === 'applied' ? this.#live(key)?.version : undefined;
    return { key, outcome, version, receipt: receiptOf('put', version), reason: undefined };
  };

  subscribeToKeys: KeyStore['subscribeToKeys'] = (listener) => {
    this.#listeners.add(listener);
    listener.missed();
    return () => void this.#listeners.delete(listener);
  };

  /** Reports a change three times, as three replicas would. The last one has it under a later ballot. */
  #notify(key: string, name: 'set' | 'del' | undefined): void {
    this.#writes += 1;
    const events = { list: name === undefined ? [] : [{ name, version: `v${this.#writes}` }] };
    const accepted = { time: this.#writes, node: 'n1', incarnation: '00000000000000aa' };
    for (const listener of this.#listeners)
      for (const sub of [0, 0, 1])
        listener.changed([{ key, accepted: { ...accepted, sub }, deleted: name !== 'set', events }]);
  }

  listKeys: KeyStore['listKeys'] = async function* (
    this: MemoryStore,
    { prefix = '', from = '', pageSize = 1_000, confirmed = false } = {},
  ) {
    await this.#turn('list');
    const keys = inRange([...this.#liveKeys(), ...(confirmed ? [] : this.lockedKeys)], prefix, from);
    for (let at = 0; at < keys.length; at += pageSize) yield keys.slice(at, at + pageSize);
  };

  pageKeys: KeyStore['pageKeys'] = async (options) => {
    const { prefix = '', from = '', limit = 100 } = options ?? {};
    await this.#turn('page');
    const keys = inRange(this.#liveKeys(), prefix, from).filter((key) => !this.minorityKeys.has(key));
    const pagination = {
      hasMore: keys.length > limit,
      level: 'QUORUM',
      nextCursor: undefined,
      nextOffset: undefined,
    } as const;
    return { keys: keys.slice(0, limit), pagination };
  };

  #liveKeys(): string[] {
    return [...this.#kept.keys()].filter((key) => this.#live(key) !== undefined);
  }

  #conditional(key: string, expect: string, write: () => MutateResult): MutateResult {
    this.interfere(key);
    const fault = this.conditionalFaults.shift();
    const operation = `operation ${this.calls.length}`;
    if (fault === 'dropped') throw lost(operation);
    if ((this.#live(key)?.version ?? 'absent') !== expect) {
      const message = 'another version is there';
      throw new FulcrumError({ code: 'CONDITION_FAILED', message, definite: true, retryable: false });
    }
    const result = write();
    if (fault === undefined) return result;
    this.#done.set(operation, true);
    throw lost(operation);
  }
}

function inRange(keys: readonly string[], prefix: string, from: string): string[] {
  return keys.filter((key) => key.startsWith(prefix) && key >= from).sort();
}

function lost(operation: string): FulcrumError {
  const message = 'the answer was lost';
  return new FulcrumError({ code: 'OUTCOME_UNKNOWN', message, definite: false, retryable: false, operation });
}

function written(key: string, existed: boolean, version: string): MutateResult {
  return { key, existed, version, receipt: receiptOf('put', version) };
}

function receiptOf(operation: 'get' | 'put', version: string | undefined): Receipt {
  return { ...RECEIPT, operation, version, serverMs: 1 };
}
