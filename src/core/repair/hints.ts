/**
 * The in-memory index for hinted handoff (docs/protocol.md rule 16). A hint is a write kept for an unreachable replica.
 * The index decides which hints to store, send and expire; their values stay on disk.
 *
 * Only the highest ballot is kept per key and target. A full index never fails a write: anti-entropy repairs whatever
 * does not fit.
 */
import { compareBallots, sameBallot, type Ballot } from '../register/ballot.js';
import { HINT_BYTES_MAX, HINT_BYTES_PER_SECOND, HINT_LIFETIME_MS, HINT_OVERHEAD_BYTES } from '../defaults.js';
import type { State } from '../register/state.js';
import { TokenBucket } from '../limits/token-bucket.js';

export interface Hint {
  readonly key: string;
  readonly ballot: Ballot;
  /** The size in bytes of the write that the hint holds. */
  readonly bytes: number;
  /** Wall-clock time, because hints survive restarts. */
  readonly storedAtMs: number;
}

/** A hint as it is kept on disk. */
export interface StoredHint {
  readonly target: string;
  readonly key: string;
  readonly ballot: Ballot;
  readonly state: State;
  readonly storedAtMs: number;
}

/**
 * `store`: write the hint to disk, replacing the previous one. `known`: an equal or newer hint exists. `overflow`: the
 * hint does not fit; delete any older hint for the key from disk.
 */
type AddHintResult = 'store' | 'known' | 'overflow';

/**
 * The result of sending a hint. `delivered`: the target holds this write or a later one. `failed`: the target did not
 * reply or declined.
 */
type DeliveryResult = 'delivered' | 'failed';

interface Batch {
  readonly hints: readonly Hint[];
  /** Milliseconds until the rate limit allows more hints; null if none are left. */
  readonly waitMs: number | null;
}

interface TargetHints {
  /** Hints by key, oldest first. */
  readonly hints: Map<string, Hint>;
  readonly sending: Map<string, Ballot>;
  readonly allowance: TokenBucket;
  bytes: number;
}

/** Approximate memory per hint, without its key. */
const INDEX_ENTRY_BYTES = 256;

export class HintIndex {
  /** The approximate memory in use, for all targets. */
  memoryBytes = 0;
  readonly #targets = new Map<string, TargetHints>();
  /** No hint was stored before this time, so `expired` need not look at any until it is old enough. */
  #oldestStoredAtMs = Infinity;

  /** Adds a new hint, or one loaded from disk at startup. */
  add(target: string, { key, ballot, bytes, storedAtMs }: Hint): AddHintResult {
    // The argument may have other fields, such as the value of a stored hint.
    const hint = { key, ballot, bytes, storedAtMs };
    const targetHints = this.#targetOf(target);
    const before = targetHints.hints.get(hint.key);
    if (before !== undefined && compareBallots(hint.ballot, before.ballot) <= 0) return 'known';
    this.#drop(targetHints, before);
    if (targetHints.bytes + costOf(hint) > HINT_BYTES_MAX) return 'overflow';
    targetHints.hints.set(hint.key, hint);
    targetHints.bytes += costOf(hint);
    this.memoryBytes += memoryOf(hint);
    this.#oldestStoredAtMs = Math.min(this.#oldestStoredAtMs, hint.storedAtMs);
    return 'store';
  }

  /** Returns the oldest hints that the rate limit allows, and marks them as in flight. `nowMs` is monotonic. */
  next(target: string, nowMs: number, bytesMax = Infinity): Batch {
    let bytes = 0;
    const targetHints = this.#targetOf(target);
    const hints: Hint[] = [];
    for (const hint of targetHints.hints.values()) {
      if (targetHints.sending.has(hint.key)) continue;
      const waitMs = Math.ceil(targetHints.allowance.waitMs(1, nowMs));
      if (waitMs > 0 || bytes >= bytesMax) return { hints, waitMs };
      bytes += costOf(hint);
      targetHints.allowance.charge(costOf(hint));
      targetHints.sending.set(hint.key, hint.ballot);
      hints.push(hint);
    }
    return { hints, waitMs: null };
  }

  /** Records a delivery result. Returns true if the caller should delete the hint from disk. */
  ended(target: string, key: string, ballot: Ballot, delivery: DeliveryResult): boolean {
    const targetHints = this.#targetOf(target);
    const sent = targetHints.sending.get(key);
    if (sent !== undefined && sameBallot(sent, ballot)) targetHints.sending.delete(key);
    const hint = targetHints.hints.get(key);
    // A newer hint may have replaced this one while it was in flight.
    if (delivery === 'failed' || hint === undefined || !sameBallot(hint.ballot, ballot)) return false;
    this.#drop(targetHints, hint);
    return true;
  }

  /** Removes and returns expired hints, which the caller must delete from disk. `nowMs` is wall-clock time. */
  expired(nowMs: number): { readonly target: string; readonly hint: Hint }[] {
    const expired: { target: string; hint: Hint }[] = [];
    if (this.#oldestStoredAtMs + HINT_LIFETIME_MS > nowMs) return expired;
    this.#oldestStoredAtMs = Infinity;
    for (const [target, targetHints] of this.#targets) {
      for (const hint of targetHints.hints.values()) {
        if (hint.storedAtMs + HINT_LIFETIME_MS > nowMs) {
          this.#oldestStoredAtMs = Math.min(this.#oldestStoredAtMs, hint.storedAtMs);
          continue;
        }
        this.#drop(targetHints, hint);
        expired.push({ target, hint });
      }
    }
    return expired;
  }

  /** Removes and returns a target's hints after a decommission or policy change. The caller deletes them from disk. */
  forget(target: string): Hint[] {
    const hints = [...this.#targetOf(target).hints.values()];
    for (const hint of hints) this.memoryBytes -= memoryOf(hint);
    this.#targets.delete(target);
    return hints;
  }

  targets(): string[] {
    return Array.from(this.#targets)
      .filter(([, targetHints]) => targetHints.hints.size > 0)
      .map(([target]) => target);
  }

  stats(target: string): { readonly hints: number; readonly bytes: number } {
    const { hints, bytes } = this.#targetOf(target);
    return { hints: hints.size, bytes };
  }

  #drop(targetHints: TargetHints, hint: Hint | undefined): void {
    if (hint === undefined) return;
    targetHints.hints.delete(hint.key);
    targetHints.bytes -= costOf(hint);
    this.memoryBytes -= memoryOf(hint);
  }

  #targetOf(target: string): TargetHints {
    let targetHints = this.#targets.get(target);
    if (targetHints === undefined) {
      const allowance = new TokenBucket({ ratePerSecond: HINT_BYTES_PER_SECOND, burst: HINT_BYTES_PER_SECOND / 4 });
      targetHints = { hints: new Map(), sending: new Map(), allowance, bytes: 0 };
      this.#targets.set(target, targetHints);
    }
    return targetHints;
  }
}

function memoryOf(hint: Hint): number {
  return hint.key.length * 2 + INDEX_ENTRY_BYTES;
}

/** Returns a hint's size for the quota. Keys take two bytes per UTF-16 code unit. */
function costOf(hint: Hint): number {
  return hint.bytes + hint.key.length * 2 + HINT_OVERHEAD_BYTES;
}
