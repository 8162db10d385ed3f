/** Reads changed keys and drops duplicate or outdated states, so that a watch delivers each key's versions in order. */
import { compareBallots, isNoBallot, NO_BALLOT, type Ballot } from '../../core/register/ballot.js';
import type { KeyChange } from '../../core/watch/change-history.js';
import { FulcrumError } from '../../core/errors.js';
import type { GetResult } from '../results.js';
import type { SharedReads, UndecodableHandler } from './shared-reads.js';
import { belongsToLock, isLockQueue, mayBeLockQueue, type StoredValue } from '../../core/requests/lock-queue.js';

/** The last delivered state is kept for at least this many keys. Other keys may be delivered twice. */
const TRACKED_KEYS = 20_000;

interface DeliveredState {
  readonly accepted: Ballot;
  readonly version: string | undefined;
  /** Whether the state is a lock queue or its deletion, which the watch does not deliver. */
  readonly isHidden: boolean;
  readonly found: boolean;
}

/**
 * The result of reading a key that a node reported as changed.
 * - `changed`: the read found a new state, which must be delivered to the watcher.
 * - `known`: the state was already delivered, or belongs to a lock queue.
 * - `early`: the change has not reached a majority of replicas yet.
 * - `failed`: too few replicas answered.
 */
export type ReadOutcome =
  | { readonly kind: 'changed'; readonly result: GetResult }
  | { readonly kind: 'known' | 'early' | 'failed' };

const NOTHING_TO_DELIVER: ReadOutcome = { kind: 'known' };
const NOT_YET_REPLICATED: ReadOutcome = { kind: 'early' };
const READ_FAILED: ReadOutcome = { kind: 'failed' };

export class ChangeDeduplicator {
  /** If set, a value that cannot be decoded is delivered as a deletion, and does not end the watch. */
  onUndecodable: UndecodableHandler | undefined;
  #recentDeliveries = new Map<string, DeliveredState>();
  #olderDeliveries = new Map<string, DeliveredState>();

  constructor(private readonly reads: SharedReads) {}

  /** Returns whether the last delivered state of the key already includes this change. */
  shows({ key, accepted }: KeyChange): boolean {
    const delivered = this.#lastDeliveredState(key);
    return delivered !== undefined && compareBallots(delivered.accepted, accepted) >= 0;
  }

  /**
   * Reads a changed key and decides whether its state is new to the watcher. Rejects only with non-retryable errors.
   *
   * @param change - the Paxos ballot of the reported change, or NO_BALLOT when scanning current values
   * @param isLast - true on the final retry, which accepts a state older than `change`. The reported write may never
   * reach a majority, or may be a deletion whose tombstone was purged.
   */
  async readChange(key: string, change: Ballot, isLast = false): Promise<ReadOutcome> {
    try {
      const { result, stored, accepted } = await this.reads.read(key, isNoBallot(change), this.onUndecodable);
      const isBehind = compareBallots(accepted, change) < 0;
      if (result.receipt.degraded && (isBehind || isNoBallot(change))) return READ_FAILED;
      if (isBehind && !isLast) return NOT_YET_REPLICATED;
      const isHidden = mayBeLockQueue(key) && (await this.#isHidden(key, stored));
      return this.#classifyRead(result, { accepted, version: result.version, found: result.found, isHidden }, isBehind);
    } catch (error) {
      if (!(error instanceof FulcrumError)) throw error;
      // The user lost read permission after the node reported the change.
      if (error.code === 'PERMISSION_DENIED') return NOTHING_TO_DELIVER;
      if (error.retryable) return READ_FAILED;
      throw error;
    }
  }

  /** Records a value that a scan has found, and returns whether it is new to the watcher. */
  isNewValue({ key, version }: GetResult, accepted: Ballot): boolean {
    return this.#isNewState(key, { accepted, version, found: true, isHidden: false });
  }

  async #isHidden(key: string, stored: StoredValue): Promise<boolean> {
    if (stored.value !== null) return isLockQueue(key, stored);
    const previous = this.#lastDeliveredState(key);
    if (previous?.found === true) return previous.isHidden;
    return belongsToLock(key, this.reads.readStored).catch((error: unknown) => {
      if (error instanceof FulcrumError && !error.retryable) return false;
      throw error;
    });
  }

  #classifyRead(result: GetResult, state: DeliveredState, isBehind: boolean): ReadOutcome {
    const previous = this.#lastDeliveredState(result.key);
    if (!(isBehind && !result.found) && !this.#isNewState(result.key, state)) return NOTHING_TO_DELIVER;
    if (!state.isHidden) return { kind: 'changed', result };
    if (previous?.found !== true || previous.isHidden) return NOTHING_TO_DELIVER;
    // The key now holds an internal lock queue instead of the value that the watch last delivered, so report that value
    // as deleted.
    return { kind: 'changed', result: { ...result, found: false, value: undefined, expiresAtMs: undefined } };
  }

  #isNewState(key: string, state: DeliveredState): boolean {
    const { accepted, version } = state;
    const delivered = this.#lastDeliveredState(key);
    const order = compareBallots(accepted, delivered?.accepted ?? NO_BALLOT);
    if (order > 0 || delivered === undefined) this.#recordDelivery(key, state);
    return delivered === undefined || (order >= 0 && delivered.version !== version);
  }

  #lastDeliveredState(key: string): DeliveredState | undefined {
    return this.#recentDeliveries.get(key) ?? this.#olderDeliveries.get(key);
  }

  #recordDelivery(key: string, delivered: DeliveredState): void {
    if (this.#recentDeliveries.size >= TRACKED_KEYS) {
      this.#olderDeliveries = this.#recentDeliveries;
      this.#recentDeliveries = new Map();
    }
    this.#recentDeliveries.set(key, delivered);
  }
}
