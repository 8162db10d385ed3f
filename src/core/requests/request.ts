/**
 * Client requests and replies, shared by the SDK's multiplexed stream, unary gRPC calls and forwarding between nodes.
 */
import type { Ballot, Micros } from '../register/ballot.js';
import { LARGE_VALUE_BYTES } from '../defaults.js';
import type { ErrorDetails } from '../errors.js';
import type { SeenState } from '../session/seen-state.js';
import { rangeProblem, type KeyPage, type KeyRange } from '../scan/key-range.js';
import type { Level } from '../level.js';
import { keyProblem, valueProblem } from '../limits/key-value-limits.js';
import { payloadBytes, type Operation } from '../register/operation.js';
import type { ReceiptShape } from '../receipt.js';
import type { Reservation } from './reservation.js';
import type { State, ValueEncoding } from '../register/state.js';
import type { Version } from '../register/version.js';
import type { CounterResult } from '../register/counter.js';
import { transactionProblem } from './transaction-limits.js';

export type Request = GetRequest | MutateRequest | ListRequest | ScanRequest;

interface RequestBase {
  /** The time remaining until the request's deadline. */
  readonly timeoutMs: number;
  /** Set only on the reads and writes of `update`. */
  readonly reservation?: Reservation | undefined;
  /** Set on a read or write whose previous attempt a node answered with an error. Used only for statistics. */
  readonly isRetry?: true | undefined;
}

export interface GetRequest extends RequestBase {
  readonly kind: 'get';
  readonly key: string;
  /** Null selects the policy's default level. */
  readonly level: Level | null;
  /**
   * If no majority is reachable, return the possibly stale local value instead of failing. Matters only under
   * consistency-first (PC) policies.
   */
  readonly allowStale: boolean;
  /** The version that the caller has cached. The reply omits the value if it is still current. */
  readonly known?: Version | undefined;
  /** The state that the caller's session last saw. The reply sets `behind` if it may be older. */
  readonly after?: SeenState | undefined;
  /**
   * Include the key's replication metadata in the reply, as well as its value. Only for a node's requests to itself.
   */
  readonly includesState?: true | undefined;
  /**
   * Set by the coordinator of a transaction (docs/protocol.md rule T14). The read follows rule 9 under every policy.
   * With `no-wait`, it is answered as blocked if it would have to wait for another transaction.
   */
  readonly validation?: 'wait' | 'no-wait' | undefined;
}

export interface MutateRequest extends RequestBase {
  readonly kind: 'mutate';
  readonly key: string;
  readonly level: Level | null;
  readonly operation: Operation;
  /** The caller's idempotency key, if any (docs/protocol.md rule 20). */
  readonly idempotencyKey: string | null;
  /** The ballot that the caller's session last saw. The write is ordered after it if possible. */
  readonly above?: Ballot | undefined;
  /** Set on a transaction whose checked versions all come from linearizable reads (docs/protocol.md rule T5). */
  readonly hasFirstReads?: true | undefined;
}

/** Lists one node's keys in order, or the keys in an external back end's index. */
export interface ListRequest extends RequestBase, KeyRange {
  readonly kind: 'list';
  /** Part of wire version 15, and unused. */
  readonly members?: number | undefined;
  /** The maximum number of records to examine, including those without a value. */
  readonly limit: number;
  /**
   * The scan's consistency level. A Fulcrum node lists only its own keys and ignores it; a backend that lists the whole
   * cluster uses it.
   */
  readonly level?: Level | undefined;
}

/**
 * What a scan returns.
 * - `values`: the keys that have a value at the requested level, with their values.
 * - `keys`: the same keys without values.
 * - `candidates`: every key that may have a value, even if only one reachable replica holds it.
 * - `records`: the candidates and the deleted keys.
 */
export const SCAN_RESULTS = ['values', 'keys', 'candidates', 'records'] as const;
type ScanResult = (typeof SCAN_RESULTS)[number];

/** Reads one page of the whole cluster's keys. Any node can coordinate it (docs/protocol.md rule 22). */
export interface ScanRequest extends RequestBase, KeyRange {
  readonly kind: 'scan';
  readonly level: Level | null;
  /** The maximum number of keys to return. */
  readonly limit: number;
  readonly returns: ScanResult;
  /**
   * How long to wait for the remaining nodes once enough have replied. Above ONE, it makes a scan of `keys` or `values`
   * ask every reachable node too. Release 0.6.0 ignores it there.
   */
  readonly graceMs?: number | undefined;
}

/** Whether the request concerns a range of keys, not a single key. */
export function isRangeRequest(request: Request): request is ListRequest | ScanRequest {
  return request.kind === 'list' || request.kind === 'scan';
}

export function isIncrement(request: Request): boolean {
  return request.kind === 'mutate' && request.operation.mutation.kind === 'increment';
}

export function isTransaction(request: Request): boolean {
  return request.kind === 'mutate' && request.operation.mutation.kind === 'transaction';
}

/** Adds the result of an increment, if there is one, to a reply or an outcome. */
export function withCounter<T extends object>(target: T, counter: CounterResult | undefined): T {
  return counter === undefined ? target : { ...target, counter };
}

/** Returns the approximate size of a request's key and value. */
export function sizeOf(request: GetRequest | MutateRequest): number {
  if (request.kind === 'get') return request.key.length;
  return request.key.length + payloadBytes(request.operation.mutation);
}

export type Reply = ValueReply | MutateReply | ListReply | PageReply | SnapshotReply | ErrorReply;

export interface ValueReply {
  readonly kind: 'value';
  /** Null if the key has no value or the caller's cached version is current. */
  readonly value: Uint8Array | null;
  readonly encoding: ValueEncoding;
  readonly version: Version;
  /** The accepted ballot of the state that was read; NO_BALLOT if there is no record. */
  readonly accepted: Ballot;
  /** Set if the caller's cached version is current. Says whether that version has a value. */
  readonly unchanged?: 'found' | 'absent' | undefined;
  /** Set if the result may be older than what the caller's session has seen. */
  readonly behind?: true | undefined;
  /** The expiry time on the cluster's clock, if the value has one. */
  readonly expiresAt?: Micros | undefined;
  /** The full state, if the request set `includesState` and the key has a value or a tombstone. */
  readonly state?: State | undefined;
  /**
   * For a validation of a key without a state: the answering replica's ballot floor and membership epoch (rule T15).
   */
  readonly floor?: { readonly ballot: Ballot; readonly epoch: number } | undefined;
  readonly receipt: ReceiptShape;
  readonly serverMicros: number;
}

/** Whether the key has a value, even if the reply omits it. */
export function isFound({ value, unchanged }: ValueReply): boolean {
  return value !== null || unchanged === 'found';
}

export interface MutateReply {
  readonly kind: 'mutated';
  /** Set if the request had a `reservation` and another client has reserved the key. */
  readonly contended?: true | undefined;
  readonly version: Version;
  /** The ballot under which the write's batch was accepted; NO_BALLOT if it is no longer known. */
  readonly accepted: Ballot;
  /** Whether the key had a value before. Null for a last-writer-wins write, which does not check. */
  readonly existed: boolean | null;
  /** The result of an increment. */
  readonly counter?: CounterResult | undefined;
  /** Set if the chosen state retains this outcome (rule 20j). It is not sent to other processes. */
  readonly isRetained?: true;
  /** The sums of a transaction's increments, in key order. A replay has none. */
  readonly sums?: readonly number[] | undefined;
  readonly receipt: ReceiptShape;
  readonly serverMicros: number;
}

export interface ListReply extends KeyPage {
  readonly kind: 'keys';
}

export interface PageReply {
  readonly kind: 'page';
  readonly keys: readonly string[];
  /** One result per key if the request asked for values; otherwise empty. */
  readonly items: readonly ValueReply[];
  /** The key after which the next page starts; null at the end of the range. */
  readonly through: string | null;
  /** The nodes that could not be read. */
  readonly missing: readonly string[];
}

export const NO_PAGE: PageReply = { kind: 'page', keys: [], items: [], through: null, missing: [] };

/** The values of several keys at one instant (docs/protocol.md rule T11). */
export interface SnapshotReply {
  readonly kind: 'snapshot';
  /** The keys that have a value. Each has the snapshot's `receipt` and `serverMicros`. */
  readonly values: ReadonlyMap<string, ValueReply>;
  readonly receipt: ReceiptShape;
  readonly serverMicros: number;
}

/** Returns the reads that a page or a snapshot contains. Each has a value. */
export function readsIn(reply: PageReply | SnapshotReply): readonly ValueReply[] {
  return reply.kind === 'page' ? reply.items : [...reply.values.values()];
}

export interface ErrorReply {
  readonly kind: 'error';
  readonly error: ErrorDetails;
  /**
   * The key's `windowFloor`, if the operation was never applied unless its idempotency record has the outcome (rule
   * 20g). Only for a node's requests to itself.
   */
  readonly renewAbove?: Micros | undefined;
  /** For CONDITION_FAILED, as in {@link MutateReply}. */
  readonly isRetained?: true;
  /** For CONDITION_FAILED, the current version. For LEVEL_NOT_MET, the version that was written. */
  readonly version?: Version | undefined;
  /** CONDITION_FAILED: whether the key has a value. */
  readonly existed?: boolean | undefined;
  /** CONDITION_FAILED of a transaction: the index of the item whose check or increment failed. */
  readonly failedItem?: number | undefined;
  /** The result of an increment. */
  readonly counter?: CounterResult | undefined;
  /**
   * For CONDITION_FAILED: reports which replicas were read to check the condition, and with what consistency guarantee.
   */
  readonly receipt?: ReceiptShape | undefined;
  /** The accepted ballot, as in {@link ValueReply}. Present together with `receipt`. */
  readonly accepted?: Ballot | undefined;
  readonly serverMicros?: number | undefined;
}

/** Whether the reply is large enough to delay others, so that it travels on a connection's second stream. */
export function isLargeReply(reply: Reply): boolean {
  if (reply.kind === 'value') return reply.value !== null && reply.value.length > LARGE_VALUE_BYTES;
  if (reply.kind !== 'page' && reply.kind !== 'snapshot') return false;
  return readsIn(reply).reduce((sum, { value }) => sum + value!.length, 0) > LARGE_VALUE_BYTES;
}

/** The same for a request. */
export function isLargeRequest(request: Request): boolean {
  return request.kind === 'mutate' && payloadBytes(request.operation.mutation) > LARGE_VALUE_BYTES;
}

/** Returns an error message if the request's key, value or range is invalid. */
export function requestProblem(request: Request): string | undefined {
  if (isRangeRequest(request)) return rangeProblem(request);
  const problem = keyProblem(request.key);
  if (problem !== undefined || request.kind === 'get') return problem;
  const { mutation } = request.operation;
  if (mutation.kind === 'transaction') return transactionProblem(mutation);
  return mutation.kind === 'put' ? valueProblem(mutation.value, mutation.encoding) : undefined;
}
