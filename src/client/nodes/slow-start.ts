/**
 * Ramps up traffic to a restarted node, like HAProxy's `slowstart`. Such a node is slow: it is catching up on missed
 * writes, needs an extra round trip for each key's first write, and has a cold JIT. A full share of traffic would stall
 * a busy client.
 */
import { SLOW_START_MS } from '../../core/defaults.js';
import { hashText } from '../../core/util/hash.js';
import type { ProcessId } from '../../core/register/ballot.js';

/**
 * The fraction of keys first routed to a restarted node. It is above 0 so that the client notices when the node is
 * ready.
 */
const INITIAL_TRAFFIC_FRACTION = 0.01;
const KEY_HASH_BUCKETS = 1_000;

export class SlowStart {
  readonly #incarnations = new Map<string, string>();
  /** When the traffic ramp-up of each restarted node ends, by node ID. */
  readonly #rampUpEndsAtMs = new Map<string, number>();
  #lastRampUpEndsAtMs = -Infinity;

  /** Returns whether traffic to any restarted node is still being ramped up. */
  isActive(nowMs: number): boolean {
    return nowMs < this.#lastRampUpEndsAtMs;
  }

  /**
   * Records a node's process ID from its handshake. A changed ID means that the node restarted, so its traffic is
   * ramped up.
   */
  recordHello({ node, incarnation }: ProcessId, nowMs: number): void {
    if ((this.#incarnations.get(node) ?? incarnation) !== incarnation) this.#startRampUp(node, nowMs);
    this.#incarnations.set(node, incarnation);
  }

  /** Starts the traffic ramp-up over if a restarted node is still refusing requests. */
  refused(node: string, nowMs: number): void {
    if (this.#remainingRampUpMs(node, nowMs) > 0) this.#startRampUp(node, nowMs);
  }

  /**
   * Returns whether calls for this key should still avoid a restarted node. The share of keys sent to it grows over
   * time.
   */
  shouldAvoid(node: string, key: string, nowMs: number): boolean {
    const leftMs = this.#remainingRampUpMs(node, nowMs);
    if (leftMs <= 0) return false;
    // The node's share of traffic grows quadratically, because the node is slowest just after its restart.
    const share = (1 - leftMs / SLOW_START_MS) ** 2 + INITIAL_TRAFFIC_FRACTION;
    return (hashText(key) % KEY_HASH_BUCKETS) / KEY_HASH_BUCKETS >= share;
  }

  #startRampUp(node: string, nowMs: number): void {
    this.#lastRampUpEndsAtMs = nowMs + SLOW_START_MS;
    this.#rampUpEndsAtMs.set(node, this.#lastRampUpEndsAtMs);
  }

  #remainingRampUpMs(node: string, nowMs: number): number {
    return (this.#rampUpEndsAtMs.get(node) ?? -Infinity) - nowMs;
  }
}
