/**
 * A write through a lightweight transaction (LWT). It reads the row, computes the next state with the same rules as
 * Fulcrum nodes, and compare-and-sets it, retrying on conflict. The state records the operation ID, so the write
 * applies at most once.
 */
import { exponentialBackoffMs } from '../../core/util/backoff.js';
import { isReservedKey } from '../../core/idempotency/idempotency-record.js';
import { CLOCK_BOUND_MS, OP_WINDOW_SIZE, OPERATION_LIFETIME_MS } from '../../core/defaults.js';
import { FulcrumError, quoteThrown } from '../../core/errors.js';
import { requiredReplicas } from '../../core/level.js';
import type { Guarantee } from '../../core/receipt.js';
import * as refusals from '../../core/requests/refusals.js';
import type { Ballot, Micros } from '../../core/register/ballot.js';
import { applyOperations, type DecidedOutcome } from '../../core/register/mutation.js';
import { isOutcomeLookup, receiptOperation } from '../../core/register/operation.js';
import { State } from '../../core/register/state.js';
import { isIncrement, withCounter, type MutateRequest, type Reply } from '../../core/requests/request.js';
import type { Policy } from '../../core/policy.js';
import type { Clock } from '../../ports/clock.js';
import type { Random } from '../../ports/random.js';
import type { CqlSession } from './cql.js';
import type { KeyIndex } from './key-index.js';
import type { ReceiptBuilder } from './receipts.js';
import { ballotFromTimestamp, revisionOf, decodeRow, secondsToKeep, encodeStateCell, type StoredRow } from './rows.js';
import { COMPARE_AND_SET, READ_REVISION } from './schema.js';
import type { ServerClock } from './server-clock.js';
import type { RequestContext } from './request-context.js';
import { noTransactionsReply } from './failures.js';

export interface LwtWriteDeps {
  readonly cql: CqlSession;
  readonly clock: Clock;
  readonly random: Random;
  readonly time: ServerClock;
  readonly receipts: ReceiptBuilder;
  readonly order: Pick<KeyIndex, 'add'>;
  readonly policy: Policy;
}

/** Bounds of the exponential retry backoff, which uses full jitter. */
const PAUSE_MIN_MS = 5;
const PAUSE_MAX_MS = 200;

export class LwtWrite {
  /**
   * Set if a write attempt ended without a definite result, so the write may have been applied or may be applied later.
   */
  #isOutcomeUnknown = false;

  constructor(
    private readonly deps: LwtWriteDeps,
    private readonly request: MutateRequest,
    private readonly work: RequestContext,
  ) {}

  async run(): Promise<Reply> {
    try {
      // A QUORUM read is enough for the first attempt, because the transaction checks that the row is unchanged.
      const begun = await this.#attemptWrite('QUORUM');
      if (begun !== undefined) return begun;
      for (let retry = 0; ; retry += 1) {
        const reply = await this.#attemptWrite('SERIAL').catch((error: unknown) => this.#rethrowUnlessContended(error));
        if (reply !== undefined) return reply;
        const pauseMs = exponentialBackoffMs(retry, PAUSE_MIN_MS, PAUSE_MAX_MS);
        await this.work.pause(
          this.deps.random.unit() * pauseMs,
          'every attempt conflicted with another write to the key',
        );
      }
    } catch (error) {
      if (!this.#isOutcomeUnknown || (error instanceof FulcrumError && !error.definite)) throw error;
      return refusals.outcomeUnknown(`Cassandra did not confirm the write (${quoteThrown(error)})`);
    }
  }

  /** Rethrows the error unless it is a timeout with time left to retry. Paxos contention causes such timeouts. */
  #rethrowUnlessContended(error: unknown): undefined {
    const isBusy = error instanceof FulcrumError && error.code === 'TIMEOUT' && this.work.leftMs > PAUSE_MAX_MS;
    if (!isBusy) throw error;
  }

  /** Reads the row and attempts one compare-and-set. Returns undefined if the caller should retry. */
  async #attemptWrite(level: 'QUORUM' | 'SERIAL'): Promise<Reply | undefined> {
    const { operation, key } = this.request;
    const row = await this.work.read(key, level);
    const now = this.deps.time.now();
    const { state, outcomes } = applyOperations(stateBeforeWrite(row, now), [operation], {
      ballot: { ...operation.id, time: Math.max(operation.id.time, row.accepted.time + 1), sub: 1 },
      owner: null,
      now,
      windowSize: OP_WINDOW_SIZE,
      lifetime: OPERATION_LIFETIME_MS * 1_000,
    });
    const [outcome] = outcomes as [(typeof outcomes)[number]];
    // Only a SERIAL read may reject the operation, because a QUORUM read can miss a write that Paxos has decided.
    if (level === 'QUORUM' && outcome.kind !== 'applied') return undefined;
    if (outcome.kind === 'op-mismatch') return refusals.opMismatch();
    if (outcome.kind === 'too-old') return this.#tooOldReply(outcome.floor);
    if (outcome.kind === 'blocked' || outcome.kind === 'conflict') return noTransactionsReply();
    const changes = outcome.kind === 'applied' || this.#mustRecordFailure(row, now);
    if (outcome.replayed || !changes) return this.#completeWrite(outcome, row.accepted);
    await this.#waitForServerTime(Math.max(row.accepted.time, operation.id.time));
    const accepted = await this.#compareAndSet(row, state);
    return accepted && this.#completeWrite(outcome, accepted);
  }

  #tooOldReply(floor: Micros): Reply {
    if (!this.#isOutcomeUnknown) return refusals.tooOld(floor);
    return refusals.outcomeUnknown("the operation is older than the key's deduplication window");
  }

  /**
   * Returns whether a failed condition must be recorded in the row to stop a duplicate of the write from succeeding
   * later. Usually the row's changed revision already stops duplicates. The exceptions are a write with an idempotency
   * key (another client may send it), an outcome lookup (which must block the write) and an expired value (expiry does
   * not change the revision).
   */
  #mustRecordFailure({ state }: StoredRow, now: Micros): boolean {
    const { idempotencyKey, operation } = this.request;
    // An increment names no version, so a duplicate could succeed once the value is within the bounds again.
    if (isIncrement(this.request)) return true;
    return idempotencyKey !== null || isOutcomeLookup(operation.mutation) || state?.isExpired(now) === true;
  }

  /**
   * Waits until the server clock passes `time`. Cassandra timestamps a transaction with the server clock and keeps the
   * highest timestamp, so the write must be later than both the row it replaces and its operation ID.
   */
  async #waitForServerTime(time: Micros): Promise<void> {
    const aheadMs = (time - this.deps.time.now()) / 1_000 + 1;
    if (aheadMs <= 0) return;
    if (aheadMs <= CLOCK_BOUND_MS) return this.work.pause(aheadMs, "the key's timestamp is ahead of Cassandra's clock");
    const skew = { replica: 'Cassandra', ahead: aheadMs * 1_000 };
    throw new FulcrumError(refusals.clockSkew('the last writer of this key', skew).error);
  }

  /**
   * Compare-and-sets the row. Returns the write's timestamp as a ballot, or undefined if the comparison failed or
   * Cassandra did not respond.
   */
  async #compareAndSet(row: StoredRow, state: State): Promise<Ballot | undefined> {
    const { work, deps, request } = this;
    const { key, operation } = request;
    // Skip indexing the key if a transaction stored its current value without a TTL: such a key is already in the scan
    // index, and cleanup does not remove it.
    const isListed = row.state?.hasValue === true && row.state.expiresAt === 0 && !row.state.lww;
    if (state.hasValue && !isListed && !isReservedKey(key)) await deps.order.add(key, 'QUORUM', work.leftMs);
    const revision = revisionOf(operation, deps.cql.local?.datacenter);
    const values = [secondsToKeep(state, deps.time.now()), encodeStateCell(state), revision, key, row.revision];
    try {
      const { rows } = await work.run(COMPARE_AND_SET, values, 'QUORUM');
      return rows[0]?.['[applied]'] === true ? await this.#readBackBallot(row, revision) : undefined;
    } catch (error) {
      if (!(error instanceof FulcrumError) || error.definite) throw error;
      // The next SERIAL read determines the outcome: the row lists the operation if it was applied.
      this.#isOutcomeUnknown = true;
      return undefined;
    }
  }

  /**
   * Reads back the timestamp that Cassandra gave the transaction. Returns undefined, causing a retry, if the old row
   * won because its timestamp is in the future.
   */
  async #readBackBallot(before: StoredRow, revision: string): Promise<Ballot | undefined> {
    const look = await this.work.run(READ_REVISION, [this.request.key], 'QUORUM').catch(() => undefined);
    const found = decodeRow(look?.rows[0]);
    if (found.revision === revision) return found.accepted;
    if (look !== undefined && found.revision === before.revision) return undefined;
    // The row was overwritten or the read failed. The write is at least newer than the row it replaced.
    return ballotFromTimestamp(before.accepted.time + 1);
  }

  async #completeWrite(
    { kind, version, existed, afterLww, replayed, counter }: DecidedOutcome,
    accepted: Ballot,
  ): Promise<Reply> {
    const { work, request, deps } = this;
    const shortfall = work.level === 'ALL' ? await this.#replicateToAll() : undefined;
    if (shortfall !== undefined)
      return kind === 'applied'
        ? withCounter(refusals.levelNotMet(shortfall, version), counter)
        : refusals.unavailable(shortfall);
    const guarantee: Guarantee = afterLww ? 'quorum' : 'linearizable';
    const facts = {
      ...work.receiptFields(receiptOperation(request.operation.mutation)),
      guarantee,
      isTransaction: true,
      replayed,
      afterLatencyWrite: afterLww,
    };
    const { serverMicros } = work;
    const answer = withCounter({ version, existed, accepted, receipt: deps.receipts.of(facts), serverMicros }, counter);
    return kind === 'applied' ? { kind: 'mutated', ...answer } : refusals.conditionFailed(answer);
  }

  /**
   * Copies a committed write to every replica by reading at ALL, which triggers Cassandra's read repair. If that fails,
   * returns how many replicas were required and how many responded.
   */
  async #replicateToAll(): Promise<refusals.ReplicaShortfall | undefined> {
    const { work, deps, request } = this;
    const { replicas, local } = deps.cql;
    try {
      await work.read(request.key, 'ALL');
      return undefined;
    } catch (error) {
      const { received = requiredReplicas('QUORUM', local?.replicas ?? replicas) } = error as Partial<FulcrumError>;
      return { level: 'ALL', required: replicas, received, missing: [] };
    }
  }
}

/**
 * Returns the key's state to apply a write to. A missing row has no operation history for detecting duplicates, so its
 * state rejects old operation IDs.
 */
function stateBeforeWrite({ state }: StoredRow, now: Micros): State {
  if (state === null) return State.absent(now - 2 * OPERATION_LIFETIME_MS * 1_000);
  return state.blind ? state.with({ blind: false }) : state;
}
