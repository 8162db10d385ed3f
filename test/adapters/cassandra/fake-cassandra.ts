/** An in-memory Cassandra fake with last-writer-wins rows, compare-and-set, its own clock and injectable faults. */
import { fromDriverError } from '../../../src/adapters/cassandra/failures.js';
import type { CqlSession, CqlResult, CqlLevel, Statement } from '../../../src/adapters/cassandra/cql.js';
import { Keyspace } from '../../../src/adapters/cassandra/engine.js';
import {
  COMPARE_AND_SET,
  ADD_SCHEMA_1_ENTRY,
  READ_VALUE,
  READ_REVISION,
  WRITE_VALUE,
} from '../../../src/adapters/cassandra/schema.js';
import type { Ballot } from '../../../src/core/register/ballot.js';
import { makeOperation, type Mutation } from '../../../src/core/register/operation.js';
import { defaultLevel, replicationFormOf, type Policy } from '../../../src/core/policy.js';
import type { Level } from '../../../src/core/level.js';
import type { GetRequest, MutateRequest, Reply } from '../../../src/core/requests/request.js';
import type { Clock, Timer } from '../../../src/ports/clock.js';

/** A clock that fires timers immediately and advances by their delay. */
class InstantClock implements Clock {
  ms = 1_000_000;

  physicalMicros(): number {
    return 1_700_000_000_000_000 + Math.round(this.ms * 1_000);
  }

  monotonicMs(): number {
    return this.ms;
  }

  setTimer(delayMs: number, run: () => void): Timer {
    let isCancelled = false;
    setImmediate(() => {
      this.ms += delayMs;
      if (!isCancelled) run();
    });
    return { cancel: () => (isCancelled = true) };
  }

  defer(run: () => void): void {
    setImmediate(run);
  }
}

interface StoredCells {
  readonly state: Uint8Array;
  readonly revision: string;
  readonly written: number;
}

/** The error to throw, and whether the statement executes despite it. */
interface Fault {
  readonly error: object;
  readonly isDone?: boolean;
}

export class FakeCassandra implements CqlSession {
  readonly replicas = 3;
  readonly datacenter = 'here';
  local: CqlSession['local'];
  readonly clock = new InstantClock();
  readonly rows = new Map<string, StoredCells>();
  readonly listed = new Set<string>();
  readonly statements: string[] = [];
  /** By how much the servers' clock is ahead of this machine's, in milliseconds. */
  aheadMs = 0;
  /** Called for each statement to choose a fault. */
  fault: (statement: Statement, level: CqlLevel) => Fault | undefined = () => undefined;

  async run(statement: Statement, values: readonly unknown[], level: CqlLevel): Promise<CqlResult> {
    await Promise.resolve();
    this.clock.ms += 1;
    this.statements.push(`${statement.text.split(' ', 1)[0]} ${level}`);
    const fault = this.fault(statement, level);
    const rows = fault === undefined || fault.isDone === true ? this.#do(statement, values) : [];
    if (fault !== undefined) throw fromDriverError(fault.error, { ...statement, level });
    return { rows, coordinator: '10.0.0.1:9042' };
  }

  agreesOnSchema(): Promise<boolean> {
    return Promise.resolve(true);
  }

  close(): Promise<void> {
    return Promise.resolve();
  }

  #do(statement: Statement, values: readonly unknown[]): CqlResult['rows'] {
    const nowMs = this.clock.physicalMicros() / 1_000 + this.aheadMs;
    if (statement === READ_VALUE || statement === READ_REVISION) {
      const row = this.rows.get(values[0] as string);
      return row === undefined ? [] : [{ ...row, written: BigInt(row.written), now: BigInt(Math.floor(nowMs)) }];
    }
    if (statement === WRITE_VALUE) {
      const [, time, state, revision, key] = values as [number, bigint, Uint8Array, string, string];
      this.#write(key, { state, revision, written: Number(time) });
    } else if (statement === ADD_SCHEMA_1_ENTRY) this.listed.add(values[1] as string);
    else if (statement === COMPARE_AND_SET) {
      const [, state, revision, key, expected] = values as [number, Uint8Array, string, string, string | null];
      if ((this.rows.get(key)?.revision ?? null) !== expected) return [{ '[applied]': false }];
      this.#write(key, { state, revision, written: Math.floor(nowMs) * 1_000 });
      return [{ '[applied]': true }];
    }
    return [];
  }

  #write(key: string, cells: StoredCells): void {
    if (cells.written >= (this.rows.get(key)?.written ?? 0)) this.rows.set(key, cells);
  }
}

/** Builds and sends requests like the SDK. */
export class Caller {
  readonly keyspace: Keyspace;
  #minted = 0;

  constructor(
    readonly servers: FakeCassandra,
    private readonly policy: Policy = 'PA/EL',
  ) {
    const { clock } = servers;
    const random = { unit: () => 0.5, hex64: () => '00000000000000aa' };
    this.keyspace = new Keyspace(servers, { keyspace: 'shop', policy, hosts: ['10.0.0.1:9042'] }, 4, { clock, random });
  }

  request(key: string, mutation: Mutation, level?: Level, idempotencyKey: string | null = null): MutateRequest {
    const id = this.#mint();
    const asked = level ?? (mutation.expect === null ? defaultLevel(this.policy) : 'QUORUM');
    const form =
      mutation.expect === null && idempotencyKey === null ? replicationFormOf(this.policy, asked) : 'consensus';
    return {
      kind: 'mutate',
      key,
      level: asked,
      operation: makeOperation(id, form, mutation),
      idempotencyKey,
      timeoutMs: 2_000,
    };
  }

  put(key: string, text: string, expect: Mutation['expect'] = null, level?: Level): Promise<Reply> {
    return this.keyspace.answer(this.request(key, putOf(text, expect), level));
  }

  async read(key: string, more: Partial<GetRequest> = {}): Promise<string | undefined> {
    const reply = await this.get(key, more);
    if (reply.kind !== 'value') throw new Error(JSON.stringify(reply));
    return reply.value === null ? undefined : new TextDecoder().decode(reply.value);
  }

  get(key: string, more: Partial<GetRequest> = {}): Promise<Reply> {
    return this.keyspace.answer({ kind: 'get', key, level: 'QUORUM', allowStale: false, timeoutMs: 2_000, ...more });
  }

  #mint(): Ballot {
    this.#minted = Math.max(this.#minted + 1, this.servers.clock.physicalMicros());
    return { time: this.#minted, node: 'client', incarnation: '00000000000000bb', sub: 0 };
  }
}

export function putOf(text: string, expect: Mutation['expect'] = null): Mutation {
  return { kind: 'put', value: new TextEncoder().encode(text), encoding: 'bytes', ttlMs: 0, expect };
}
