/**
 * An in-memory keyspace for tests of the key index, with virtual time. Each statement takes effect at a random moment
 * between its request and its response. Values have only a TTL class: live, or deleted.
 */
import type { CqlSession, CqlResult, CqlLevel, Statement } from '../../../src/adapters/cassandra/cql.js';
import {
  singleSegmentDirectory,
  type Directory,
  type Segment,
} from '../../../src/adapters/cassandra/index-directory.js';
import * as tables from '../../../src/adapters/cassandra/index-tables.js';
import { KeyIndex } from '../../../src/adapters/cassandra/key-index.js';
import {
  FIRST_TOKEN,
  READ_PARTITIONER,
  READ_STATES,
  READ_TOKENS,
  READ_TTLS,
} from '../../../src/adapters/cassandra/live-keys.js';
import { MaintenanceSession } from '../../../src/adapters/cassandra/maintenance-session.js';
import { ADD_SCHEMA_1_ENTRY, READ_CLOCK } from '../../../src/adapters/cassandra/schema.js';
import { SeededRandom } from '../../../chaos/measure/seeded-random.js';
import { FulcrumError, retryableRefusal } from '../../../src/core/errors.js';
import { hashText } from '../../../src/core/util/hash.js';
import type { MutateRequest, Reply } from '../../../src/core/requests/request.js';
import { compareKeys, isInRange, rangeAfterKey, type KeyRange } from '../../../src/core/scan/key-range.js';
import type { Clock } from '../../../src/ports/clock.js';

type Rows = CqlResult['rows'];

export const LEASE_MS = 1_000;
export const EVERYTHING: KeyRange = { from: '', to: '', reverse: false };

export class Crash extends Error {}

export class FakeIndex {
  readonly random: SeededRandom;
  /** Whether each stored row has a value. */
  readonly values = new Map<string, boolean>();
  /** Keys whose value Paxos has accepted but not committed. Only a SERIAL read commits it. */
  readonly uncommitted = new Set<string>();
  readonly partitions = new Map<string, Set<string>>();
  readonly warnings: string[] = [];
  readonly statements: { readonly text: string; readonly level: CqlLevel }[] = [];
  format = '2';
  /** The chance that a statement fails, before or after it took effect. */
  failureRate = 0;
  nowMs = 0;
  readonly #dropped = new Set<string>();
  /** The directory's revisions. Those after `#everywhere` have reached only some replicas. */
  readonly #directories: string[] = [];
  #everywhere = 0;
  #timers: { readonly atMs: number; readonly run: () => void }[] = [];

  readonly clock: Clock = {
    physicalMicros: () => this.nowMs * 1_000,
    monotonicMs: () => this.nowMs,
    setTimer: () => {
      throw new Error('the key index sets no timers');
    },
    defer: (run) => void setImmediate(run),
  };

  /** @param first - the only segment, or the bucket count of a schema 1 keyspace */
  constructor(
    seed: number,
    private readonly first: Segment | number,
  ) {
    this.random = new SeededRandom(seed);
    if (typeof first === 'number') this.format = '1';
    else this.#directories.push(JSON.stringify(singleSegmentDirectory(first, 0, LEASE_MS)));
  }

  get oldBuckets(): number | undefined {
    return this.format === '1' ? (this.first as number) : undefined;
  }

  get directory(): Directory {
    return JSON.parse(this.#directories.at(-1)!) as Directory;
  }

  sleep(ms: number): Promise<void> {
    return new Promise((run) => this.#timers.push({ atMs: this.nowMs + ms, run }));
  }

  /** Advances virtual time until `work` settles. */
  async play<T>(work: Promise<T>): Promise<T> {
    const state = { isDone: false };
    const result = work.finally(() => (state.isDone = true));
    result.catch(() => undefined);
    for (await new Promise(setImmediate); !state.isDone; await new Promise(setImmediate)) {
      if (this.#timers.length === 0) throw new Error('the work waits for nothing');
      this.nowMs = Math.max(this.nowMs, Math.min(...this.#timers.map(({ atMs }) => atMs)));
      const due = this.#timers.filter(({ atMs }) => atMs <= this.nowMs);
      this.#timers = this.#timers.filter(({ atMs }) => atMs > this.nowMs);
      for (const { run } of due) run();
    }
    return result;
  }

  client(): IndexClient {
    const { clock, oldBuckets: buckets } = this;
    const deps = { cql: this.#session(Infinity), clock, time: { now: () => clock.physicalMicros() }, buckets };
    return new IndexClient(this, new KeyIndex({ ...deps, warn: (message) => this.warnings.push(message) }));
  }

  /** Returns a maintenance process that crashes at its statement number `life`. */
  maintainer(partitionKeysMax: number, life = Infinity): MaintenanceSession {
    const hex64 = (): string => this.random.below(2 ** 52).toString(16);
    return new MaintenanceSession(this.#session(life), {
      random: { unit: () => this.random.unit(), hex64 },
      sleep: (ms) => this.sleep(ms),
      onProgress: () => undefined,
      partitionKeysMax,
    });
  }

  #session(life: number): CqlSession {
    const { random } = this;
    let left = life;
    // While failures are on, a few messages are delayed for longer than maintenance waits.
    const delay = (): Promise<void> =>
      this.sleep(random.unit() < this.failureRate / 5 ? random.below(8 * LEASE_MS) : 10 * random.below(3));
    const run: CqlSession['run'] = async (statement, values, level) => {
      const isLast = (left -= 1) === 0;
      if (left < 0) throw new Crash();
      this.statements.push({ text: statement.text, level });
      await delay();
      const fails = isLast || random.unit() < this.failureRate;
      const rows = fails && random.unit() < 0.5 ? [] : this.#do(statement, values, level, fails);
      await delay();
      if (fails) throw isLast ? new Crash() : retryableRefusal('TIMEOUT', 'injected');
      return { rows, coordinator: 'db1:9042' };
    };
    return { replicas: 3, datacenter: 'here', run, agreesOnSchema: async () => true, close: async () => undefined };
  }

  #do(statement: Statement, values: readonly unknown[], level: CqlLevel, isPartial: boolean): Rows {
    switch (statement) {
      case READ_CLOCK:
        return [{ now: BigInt(Math.floor(this.nowMs)) }];
      case READ_PARTITIONER:
        return [{ partitioner: 'org.apache.cassandra.dht.Murmur3Partitioner' }];
      case tables.READ_FORMAT:
        return [{ value: this.format }];
      case tables.UPGRADE_TO_SCHEMA_2:
        this.format = '2';
        return [];
      case tables.READ_DIRECTORY:
      case tables.READ_DIRECTORY_REVISION: {
        const lag = level === 'ONE' ? this.random.below(this.#directories.length - this.#everywhere) : 0;
        const revision = this.#directories.length - lag;
        return [{ revision, content: this.#directories[revision - 1] }];
      }
      case tables.CREATE_DIRECTORY:
        if (this.#directories.length === 0) this.#directories.push(values[0] as string);
        return [];
      case tables.SWAP_DIRECTORY:
        if (values[2] !== this.#directories.length) return [{ '[applied]': false }];
        this.#directories.push(values[1] as string);
        if (level === 'ALL' && !isPartial) this.#everywhere = this.#directories.length - 1;
        return [{ '[applied]': true }];
      default:
        if (level === 'SERIAL') this.#commit(values[0] as string[]);
        return this.#doOnKeys(statement, values);
    }
  }

  #commit(keys: readonly string[]): void {
    if (keys.length !== 1) throw new Error('Cassandra reads only one partition at SERIAL');
    if (this.uncommitted.delete(keys[0]!)) this.values.set(keys[0]!, true);
  }

  #doOnKeys(statement: Statement, values: readonly unknown[]): Rows {
    const rowOf = (key: string) => ({ key, ttl: this.values.get(key) === true ? null : 3_600 });
    const stored = (): string[] => (values[0] as string[]).filter((key) => this.values.has(key));
    switch (statement) {
      case tables.DROP_PARTITION:
        return this.#drop([values.join('/')]);
      case tables.DROP_SCHEMA_1_INDEX:
        return this.#drop(Array.from({ length: this.first as number }, (_, bucket) => `old/${bucket}`));
      case ADD_SCHEMA_1_ENTRY:
        return this.#insert(['old', ...values.slice(0, 2)]);
      case READ_TTLS:
        return stored().map(rowOf);
      case READ_STATES:
        return stored().map((key) => ({ key, state: null }));
      case READ_TOKENS: {
        const [from, to, limit] = values as [bigint, bigint, number];
        return [...this.values.keys()]
          .map((key) => ({ ...rowOf(key), position: FIRST_TOKEN + (BigInt(hashText(key, 7)) << 32n) }))
          .filter(({ position }) => position >= from && position <= to)
          .sort((a, b) => Number(a.position - b.position))
          .slice(0, limit);
      }
      default:
        return statement.text.includes(tables.ADD_ENTRY.text) ? this.#insert(values) : this.#select(statement, values);
    }
  }

  #insert(values: readonly unknown[]): Rows {
    for (let at = 0; at < values.length; at += 3) {
      const name = values.slice(at, at + 2).join('/');
      if (!this.#dropped.has(name))
        this.partitions.set(name, (this.partitions.get(name) ?? new Set<string>()).add(values[at + 2] as string));
    }
    return [];
  }

  #drop(names: readonly string[]): Rows {
    for (const name of names) {
      this.#dropped.add(name);
      this.partitions.delete(name);
    }
    return [];
  }

  #select({ text }: Statement, values: readonly unknown[]): Rows {
    if (!text.startsWith('SELECT key FROM')) throw new Error(`unknown statement: ${text}`);
    const [id, bucket, from, to] = (text.includes('fulcrum_keys') ? ['old', ...values] : values) as string[];
    const range = { from: from!, to: text.includes('key < ?') ? to! : '' };
    const keys = [...(this.partitions.get(`${id}/${bucket}`) ?? [])]
      .filter((key) => isInRange(key, range))
      .sort(compareKeys);
    if (text.includes('DESC')) keys.reverse();
    return keys.slice(0, values.at(-1) as number).map((key) => ({ key }));
  }
}

/** Uses the key index in the same order of steps as the engine. */
export class IndexClient {
  constructor(
    private readonly servers: FakeIndex,
    private readonly index: KeyIndex,
  ) {}

  /** Resolves to whether the put was acknowledged. The client stalls for `stallMs` before it writes the value. */
  async put(key: string, stallMs = 0): Promise<boolean> {
    const request = { key, timeoutMs: 2_000, operation: { mutation: { kind: 'put' } } } as MutateRequest;
    const write = async (): Promise<Reply> => {
      await this.index.add(key, 'QUORUM', request.timeoutMs);
      await this.servers.sleep(stallMs);
      this.servers.values.set(key, true);
      return { kind: 'mutated' } as Reply;
    };
    const reply = await this.index.confirmed(request, 'QUORUM', write).catch(unlessRetryable);
    return reply?.kind === 'mutated';
  }

  /** Lists a range page by page, and repeats a page that fails. */
  async list(range = EVERYTHING, limit = 50): Promise<string[]> {
    const keys: string[] = [];
    for (let rest = range; ;) {
      const page = await this.index.page({ kind: 'list', ...rest, limit, timeoutMs: 2_000 }).catch(unlessRetryable);
      if (page === undefined) continue;
      keys.push(...page.keys);
      if (page.through === null) return keys;
      rest = rangeAfterKey(rest, page.through);
    }
  }
}

export function unlessRetryable(error: unknown): undefined {
  if (!(error instanceof Crash) && !(error instanceof FulcrumError && error.retryable)) throw error;
}
