/** Intents, and the two steps that add and remove them (docs/protocol.md rules T1 and T2). */
import type { Micros } from './ballot.js';
import { isAddition, type Addition } from './counter.js';
import { sameVersion, type Version } from './version.js';

/** How long after its creation a replica recovers an intent that nobody waits for (rule T9). */
export const INTENT_LIFETIME_MS = 5_000;

/** The hold time of an attempt with priority, which exceeds that of every other attempt (rule T16). */
export const PRIORITY_HOLD_MS = 3_000;

export interface AttemptId {
  readonly time: Micros;
  readonly incarnation: string;
}

/** One try at a transaction by one coordinator. */
export interface TransactionAttempt extends AttemptId {
  readonly slot: number;
  /** The attempt can commit only while the slot's generation is at most this. */
  readonly generation: number;
}

export interface PendingWrite {
  /** Null deletes the key. */
  readonly value: Uint8Array | null;
  readonly encoding: 'bytes' | 'msgpack';
  /** 0 if the value never expires. */
  readonly expiresAt: Micros;
}

/** A transaction's lock on a key. It is stored beside the key's unchanged value. */
export interface Intent {
  readonly attempt: TransactionAttempt;
  /** How long a request waits for the release before it recovers the intent (rule T7). */
  readonly holdMs: number;
  readonly recoverAt: Micros;
  /** The ballot and index that created the intent. A delayed duplicate of a lock gets another stamp. */
  readonly stamp: Version;
  /** Null if the transaction only reads or checks the key. */
  readonly write: PendingWrite | null;
}

/**
 * The write that a lock requests, from which the pending write is computed. For a put, `expiresAt` may be
 * `KEEP_EXPIRY`. For an increment, `expiresAt` applies only if the key has no value yet.
 */
export type LockWrite = PendingWrite | (Addition & Pick<PendingWrite, 'expiresAt'>);

/**
 * A request to lock a key for a transaction. The reply's version is the intent's stamp if the lock has a write, and
 * otherwise the key's version. If the check holds and the write is an increment, the reply's `counter` has the result.
 * A refused increment is reported as a failed condition.
 */
export interface Lock extends Pick<Intent, 'attempt' | 'holdMs'> {
  readonly kind: 'lock';
  readonly write: LockWrite | null;
  readonly expect: 'absent' | Version | null;
  /** Whether to wait for another attempt's intent, instead of answering that the key is locked. */
  readonly waits: boolean;
}

export interface Release {
  readonly kind: 'release';
  readonly attempt: AttemptId;
  /** The stamp of the committed write, or null to discard the write. */
  readonly stamp: Version | null;
  readonly expect: null;
}

export function sameAttempt(a: AttemptId, b: AttemptId): boolean {
  return a.time === b.time && a.incarnation === b.incarnation;
}

export function sameIntent(a: Intent | null, b: Intent | null): boolean {
  if (a === null || b === null) return a === b;
  return sameVersion(a.stamp, b.stamp) && sameAttempt(a.attempt, b.attempt);
}

/** Returns the size of the value that an intent, a lock or an item carries. */
export function pendingBytes({ write }: { readonly write: Pick<PendingWrite, 'value'> | Addition | null }): number {
  return isAddition(write) ? 0 : (write?.value?.length ?? 0);
}

/** The order is total, because two coordinators can run attempts of one transaction, which have the same time. */
export function isOlderAttempt(a: AttemptId, b: AttemptId): boolean {
  return a.time === b.time ? a.incarnation < b.incarnation : a.time < b.time;
}
