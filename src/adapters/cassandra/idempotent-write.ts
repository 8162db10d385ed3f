/**
 * Applies a write at most once per caller-supplied idempotency key (docs/protocol.md rule 20). An idempotency record,
 * stored like any other value, maps the idempotency key to one operation and its outcome.
 */
import { NO_BALLOT } from '../../core/register/ballot.js';
import {
  idempotencyRecordKey,
  idempotencyRecordPut,
  parseIdempotencyRecord,
  type IdempotencyRecord,
  type RecordedOutcome,
} from '../../core/idempotency/idempotency-record.js';
import { outcomeToRecord, refusalAsUnknown } from '../../core/requests/idempotency-outcome.js';
import type { BallotGenerator } from '../../core/register/hlc.js';
import { isOutcomeLookup, makeOperation, receiptOperation, type Expectation } from '../../core/register/operation.js';
import { NO_VERSION, type Version } from '../../core/register/version.js';
import * as refusals from '../../core/requests/refusals.js';
import { withCounter, type ErrorReply, type MutateRequest, type Reply } from '../../core/requests/request.js';
import type { Clock } from '../../ports/clock.js';
import type { ReceiptBuilder } from './receipts.js';
import type { KeyRows } from './key-rows.js';
import type { ServerClock } from './server-clock.js';

interface IdempotentWriteDeps {
  readonly rows: KeyRows;
  readonly receipts: ReceiptBuilder;
  readonly clock: Clock;
  readonly time: ServerClock;
  readonly mint: BallotGenerator;
}

/** An idempotency record with its stored version. */
interface StoredIdempotencyRecord {
  readonly record: IdempotencyRecord;
  readonly version: Version;
}

const NOT_APPLIED: RecordedOutcome = {
  applied: false,
  existed: null,
  version: NO_VERSION,
  guarantee: 'quorum',
  accepted: NO_BALLOT,
};

export class IdempotentWrite {
  readonly #recordKey: string;
  readonly #deadlineMs: number;

  constructor(
    private readonly deps: IdempotentWriteDeps,
    private readonly request: MutateRequest,
    private readonly idempotencyKey: string,
  ) {
    this.#recordKey = idempotencyRecordKey(idempotencyKey);
    this.#deadlineMs = deps.clock.monotonicMs() + request.timeoutMs;
  }

  async run(): Promise<Reply> {
    const { key, operation } = this.request;
    const isLookupOnly = isOutcomeLookup(operation.mutation);
    const { id, fingerprint } = operation;
    // A lookup of an unused idempotency key records "not applied", which blocks any later write with that key.
    const outcome = isLookupOnly ? NOT_APPLIED : null;
    const own: IdempotencyRecord = { key, fingerprint, operation: id, shared: isLookupOnly, outcome };
    const written = await this.#putIdempotencyRecord(own, 'absent');
    if (written.kind === 'mutated') {
      return isLookupOnly
        ? this.#buildRecordedReply(NOT_APPLIED)
        : this.#execute({ record: own, version: written.version }, true);
    }
    if (written.kind !== 'error' || written.error.code !== 'CONDITION_FAILED') return this.#notRegisteredReply(written);
    const held = await this.#readIdempotencyRecord();
    if ('kind' in held) return this.#notRegisteredReply(held);
    const isSame = isLookupOnly || held.record.fingerprint === fingerprint;
    if (held.record.key !== key) return refusals.opOfOtherKey();
    if (!isSame) return refusals.opMismatch();
    if (held.record.outcome !== null) return this.#buildRecordedReply(held.record.outcome);
    return this.#joinPendingWrite(held);
  }

  /**
   * Marks another caller's unfinished write as shared, then executes it under the same operation ID so that it applies
   * once.
   */
  async #joinPendingWrite({ record, version }: StoredIdempotencyRecord): Promise<Reply> {
    if (record.shared) return this.#execute({ record, version }, false);
    const shared = { ...record, shared: true };
    const written = await this.#putIdempotencyRecord(shared, version);
    if (written.kind === 'mutated') return this.#execute({ record: shared, version: written.version }, false);
    // The idempotency record could not be updated, usually because another caller changed it. The client's retry
    // rereads it.
    return this.#notRegisteredReply(written);
  }

  async #execute({ record, version }: StoredIdempotencyRecord, isFirst: boolean): Promise<Reply> {
    const operation = makeOperation(record.operation, 'consensus', this.request.operation.mutation);
    const reply = await this.deps.rows.mutate({ ...this.request, operation, timeoutMs: this.#remainingMs });
    if (reply.kind === 'error' && reply.error.code === 'TOO_OLD') {
      if (isFirst) return this.#retryWithNewId({ record, version }, reply.error.floor ?? 0);
      return refusals.outcomeUnknown(
        "the operation with this idempotency key is older than the key's deduplication window",
      );
    }
    const outcome = outcomeToRecord(reply);
    if (outcome === undefined) return isFirst ? reply : refusalAsUnknown(reply);
    // Ignore a failure to store the outcome: the written key lists its recent operations, so a prompt retry still finds
    // the result.
    await this.#putIdempotencyRecord({ ...record, outcome }, version);
    return reply;
  }

  /**
   * Retries a write under a new operation ID after the old ID was rejected as too old. Fails if another caller is
   * already using the old ID.
   */
  async #retryWithNewId({ record, version }: StoredIdempotencyRecord, floor: number): Promise<Reply> {
    const { mint, time } = this.deps;
    const again = { ...record, operation: mint.mint(this.request.key, time.now(), floor) };
    const written = await this.#putIdempotencyRecord(again, version);
    if (written.kind !== 'mutated') return this.#notRegisteredReply(written);
    return this.#execute({ record: again, version: written.version }, true);
  }

  async #readIdempotencyRecord(): Promise<StoredIdempotencyRecord | Reply> {
    const { rows } = this.deps;
    const read = {
      kind: 'get',
      key: this.#recordKey,
      level: 'QUORUM',
      allowStale: false,
      timeoutMs: this.#remainingMs,
    } as const;
    const reply = await rows.get(read);
    const record =
      reply.kind === 'value' && reply.value !== null
        ? parseIdempotencyRecord(new TextDecoder().decode(reply.value))
        : undefined;
    return reply.kind === 'value' && record !== undefined ? { record, version: reply.version } : reply;
  }

  #putIdempotencyRecord(record: IdempotencyRecord, expect: Expectation): Promise<Reply> {
    const { mint, time, rows } = this.deps;
    const operation = makeOperation(
      mint.mint(this.#recordKey, time.now()),
      'consensus',
      idempotencyRecordPut(record, expect),
    );
    const timeoutMs = this.#remainingMs;
    return rows.mutate({
      kind: 'mutate',
      key: this.#recordKey,
      level: 'QUORUM',
      operation,
      idempotencyKey: null,
      timeoutMs,
    });
  }

  #buildRecordedReply({ applied, existed, version, accepted, guarantee, counter }: RecordedOutcome): Reply {
    const { level, operation, timeoutMs } = this.request;
    const receipt = this.deps.receipts.of({
      operation: receiptOperation(operation.mutation),
      level: level ?? 'QUORUM',
      guarantee,
      isTransaction: true,
      coordinator: '',
      rounds: 1,
      replayed: true,
    });
    const serverMicros = Math.round((timeoutMs - this.#remainingMs) * 1_000);
    const found = withCounter({ version, accepted, receipt, serverMicros }, counter);
    return applied
      ? { kind: 'mutated', existed, ...found }
      : refusals.conditionFailed({ existed: existed === true, ...found });
  }

  /** Reports a failure to acquire the idempotency record. This attempt did not execute the operation. */
  #notRegisteredReply(reply: Reply): ErrorReply {
    return refusals.idempotencyKeyNotRegistered(this.idempotencyKey, reply.kind === 'error' ? reply.error : undefined);
  }

  get #remainingMs(): number {
    return Math.max(1, this.#deadlineMs - this.deps.clock.monotonicMs());
  }
}
