/** An in-memory fake of the SDK client that can lose requests and responses. */
import { MsgpackValueCodec } from '../../../src/adapters/wire/value-codec.js';
import type { GetResult, MutateResult } from '../../../src/client/results.js';
import type { KeyListener } from '../../../src/client/watch/key-listener.js';
import { FulcrumError } from '../../../src/core/errors.js';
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
  readonly cluster = { name: 'memory', policy: 'PC/EC', replicas: 3, nodes: [] } as const;
  /** The calls received, such as `get a`. */
  readonly calls: string[] = [];
  /** Faults for the next conditional writes. */
  readonly conditionalFaults: WriteFault[] = [];
  /** Faults for the next unconditional writes. */
  readonly putFaults: WriteFault[] = [];
  /** Faults for the next increments. */
  readonly incrementFaults: WriteFault[] = [];
  /** Runs before each increment. */
  beforeIncrement: (key: string) => void = () => undefined;
  /** Keys that `listKeys` yields although they have no value. */
  readonly lockedKeys = new Set<string>();
  /** Keys that `pageKeys` misses, as if only one replica had them. */
  readonly minorityKeys = new Set<string>();
  /** Runs before each conditional write. */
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
    this.#notify(key, false);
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
    const kept = this.#live(key);
    const { value, version, expiresAtMs } = kept ?? {
      value: undefined,
      version: this.#tombstones.get(key),
      expiresAtMs: undefined,
    };
    const result: GetResult = {
      key,
      found: kept !== undefined,
      value,
      version,
      unchanged: false,
      expiresAtMs,
      receipt: receiptOf('get', version),
    };
    return result as GetResult<T>;
  };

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
    const existed = this.#live(key) !== undefined;
    const remove = (): MutateResult => {
      this.#kept.delete(key);
      this.#notify(key, true);
      this.#tombstones.set(key, `v${this.#writes}`);
      return written(key, existed, 'deleted');
    };
    return expect === undefined ? remove() : this.#conditional(key, expect, remove);
  };

  compareAndSet: KeyStore['compareAndSet'] = async (key, value, { expect, ttlMs, keepExpiry }) => {
    await this.#turn(`compareAndSet ${key}`);
    return this.#conditional(key, expect, () => {
      const before = this.#live(key);
      const ends = ttlMs === undefined ? undefined : this.#nowMs() + ttlMs;
      return written(
        key,
        before !== undefined,
        this.store(key, value, keepExpiry === true ? before?.expiresAtMs : ends),
      );
    });
  };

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

  /** Reports a change three times, as three replicas would. */
  #notify(key: string, deleted: boolean): void {
    this.#writes += 1;
    const accepted = { time: this.#writes, node: 'n1', incarnation: '00000000000000aa', sub: 0 };
    for (const listener of this.#listeners)
      for (let node = 0; node < 3; node += 1) listener.changed([{ key, accepted, deleted }]);
  }

  listKeys: KeyStore['listKeys'] = async function* (
    this: MemoryStore,
    { prefix = '', from = '', pageSize = 1_000 } = {},
  ) {
    await this.#turn('list');
    const keys = inRange([...this.#liveKeys(), ...this.lockedKeys], prefix, from);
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
