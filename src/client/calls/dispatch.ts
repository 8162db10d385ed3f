/** Validates the arguments of reads and writes, applies defaults, and starts the calls on the engine. */
import { RETRY_ATTEMPTS } from '../../core/defaults.js';
import type { Reply } from '../../core/requests/request.js';
import { RESERVATION_MS, type Reservation } from '../../core/requests/reservation.js';
import type { Ballot } from '../../core/register/ballot.js';
import { valueProblem } from '../../core/limits/key-value-limits.js';
import type { SeenState } from '../../core/session/seen-state.js';
import type { Level } from '../../core/level.js';
import type { Mutation } from '../../core/register/operation.js';
import { defaultLevel } from '../../core/policy.js';
import type { EncodedValue, ValueCodec } from '../../ports/value-codec.js';
import { checkKey, signalOf, checkLevel, checkTimeout, refuse, type Settings } from './settings.js';
import type { CallOptions, GetOptions, MutateOptions, PutOptions } from './options.js';
import type { Call, AttemptChannel, Waiter } from '../call.js';
import type { CallGate } from './call-gate.js';
import { GetCall } from './get-call.js';
import { MutateCall } from './mutate-call.js';
import { scopeOf } from './collection-scope.js';
import type { Engine } from './engine.js';
import type { FailureQueue } from './failure-queue.js';
import type { SlowTransfers } from './slow-transfers.js';
import { ReservationCall } from './reservation-call.js';
import { ResolveCall, type ResolveDeps, type WriteRef } from './resolve.js';
import type { GetResult, MutateResult } from '../results.js';
import { checkVersion, ttlOf, buildWrite, type WriteConditions, type Write } from './writes.js';
import type { Warn } from '../../core/options/warnings.js';
import { messageOf, type FulcrumError } from '../../core/errors.js';
import type { Transaction } from '../../core/register/transaction.js';

/** Extra read parameters that only sessions and updates set. */
interface ReadConstraints {
  readonly reservation?: Reservation | undefined;
  readonly after?: SeenState | undefined;
  /** The node that must serve the read, or null if any node may. */
  readonly target?: AttemptChannel | null;
}

const NO_READ_CONSTRAINTS: ReadConstraints = Object.freeze({});

/** Observes the start and the outcome of every write. */
interface WriteWatcher {
  /** Returns a waiter that observes the write's outcome and forwards it to `waiter`. */
  watch(
    key: string,
    mutation: Mutation,
    waiter: Waiter<MutateResult>,
    hasIdempotencyKey: boolean,
  ): Waiter<MutateResult>;
  /** Returns a function to call when the commit has ended, whatever its outcome. */
  watchCommit(keys: readonly string[]): () => void;
  invalidate(key: string): void;
}

export interface TransactionRequest {
  readonly slot: number;
  readonly transaction: Transaction;
  /** The idempotency key, or null. */
  readonly idempotencyKey: string | null;
  /** The operation to resolve. Otherwise the call creates its own. */
  readonly id?: Ballot;
  /** Whether all checked versions come from linearizable reads. */
  readonly hasFirstReads?: boolean;
}

/** Receives the outcome of a request, exactly once. */
export interface TransactionWaiter {
  resolve(reply: Reply): void;
  reject(error: FulcrumError): void;
}

/** Observes reads and writes as they are sent. Each method returns a waiter that forwards the outcome to `waiter`. */
export interface CallInterceptor {
  read(key: string, waiter: Waiter<GetResult>): Waiter<GetResult>;
  write(key: string, write: Write, waiter: Waiter<MutateResult>): Waiter<MutateResult>;
  transaction?(request: TransactionRequest, waiter: TransactionWaiter): TransactionWaiter;
}

export class Dispatch {
  tap: CallInterceptor | undefined;
  /** The near cache, which is notified of this client's writes. */
  cache: WriteWatcher | undefined;

  constructor(
    private readonly settings: Pick<Settings, 'level' | 'allowStale' | 'timeoutMs' | 'hasDefaultTimeout'>,
    private readonly engine: Engine,
    readonly codec: ValueCodec,
    readonly warn: Warn = () => undefined,
  ) {}

  get(
    key: string,
    options: GetOptions,
    deadlineMs: number,
    waiter: Waiter<GetResult>,
    { after, target = null, reservation }: ReadConstraints = NO_READ_CONSTRAINTS,
  ): void {
    checkKey(key);
    const { allowStale = this.settings.allowStale, knownVersion } = options;
    const known = knownVersion === undefined ? undefined : checkVersion('knownVersion', knownVersion);
    const read = { level: this.level(options), allowStale, known, after, target, reservation };
    this.#start(
      new GetCall(key, deadlineMs, read, this.codec, this.tap?.read(key, waiter) ?? waiter),
      waiter,
      signalOf(options),
    );
  }

  put(
    key: string,
    value: unknown,
    terms: WriteConditions,
    options: PutOptions,
    deadlineMs: number,
    waiter: Waiter<MutateResult>,
  ): void {
    const { bytes, encoding } = this.encode(value);
    const ttlMs = ttlOf(options, terms);
    const { expect, above } = terms;
    this.mutate(key, { kind: 'put', value: bytes, encoding, ttlMs, expect }, options, deadlineMs, waiter, { above });
  }

  mutate(
    key: string,
    mutation: Mutation,
    options: MutateOptions,
    deadlineMs: number,
    waiter: Waiter<MutateResult>,
    { above, reservation }: { readonly above?: Ballot | undefined; readonly reservation?: Reservation } = {},
  ): void {
    checkKey(key);
    const defaults = { policy: this.engine.nodes.policy, level: this.level(options) };
    const [plain, signal] = [buildWrite(mutation, above, options, defaults), signalOf(options)];
    const indexed = scopeOf(options)?.mutate?.(key, mutation, options, deadlineMs);
    if (indexed !== undefined) {
      waiter.started?.(undefined);
      // Only sessions and updates read the reply, and neither has a scope.
      return void indexed.then((result) => waiter.resolve(result, undefined as never), waiter.reject.bind(waiter));
    }
    const write = reservation === undefined ? plain : { ...plain, reservation };
    const effectiveWaiter = this.cache?.watch(key, mutation, waiter, write.idempotencyKey !== null) ?? waiter;
    this.#start(
      new MutateCall(key, deadlineMs, write, this.tap?.write(key, write, effectiveWaiter) ?? effectiveWaiter),
      waiter,
      signal,
    );
  }

  /**
   * Sends a best-effort request that releases a key's reservation, or asks to be notified when a write commits.
   * Failures are ignored.
   */
  advise(key: string, reservation: Reservation, onReply?: (reply: Reply) => void): void {
    this.engine.start(new ReservationCall(key, this.now() + 2 * RESERVATION_MS, reservation, onReply));
  }

  /** Whether the back end keeps reservations. */
  get canReserve(): boolean {
    return !this.engine.nodes.isExternal;
  }

  /** Sends one request that looks up the outcome of an earlier write. */
  lookUp(
    key: string,
    writeRef: WriteRef,
    level: Level,
    options: CallOptions,
    deadlineMs: number,
  ): ReturnType<ResolveDeps['lookUp']> {
    return new Promise((resolve, reject) => {
      this.engine.start(new ResolveCall(key, deadlineMs, writeRef, level, { resolve, reject }), signalOf(options));
    });
  }

  /** Returns the call's level, falling back to the client's level and then to the policy's default. */
  level({ level }: CallOptions): Level {
    if (level !== undefined) return checkLevel(level);
    return this.settings.level ?? defaultLevel(this.engine.nodes.policy);
  }

  /** Returns the deadline of a call that starts now, on the monotonic clock. */
  deadline({ timeoutMs }: CallOptions): number {
    const allowedMs = timeoutMs === undefined ? this.settings.timeoutMs : checkTimeout('timeoutMs', timeoutMs);
    return this.engine.exactNow() + allowedMs;
  }

  /** Whether neither the call nor the client sets a timeout. */
  hasDefaultTimeout({ timeoutMs }: CallOptions): boolean {
    return timeoutMs === undefined && this.settings.hasDefaultTimeout;
  }

  /** Moves the deadline of an extendable call forward, at most to the end of the call's lifetime. */
  extend(call: Call, deadlineMs: number): void {
    call.deadlineMs = Math.max(call.deadlineMs, Math.min(deadlineMs, call.deadlineMaxMs));
    // The last attempt has all of the call's remaining time.
    if (call.tries >= RETRY_ATTEMPTS && call.last !== null) call.last.waitLimitMs = call.deadlineMs - call.last.sentMs;
    // Only the timer of a queued call fails it without reading the deadline again.
    if (call.isWaiting) this.engine.wait(call);
  }

  get gate(): CallGate {
    return this.engine.gate;
  }

  get failureQueue(): FailureQueue {
    return this.engine.failureQueue;
  }

  get transfers(): SlowTransfers {
    return this.engine.transfers;
  }

  /** Returns the current time on the monotonic clock that call deadlines use. */
  now(): number {
    return this.engine.now();
  }

  /** Returns the cluster's time, by which values expire, in milliseconds since 1970. */
  clusterTimeMs(): number {
    return this.engine.nodes.clusterClock.exactMs(this.now());
  }

  #start(
    call: Call,
    { continuesBatch = false, isExtendable, traffic = 'application', steps, started }: Waiter<never>,
    signal: AbortSignal | undefined,
  ): void {
    call.continuesBatch = continuesBatch;
    call.traffic = traffic;
    call.steps = steps;
    started?.(call);
    this.engine.start(call, signal, isExtendable);
  }

  /** Encodes a value for storage. Throws INVALID_ARGUMENT if the value is unsupported or too large. */
  encode(value: unknown): EncodedValue {
    let encoded: EncodedValue;
    try {
      encoded = this.codec.encode(value);
    } catch (cause) {
      refuse(`this value cannot be stored: ${messageOf(cause)}`, cause);
    }
    const problem = valueProblem(encoded.bytes, encoded.encoding);
    if (problem !== undefined) refuse(problem);
    return encoded;
  }
}
