/** Tracks one Cassandra request's deadline, statement count and coordinator node. */
import type { Micros } from '../../core/register/ballot.js';
import { FulcrumError } from '../../core/errors.js';
import type { Level } from '../../core/level.js';
import type { OperationKind } from '../../core/receipt.js';
import * as refusals from '../../core/requests/refusals.js';
import type { Clock } from '../../ports/clock.js';
import type { CqlSession, CqlResult, CqlLevel, Statement } from './cql.js';
import { decodeRow, rowSeenFromDatacenter, type StoredRow } from './rows.js';
import { READ_VALUE } from './schema.js';
import type { ServerClock } from './server-clock.js';

interface RequestContextDeps {
  readonly cql: CqlSession;
  readonly clock: Clock;
  readonly time: ServerClock;
}

export class RequestContext {
  readonly #deadlineMs: number;
  readonly #startedAtMs: number;
  /** Number of statements executed. */
  rounds = 0;
  coordinator = '';
  /** Set if the consistency level could not be met and the read fell back to one replica. */
  isDegraded = false;

  constructor(
    private readonly deps: RequestContextDeps,
    readonly level: Level,
    timeoutMs: number,
  ) {
    this.#startedAtMs = deps.clock.monotonicMs();
    this.#deadlineMs = this.#startedAtMs + timeoutMs;
  }

  get leftMs(): number {
    return this.#deadlineMs - this.deps.clock.monotonicMs();
  }

  get serverMicros(): Micros {
    return Math.round((this.deps.clock.monotonicMs() - this.#startedAtMs) * 1_000);
  }

  async run(statement: Statement, values: readonly unknown[], level: CqlLevel = this.level): Promise<CqlResult> {
    const answer = await this.deps.cql.run(statement, values, level, Math.max(1, this.leftMs));
    this.rounds += 1;
    this.coordinator = answer.coordinator;
    return answer;
  }

  async read(key: string, level: CqlLevel): Promise<StoredRow> {
    const { cql, clock, time } = this.deps;
    const sentMs = clock.monotonicMs();
    const { rows } = await this.run(READ_VALUE, [key], level);
    time.observe(rows[0]?.['now'], sentMs);
    return rowSeenFromDatacenter(cql.local?.datacenter, decodeRow(rows[0]));
  }

  /** Sleeps for `ms`. Throws TIMEOUT instead if the sleep would end after the request's deadline. */
  async pause(ms: number, why: string): Promise<void> {
    if (ms >= this.leftMs) throw new FulcrumError(refusals.timeout(why).error);
    await new Promise<void>((resolve) => this.deps.clock.setTimer(ms, resolve));
  }

  /** Returns the receipt fields that describe how the request was executed. */
  receiptFields(operation: OperationKind) {
    const { level, coordinator, rounds, isDegraded: degraded } = this;
    return { operation, level, coordinator, rounds, degraded };
  }
}
