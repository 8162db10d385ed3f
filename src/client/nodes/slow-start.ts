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
  /** Since when, of the nodes that are spared. */
  readonly #sinceMs = new Map<string, number>();

  /** False: no node is spared. */
  get isUnderWay(): boolean {
    return this.#sinceMs.size > 0;
  }

  /** This process has said hello. */
  met({ node, incarnation }: ProcessId, nowMs: number): void {
    if ((this.#incarnations.get(node) ?? incarnation) !== incarnation) this.#sinceMs.set(node, nowMs);
    this.#incarnations.set(node, incarnation);
  }

  /** It does not take part yet: its time counts from when it does. */
  refused(node: string, nowMs: number): void {
    if (this.#sinceMs.has(node)) this.#sinceMs.set(node, nowMs);
  }

  /** Whether others are asked first for this key. A key that the node has got stays with it. */
  spares(node: string, key: string, nowMs: number): boolean {
    const sinceMs = this.#sinceMs.get(node);
    if (sinceMs === undefined) return false;
    // Slowly at first, while each call costs it most.
    const share = ((nowMs - sinceMs) / SLOW_START_MS) ** 2 + SHARE_LEAST;
    if (share >= 1) this.#sinceMs.delete(node);
    return (hashText(key) % PLACES) / PLACES >= share;
  }
}
