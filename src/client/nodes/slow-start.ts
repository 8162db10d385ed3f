/**
 * A node that has started anew is behind, owns no key and runs code that is not compiled. With its whole share at once, all
 * callers of a busy client end up waiting for it. So it gets its keys little by little, as with `slowstart` of HAProxy.
 */
import { SLOW_START_MS } from '../../core/defaults.js';
import { hashText } from '../../core/hash.js';
import type { ProcessId } from '../../core/register/ballot.js';

/** It is asked for some keys from the first moment: how else would it be known that it takes part? */
const SHARE_LEAST = 0.01;
const PLACES = 1_000;

export class SlowStart {
  readonly #incarnations = new Map<string, string>();
  /** When the slow start of each node ends, and the last of them. */
  readonly #endsMs = new Map<string, number>();
  #lastEndsMs = -Infinity;

  /** False: no node is spared. */
  isUnderWay(nowMs: number): boolean {
    return nowMs < this.#lastEndsMs;
  }

  /** This process has said hello. */
  met({ node, incarnation }: ProcessId, nowMs: number): void {
    if ((this.#incarnations.get(node) ?? incarnation) !== incarnation) this.#begin(node, nowMs);
    this.#incarnations.set(node, incarnation);
  }

  /** It does not take part yet: its time counts from when it does. */
  refused(node: string, nowMs: number): void {
    if (this.#leftMs(node, nowMs) > 0) this.#begin(node, nowMs);
  }

  /** Whether others are asked first for this key. A key that the node has got stays with it. */
  spares(node: string, key: string, nowMs: number): boolean {
    const leftMs = this.#leftMs(node, nowMs);
    if (leftMs <= 0) return false;
    // Slowly at first, while each call costs it most.
    const share = (1 - leftMs / SLOW_START_MS) ** 2 + SHARE_LEAST;
    return (hashText(key) % PLACES) / PLACES >= share;
  }

  #begin(node: string, nowMs: number): void {
    this.#lastEndsMs = nowMs + SLOW_START_MS;
    this.#endsMs.set(node, this.#lastEndsMs);
  }

  #leftMs(node: string, nowMs: number): number {
    return (this.#endsMs.get(node) ?? -Infinity) - nowMs;
  }
}
