/** The kinds of call: read a key, change a key, scan the cluster, list a node's keys. */
import type { Reservation } from '../../core/requests/reservation.js';
import { WRITE_RESTARTS_MAX } from '../../core/defaults.js';
import { attemptsAfter } from '../../core/register/assigned-id.js';
import type { Micros } from '../../core/register/ballot.js';
import { FulcrumError } from '../../core/errors.js';
import type { SeenState } from '../../core/session/seen-state.js';
import type { KeyPage, KeyRange } from '../../core/scan/key-range.js';
import { majority, requiredReplicas, type Level } from '../../core/level.js';
import { makeOperation, readsState, type Operation } from '../../core/register/operation.js';
import { formatHandle } from '../../core/register/operation-id.js';
import { servesWithoutMajority, type Policy } from '../../core/policy.js';
import {
  readsIn,
  type MutateReply,
  type PageReply,
  type Reply,
  type Request,
  type ScanRequest,
  type ValueReply,
} from '../../core/requests/request.js';
import type { Version } from '../../core/register/version.js';
import type { ValueCodec } from '../../ports/value-codec.js';
import { Call, type AttemptChannel, type CallClass, type PageUsage } from '../call.js';
import type { ClusterClock } from '../cluster-clock.js';
import { toGetResult, toMutateResult, type GetResult, type MutateResult } from '../results.js';
import type { TrafficClass } from '../resilience/fair-queue.js';
import { titleOf, type Write } from './writes.js';

const READ_CLASSES: Readonly<Record<Level, CallClass>> = { ONE: 'get ONE', QUORUM: 'get QUORUM', ALL: 'get ALL' };
const WRITE_CLASSES: Readonly<Record<Level, CallClass>> = {
  ONE: 'write ONE',
  QUORUM: 'write QUORUM',
  ALL: 'write ALL',
};

/** Receives the outcome of a call, exactly once. */
export interface Waiter<R> {
  /** `reply` is the wire reply from which `result` was built. */
  resolve(result: R, reply: Reply): void;
  reject(error: FulcrumError): void;
  /** True if the call belongs to a batch that has already started. */
  readonly continuesBatch?: boolean;
  /** True if a slow transfer may extend the call's deadline. */
  readonly isExtendable?: boolean;
  /** The queue in which the call waits. Default: `application`. */
  readonly traffic?: TrafficClass;
}

/** The parameters of a read, excluding the key. */
interface Read {
  readonly reservation?: Reservation | undefined;
  readonly level: Level;
  readonly allowStale: boolean;
  readonly known: Version | undefined;
  /** For a session read, the newest state of the key that the session has seen. */
  readonly after: SeenState | undefined;
  /** The node that must serve the read, or null if any node may. */
  readonly target: AttemptChannel | null;
}

export class GetCall extends Call {
  readonly mutates = false;
  readonly operation = 'get';

  constructor(
    key: string,
    deadlineMs: number,
    private readonly read: Read,
    private readonly codec: ValueCodec,
    private readonly waiter: Waiter<GetResult>,
  ) {
    super(key, deadlineMs, key.length, read.target, READ_CLASSES[read.level]);
  }

  get level(): Level {
    return this.read.level;
  }

  override get waitsAtPrimary(): boolean {
    return this.read.reservation !== undefined;
  }

  request(timeoutMs: number): Request {
    const { level, allowStale, known, after, reservation } = this.read;
    return { kind: 'get', key: this.key, level, allowStale, known, after, reservation, timeoutMs };
  }

  answer(reply: Reply): boolean {
    if (reply.kind !== 'value') return false;
    const result = toGetResult(this.key, reply, this.codec);
    if (result instanceof Error) this.waiter.reject(result);
    else this.waiter.resolve(result, reply);
    return true;
  }

  fail(error: FulcrumError): void {
    this.waiter.reject(error);
  }

  override newestTimeIn(reply: Reply): Micros {
    return reply.kind === 'value' ? newestTime(reply) : 0;
  }

  required(replicas: number, policy: Policy): number {
    const { level, allowStale } = this.read;
    return allowStale || servesWithoutMajority(policy) ? 1 : requiredReplicas(level, replicas);
  }
}

export class MutateCall extends Call {
  readonly mutates = true;
  #operation: Operation | undefined;
  #restarts = 0;

  constructor(
    key: string,
    deadlineMs: number,
    private readonly write: Write,
    private readonly waiter: Waiter<MutateResult>,
  ) {
    const { mutation, level } = write;
    const bytes = key.length + (mutation.kind === 'put' ? mutation.value.length : 0);
    super(key, deadlineMs, bytes, null, WRITE_CLASSES[level]);
  }

  override get isSafeToRepeat(): boolean {
    return this.write.idempotencyKey !== null;
  }

  override get expectsAbsent(): boolean {
    return this.write.mutation.expect === 'absent';
  }

  get operation(): string {
    return titleOf(this.write.mutation);
  }

  get level(): Level {
    return this.write.level;
  }

  override isSupportedBy(channel: AttemptChannel): boolean {
    return this.write.mutation.kind !== 'increment' || channel.supportsIncrements;
  }

  /** Builds the write request. All retries carry the same operation ID, so the write is applied at most once. */
  request(timeoutMs: number, nowMs: number, clock: ClusterClock): Request {
    const { level, form, mutation, idempotencyKey, above, reservation } = this.write;
    const operation = this.#operation ?? this.#begin(makeOperation(clock.mint(nowMs), form, mutation));
    return { kind: 'mutate', key: this.key, level, operation, idempotencyKey, above, reservation, timeoutMs };
  }

  /** Keeps a new operation for retries, and returns its first attempt. */
  #begin(operation: Operation): Operation {
    const { first, later } = attemptsAfter(this.isSafeToRepeat ? 0 : this.#restarts, operation);
    this.#operation = later;
    return first;
  }

  answer(reply: Reply): boolean {
    if (reply.kind !== 'mutated') return false;
    this.waiter.resolve(toMutateResult(this.key, reply), reply);
    return true;
  }

  fail(error: FulcrumError): void {
    this.waiter.reject(error.definite ? error : this.#withOperation(error));
  }

  /** Sets `error.operation`, which the caller can pass to `client.resolve` to learn the outcome. */
  #withOperation(error: FulcrumError): FulcrumError {
    const operation = this.write.idempotencyKey ?? (this.#operation && formatHandle(this.key, this.#operation));
    return new FulcrumError({ ...error.toJSON(), operation }, { cause: error.cause });
  }

  override discardOperation(): void {
    this.#operation = undefined;
  }

  override restartWithNewId(): boolean {
    if (this.#restarts === WRITE_RESTARTS_MAX) return false;
    this.#restarts += 1;
    this.tries -= 1;
    this.#operation = undefined;
    this.last = null;
    return true;
  }

  override newestTimeIn(reply: Reply): Micros {
    return reply.kind === 'mutated' ? newestTime(reply) : 0;
  }

  /** A write with a condition or an idempotency key needs a majority under every policy. */
  required(replicas: number, policy: Policy): number {
    const { level, mutation, idempotencyKey } = this.write;
    if (!servesWithoutMajority(policy)) return requiredReplicas(level, replicas);
    return !readsState(mutation) && idempotencyKey === null ? 1 : majority(replicas);
  }
}

/** The parameters of one page of a scan. */
export type ScanQuery = Omit<ScanRequest, 'kind' | 'timeoutMs'>;

/** Requests one page of the cluster's keys from a node that coordinates the scan. */
export class ScanCall extends Call {
  readonly mutates = false;
  readonly operation = 'list';
  readonly level = null;
  readonly #page: PageUsage;

  /** @param anchor - Selects the node, so that scans of one range reach the node that knows its deleted spans. */
  constructor(
    anchor: string,
    deadlineMs: number,
    private readonly query: ScanQuery,
    private readonly waiter: Waiter<PageReply>,
  ) {
    super(anchor, deadlineMs, 0, null, 'list');
    this.traffic = 'scan';
    this.#page = { hasValues: query.returns === 'values', limit: query.limit, reservedTokens: 0, keys: [] };
  }

  override get page(): PageUsage {
    return this.#page;
  }

  override get title(): string {
    return 'listing of keys';
  }

  override isSupportedBy(channel: AttemptChannel): boolean {
    return channel.coordinatesScans;
  }

  request(timeoutMs: number): Request {
    return { kind: 'scan', ...this.query, limit: this.#page.limit, timeoutMs };
  }

  answer(reply: Reply): boolean {
    if (reply.kind !== 'page') return false;
    this.#page.keys = reply.keys;
    this.waiter.resolve(reply, reply);
    return true;
  }

  fail(error: FulcrumError): void {
    this.waiter.reject(error);
  }

  override newestTimeIn(reply: Reply): Micros {
    return newestTimeOf(reply);
  }

  required(): number {
    return 1;
  }
}

/** Requests one page of the keys that one node stores. */
export class ListCall extends Call {
  readonly mutates = false;
  readonly operation = 'list';
  readonly level = null;

  constructor(
    deadlineMs: number,
    target: AttemptChannel,
    private readonly range: KeyRange,
    private readonly limit: number,
    /** The membership epoch and consistency level of the scan that this page belongs to. */
    private readonly consistency: { readonly members: number; readonly level: Level },
    private readonly waiter: Waiter<KeyPage>,
  ) {
    super('', deadlineMs, 0, target, 'list');
    this.traffic = 'scan';
  }

  override get title(): string {
    return 'listing of keys';
  }

  request(timeoutMs: number): Request {
    const { from, to, reverse } = this.range;
    return { kind: 'list', from, to, reverse, limit: this.limit, ...this.consistency, timeoutMs };
  }

  answer(reply: Reply): boolean {
    if (reply.kind !== 'keys') return false;
    this.waiter.resolve(reply, reply);
    return true;
  }

  fail(error: FulcrumError): void {
    this.waiter.reject(error);
  }

  required(): number {
    return 1;
  }
}

/**
 * Returns the later of the value's creation time and the time of its last Paxos ballot. A new write must exceed both.
 */
function newestTime({ version, accepted }: ValueReply | MutateReply): Micros {
  return Math.max(version.time, accepted.time);
}

/** Returns the newest timestamp in a page, a snapshot or the reply to a write. */
export function newestTimeOf(reply: Reply): Micros {
  if (reply.kind === 'mutated') return newestTime(reply);
  if (reply.kind !== 'page' && reply.kind !== 'snapshot') return 0;
  return readsIn(reply).reduce((time, item) => Math.max(time, newestTime(item)), 0);
}
