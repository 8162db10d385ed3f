/**
 * Ramps up traffic to a restarted node, like HAProxy's `slowstart`. Such a node is still catching up, owns no keys, and
 * has a cold JIT. With its full share of traffic, all callers of a busy client would end up waiting for it.
 */
import { SLOW_START_MS } from '../../core/defaults.js';
import { hashText } from '../../core/hash.js';
import type { ProcessId } from '../../core/register/ballot.js';

/** The initial fraction of keys. It is above 0 so that the client notices when the node starts to serve requests. */
const SHARE_LEAST = 0.01;
const BUCKETS = 1_000;

export class SlowStart {
  readonly #incarnations = new Map<string, string>();
  /** When each node's slow start ends. */
  readonly #endsMs = new Map<string, number>();
  #lastEndsMs = -Infinity;

  /** Returns whether any node is in slow start. */
  isActive(nowMs: number): boolean {
    return nowMs < this.#lastEndsMs;
  }

  /** Records a node's hello message. A new incarnation means a restart, which begins a slow start. */
  recordHello({ node, incarnation }: ProcessId, nowMs: number): void {
    if ((this.#incarnations.get(node) ?? incarnation) !== incarnation) this.#begin(node, nowMs);
    this.#incarnations.set(node, incarnation);
  }

  /** Restarts the ramp of a node that is still refusing requests. */
  refused(node: string, nowMs: number): void {
    if (this.#leftMs(node, nowMs) > 0) this.#begin(node, nowMs);
  }

  /** Returns whether calls for this key should avoid the node. The node's set of keys only grows during the ramp. */
  shouldAvoid(node: string, key: string, nowMs: number): boolean {
    const leftMs = this.#leftMs(node, nowMs);
    if (leftMs <= 0) return false;
    // The ramp is quadratic, because calls are most expensive just after a restart.
    const share = (1 - leftMs / SLOW_START_MS) ** 2 + SHARE_LEAST;
    return (hashText(key) % BUCKETS) / BUCKETS >= share;
  }

  #begin(node: string, nowMs: number): void {
    this.#lastEndsMs = nowMs + SLOW_START_MS;
    this.#endsMs.set(node, this.#lastEndsMs);
  }

  #leftMs(node: string, nowMs: number): number {
    return (this.#endsMs.get(node) ?? -Infinity) - nowMs;
  }
}
