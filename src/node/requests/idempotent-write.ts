/**
 * Executes a write at most once per idempotency key (docs/protocol.md rule 20). It stores a record that maps the
 * idempotency key to an operation ID, runs the write under that ID, and saves the outcome in the record.
 */
import { NO_BALLOT, type Ballot } from '../../core/register/ballot.js';
import {
  idempotencyRecordKey,
  idempotencyRecordPut,
  parseIdempotencyRecord,
  type IdempotencyRecord,
  type RecordedOutcome,
} from '../../core/idempotency-record.js';
import { outcomeToRecord, refusalAsUnknown } from '../../core/idempotency-outcome.js';
import { majority } from '../../core/level.js';
import { isLookUp, makeOperation, type Expectation } from '../../core/register/operation.js';
import type { ErrorReply, MutateRequest, Reply } from '../../core/request.js';
import type { Kv } from '../../ports/kv.js';
import { NO_VERSION, type Version } from '../../core/register/version.js';
import type { PendingRequest } from './pending-request.js';
import * as refusals from '../../core/refusals.js';
import { serverMicros, type CoordinatorContext } from './coordinator-context.js';

export class IdempotentWrite {
  readonly #context: CoordinatorContext;
  /** Executes an internal request, forwarding it if necessary. */
  readonly #run: Kv['execute'];
  readonly #pending: PendingRequest<MutateRequest>;
  readonly #name: string;
  readonly #claimKey: string;
  /** Whether this call created the idempotency record and has seen no other attempt with the same idempotency key. */
  #creator = false;
  #claimVersion: Version | undefined;

  constructor(
    context: CoordinatorContext,
    execute: Kv['execute'],
    pending: PendingRequest<MutateRequest>,
    name: string,
  ) {
    this.#context = context;
    this.#run = execute;
    this.#pending = pending;
    this.#name = name;
    this.#claimKey = idempotencyRecordKey(name);
  }

  start(): void {
    if (this.#isLookup) this.#readClaim();
    else this.#claim();
  }

  /** Whether the request only looks up the outcome of an earlier write. */
  get #isLookup(): boolean {
    return isLookUp(this.#pending.request.operation.mutation);
  }

  #claim(): void {
    const { operation } = this.#pending.request;
    const { fingerprint } = operation;
    const claim: IdempotencyRecord = {
      key: this.#pending.key,
      fingerprint,
      operation: operation.id,
      shared: false,
      outcome: null,
    };
    this.#write(claim, 'absent', (reply) => {
      if (reply.kind === 'mutated') {
        this.#creator = true;
        this.#execute(claim);
      } else this.#afterRefusal(reply);
    });
  }

  /** Handles a failed write of the idempotency record: reads it after a conflict, and otherwise fails the request. */
  #afterRefusal(reply: Reply): void {
    if (reply.kind === 'error' && reply.error.code === 'CONDITION_FAILED') this.#readClaim();
    else this.#pending.answer(this.#notExecuted(reply));
  }

  #readClaim(): void {
    const timeoutMs = this.#timeLeft();
    this.#run({ kind: 'get', key: this.#claimKey, level: 'QUORUM', allowStale: false, timeoutMs }, (reply) => {
      if (reply.kind !== 'value' || reply.receipt.degraded) this.#pending.answer(this.#notExecuted(reply));
      else if (reply.value === null && this.#isLookup) this.#claimAsNotApplied();
      else if (reply.value === null) this.#claim();
      else this.#join(parseIdempotencyRecord(new TextDecoder().decode(reply.value)), reply.version);
    });
  }

  /** Records an unused idempotency key as not applied, so that a delayed write with that key can never run. */
  #claimAsNotApplied(): void {
    const { key, request } = this.#pending;
    const { id, fingerprint } = request.operation;
    const outcome = {
      applied: false,
      existed: null,
      version: NO_VERSION,
      guarantee: 'quorum',
      accepted: NO_BALLOT,
    } as const;
    this.#write({ key, fingerprint, operation: id, shared: true, outcome }, 'absent', (reply) => {
      if (reply.kind === 'mutated') this.#pending.answer(this.#recorded(outcome));
      else this.#afterRefusal(reply);
    });
  }

  /**
   * Handles an existing idempotency record. Replies with its saved outcome if it has one; otherwise marks it as shared
   * by several attempts and runs the write.
   */
  #join(claim: IdempotencyRecord | undefined, version: Version): void {
    this.#creator = false;
    const { request, key } = this.#pending;
    const isSame = this.#isLookup || claim?.fingerprint === request.operation.fingerprint;
    if (claim?.key !== key || !isSame) this.#pending.answer(refusals.opMismatch());
    else if (claim.outcome !== null) this.#pending.answer(this.#recorded(claim.outcome));
    else if (claim.shared) {
      this.#claimVersion = version;
      this.#execute(claim);
    } else {
      const shared = { ...claim, shared: true };
      this.#write(shared, version, (reply) => {
        if (reply.kind === 'mutated') this.#execute(shared);
        else this.#afterRefusal(reply);
      });
    }
  }

  #execute(claim: IdempotencyRecord): void {
    const { request } = this.#pending;
    const operation = makeOperation(claim.operation, 'consensus', request.operation.mutation);
    this.#run({ ...request, operation, timeoutMs: this.#timeLeft() }, (reply) => {
      if (reply.kind === 'error' && reply.error.code === 'TOO_OLD') this.#onTooOld(claim, reply.error.floor ?? 0);
      else this.#record(claim, reply);
    });
  }

  #onTooOld(claim: IdempotencyRecord, floor: number): void {
    if (!this.#creator || this.#claimVersion === undefined) {
      this.#pending.answer(
        refusals.outcomeUnknown("the operation with this opId is older than the key's deduplication window"),
      );
      return;
    }
    const { mint, clock } = this.#context;
    const operation: Ballot = mint.mint(this.#pending.key, clock.physicalMicros(), floor);
    const again = { ...claim, operation };
    // Store the new operation ID with a compare-and-set, which fails if a concurrent attempt has started using the old
    // ID.
    this.#write(again, this.#claimVersion, (reply) => {
      if (reply.kind === 'mutated') this.#execute(again);
      else this.#afterRefusal(reply);
    });
  }

  /** Stores the outcome in the idempotency record, then replies. The reply is the same if storing fails. */
  #record(claim: IdempotencyRecord, reply: Reply): void {
    const outcome = outcomeToRecord(reply);
    if (outcome === undefined || this.#claimVersion === undefined)
      this.#pending.answer(this.#creator ? reply : refusalAsUnknown(reply));
    else {
      this.#write({ ...claim, outcome }, this.#claimVersion, () => {
        this.#pending.answer(reply);
      });
    }
  }

  #write(claim: IdempotencyRecord, expect: Expectation, done: (reply: Reply) => void): void {
    const { mint, clock } = this.#context;
    const id = mint.mint(this.#claimKey, clock.physicalMicros());
    const operation = makeOperation(id, 'consensus', idempotencyRecordPut(claim, expect));
    const timeoutMs = this.#timeLeft();
    this.#run({ kind: 'mutate', key: this.#claimKey, level: 'QUORUM', operation, name: null, timeoutMs }, (reply) => {
      if (reply.kind === 'mutated') this.#claimVersion = reply.version;
      done(reply);
    });
  }

  #recorded({ applied, existed, version, accepted, guarantee }: RecordedOutcome): Reply {
    const { homes, startedMs } = this.#pending;
    const receipt = this.#pending.receipt(this.#context.shapes, {
      guarantee,
      answered: 0,
      durableCopies: majority(homes.length),
      rounds: 1,
      replayed: true,
      decided: true,
    });
    const micros = serverMicros(this.#context.clock, startedMs);
    if (!applied)
      return refusals.conditionFailed({ version, existed: existed === true, receipt, accepted, serverMicros: micros });
    return { kind: 'mutated', version, accepted, existed, receipt, serverMicros: micros };
  }

  /** Builds the error for an attempt that failed on the idempotency record, before it ran the write. */
  #notExecuted(reply: Reply): ErrorReply {
    const cause = reply.kind === 'error' ? reply.error : undefined;
    return refusals.opIdNotRegistered(this.#name, cause);
  }

  #timeLeft(): number {
    return Math.max(0, this.#pending.deadlineMs - this.#context.clock.monotonicMs());
  }
}
