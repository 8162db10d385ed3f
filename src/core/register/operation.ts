/** An operation is one logical write. It keeps its id across all retries (docs/protocol.md, "Terms and symbols"). */
import type { Ballot, Micros } from './ballot.js';
import { hashBytes, hashText } from '../util/hash.js';
import type { ValueEncoding } from './state.js';
import { formatVersion, NO_VERSION, sameVersion, type Version } from './version.js';
import { isAddition, type Increment } from './counter.js';
import { pendingBytes, type Lock, type Release } from './intent.js';
import { transactionBytes, transactionFingerprint, type Transaction } from './transaction.js';
import type { Retention } from './retained-outcomes.js';

/** The precondition of a conditional write. */
export type Expectation = 'absent' | Version;

export type Mutation =
  | {
      readonly kind: 'put';
      readonly value: Uint8Array;
      readonly encoding: ValueEncoding;
      /** 0 for no expiry, or {@link KEEP_EXPIRY}. See {@link expiryOf}. */
      readonly ttlMs: number;
      readonly expect: Expectation | null;
      /** Set on a write to a transaction slot: a failed condition is not recorded (rule T4). */
      readonly isTentative?: true;
    }
  | {
      readonly kind: 'delete';
      readonly expect: Expectation | null;
    }
  | Increment
  | Transaction
  | Lock
  | Release;

/** Whether the mutation locks or releases a key. Such steps are idempotent, and skip the operation window (rule T3). */
export function isLockOrRelease(mutation: Mutation): mutation is Lock | Release {
  return mutation.kind === 'lock' || mutation.kind === 'release';
}

export function isTransactional(mutation: Mutation): mutation is Transaction | Lock | Release {
  return mutation.kind === 'transaction' || isLockOrRelease(mutation);
}

/** Whether a transaction or a lock has a write that depends on its key's state: an increment, or a kept expiry. */
export function hasComputedWrite(mutation: Mutation): boolean {
  if (mutation.kind === 'lock') return isAddition(mutation.write) || mutation.write?.expiresAt === KEEP_EXPIRY;
  if (mutation.kind !== 'transaction') return false;
  return mutation.items.some(({ write }) => isAddition(write) || write?.ttlMs === KEEP_EXPIRY);
}

/** Whether the mutation gives a value an expiry that counts from the operation's time. */
export function hasTtl(mutation: Mutation): boolean {
  if (mutation.kind === 'transaction') return mutation.items.some(({ write }) => write !== null && write.ttlMs > 0);
  return (mutation.kind === 'put' || mutation.kind === 'increment') && mutation.ttlMs > 0;
}

export function isTentative(mutation: Mutation): boolean {
  return mutation.kind === 'put' && mutation.isTentative === true;
}

/** Returns the approximate size of the values that the mutation carries. */
export function payloadBytes(mutation: Mutation): number {
  if (mutation.kind === 'put') return mutation.value.length;
  if (mutation.kind === 'lock') return pendingBytes(mutation);
  return mutation.kind === 'transaction' ? transactionBytes(mutation) : 0;
}

/** Whether the outcome depends on the key's current state, so that the mutation needs consensus under every policy. */
export function readsState({ kind, expect }: Mutation): boolean {
  return expect !== null || (kind !== 'put' && kind !== 'delete');
}

/** Returns the operation that a receipt names. An increment stores a value, so it counts as a put. */
export function receiptOperation({ kind }: Mutation): 'put' | 'delete' {
  return kind === 'delete' ? kind : 'put';
}

/** A `ttlMs` value that makes a write keep the expiry time of the value that it replaces. */
export const KEEP_EXPIRY = -1;

/**
 * How an operation is replicated. Fixed when the operation is created.
 *
 * - `consensus`: decided by a majority, or not applied.
 * - `lww`: a last-writer-wins write, with the operation id as its ballot (docs/protocol.md rule 11). Under PC/EC it
 *   runs by consensus, with the operation id as its version (rule 33).
 * - `blind`: consensus if a majority is reachable, otherwise a degraded last-writer-wins write.
 *
 * A `blind` operation must not be committed under a ballot below its id, or a degraded copy could apply it again (rule
 * 6a). It therefore rarely takes the owner path. Rule 7 explains why it does not skip the prepare round instead.
 */
export type ReplicationForm = 'consensus' | 'blind' | 'lww';

export interface Operation {
  /** The unique operation id: its creation time and creating process, in the form of a ballot. */
  readonly id: Ballot;
  readonly form: ReplicationForm;
  readonly mutation: Mutation;
  readonly fingerprint: number;
  /** Set by the node that runs a write with an idempotency key (rule 20f). Requests do not transmit it. */
  readonly retention?: Retention | undefined;
  /** Set by the coordinator if a TTL must not count from the id's time (rule 30g). Requests do not transmit it. */
  readonly ttlStart?: Micros | undefined;
}

/**
 * The no-op that `resolve` sends under an earlier write's id to learn that write's outcome: a delete whose condition
 * always fails. If the write was recorded, deduplication returns its outcome. Otherwise the id is recorded as failed
 * (docs/protocol.md rule 7c), so that no attempt still in flight can take effect.
 */
export const OUTCOME_LOOKUP: Mutation = Object.freeze({ kind: 'delete', expect: NO_VERSION });

export function isOutcomeLookup({ kind, expect }: Mutation): boolean {
  return kind === 'delete' && expect !== null && expect !== 'absent' && sameVersion(expect, NO_VERSION);
}

export function makeOperation(id: Ballot, form: ReplicationForm, mutation: Mutation): Operation {
  return { id, form, mutation, fingerprint: fingerprintOf(mutation) };
}

/** Returns the expiry time, or 0 for none. */
export function expiryOf({ mutation, id, ttlStart }: Operation, start = ttlStart ?? id.time): Micros {
  const expires = (mutation.kind === 'put' || mutation.kind === 'increment') && mutation.ttlMs > 0;
  return expires ? start + mutation.ttlMs * 1_000 : 0;
}

export function fingerprintOf(mutation: Mutation): number {
  if (isTransactional(mutation)) return mutation.kind === 'transaction' ? transactionFingerprint(mutation) : 0;
  if (mutation.kind === 'increment')
    return hashText(`${mutation.by} ${mutation.min} ${mutation.max} ${mutation.ttlMs}`, 2) >>> 0;
  const { expect } = mutation;
  const condition = expect === null ? 0 : hashText(expect === 'absent' ? expect : formatVersion(expect), 1);
  if (mutation.kind === 'delete') return (condition ^ 0x2d) >>> 0;
  return hashBytes(mutation.value, condition ^ mutation.ttlMs ^ (mutation.encoding === 'bytes' ? 0x17 : 0x71));
}
