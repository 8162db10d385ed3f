/** Reads one idempotency record, and changes it by compare-and-set on the version that it saw last. */
import {
  idempotencyRecordKey,
  idempotencyRecordPut,
  decodeIdempotencyRecord,
  type IdempotencyRecord,
} from '../../core/idempotency/idempotency-record.js';
import type { Expectation } from '../../core/register/operation.js';
import { isConflict } from '../../core/requests/idempotency-outcome.js';
import type { Reply } from '../../core/requests/request.js';
import type { Kv } from '../../ports/kv.js';
import { executeInternalWrite } from '../requests/internal-write.js';
import type { IdempotencyContext } from './context.js';

export class IdempotencyRegister {
  readonly #key: string;
  #expectedVersion: Expectation = 'absent';
  #lastSeenRecord: IdempotencyRecord | undefined;

  constructor(
    private readonly context: IdempotencyContext,
    private readonly execute: Kv['execute'],
    idempotencyKey: string,
    /** When requests time out, in milliseconds on the monotonic clock. */
    public deadlineMs: number,
  ) {
    this.#key = idempotencyRecordKey(idempotencyKey);
  }

  /** `use` receives null if there is no record, and undefined if the record is malformed. */
  read(use: (record: IdempotencyRecord | null | undefined) => void, fail: (reply: Reply) => void): void {
    const timeoutMs = Math.max(0, this.deadlineMs - this.context.clock.monotonicMs());
    this.execute({ kind: 'get', key: this.#key, level: 'QUORUM', allowStale: false, timeoutMs }, (reply) => {
      if (reply.kind !== 'value' || reply.receipt.degraded) return fail(reply);
      const record = reply.value === null ? null : decodeIdempotencyRecord(reply.value);
      this.#expectedVersion = record === null ? 'absent' : reply.version;
      this.#lastSeenRecord = record ?? undefined;
      use(record);
    });
  }

  write(record: IdempotencyRecord, done: (reply: Reply) => void): void {
    const mutation = idempotencyRecordPut(record, this.#expectedVersion);
    const timeoutMs = Math.max(0, this.deadlineMs - this.context.clock.monotonicMs());
    executeInternalWrite(this.context, this.execute, { key: this.#key, mutation, timeoutMs }, (reply) => {
      if (reply.kind === 'mutated') {
        this.#expectedVersion = reply.version;
        this.#lastSeenRecord = record;
      }
      done(reply);
    });
  }

  /**
   * Changes a record that has no outcome yet, rereading it after each conflict. `done` receives the stored record, or
   * undefined after a failure.
   */
  update(
    change: (record: IdempotencyRecord) => IdempotencyRecord,
    done: (stored: IdempotencyRecord | undefined) => void,
  ): void {
    const before = this.#lastSeenRecord;
    if (before?.outcome !== null) return done(before);
    this.write(change(before), (reply) => {
      if (reply.kind === 'mutated') done(this.#lastSeenRecord);
      else if (!isConflict(reply)) done(undefined);
      else
        this.read(
          () => this.update(change, done),
          () => done(undefined),
        );
    });
  }
}
