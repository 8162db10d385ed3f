/**
 * Per-peer repair watermarks: every local write up to a peer's watermark has reached that peer or been replaced there.
 * Conflict detection uses them to avoid reporting keys that were simply overwritten while this node was down.
 *
 * A complete anti-entropy comparison advances the watermark to just below its `youngFrom`. An older write that arrives
 * later was not compared, so it lowers the watermark again.
 */
import type { Micros } from '../register/ballot.js';

export class RepairWatermarks {
  readonly #watermarks: Map<string, Micros>;
  readonly #pendingWatermarks = new Map<string, Micros>();
  #highestWatermark: Micros;

  /** @param watermarks - the persisted watermarks, by peer id */
  constructor(watermarks: Readonly<Record<string, Micros>> = {}) {
    this.#watermarks = new Map(Object.entries(watermarks));
    this.#highestWatermark = Math.max(0, ...this.#watermarks.values());
  }

  /** Records the start of a comparison that may skip ballots at or after `youngFrom`. */
  comparisonBegins(peer: string, youngFrom: Micros): void {
    this.#pendingWatermarks.set(peer, youngFrom - 1);
    this.#highestWatermark = Math.max(this.#highestWatermark, youngFrom - 1);
  }

  /** Advances the peer's watermark if the comparison repaired every difference (`complete`). */
  comparisonEnds(peer: string, complete: boolean): void {
    const mark = this.#pendingWatermarks.get(peer);
    this.#pendingWatermarks.delete(peer);
    if (complete && mark !== undefined) this.#watermarks.set(peer, Math.max(mark, this.#watermarks.get(peer) ?? 0));
  }

  /**
   * Moves each peer's "repaired up to" time back before a newly accepted write, which that peer may lack. The sender
   * `from` is exempt. Returns true on a change, which the caller must persist atomically with the write.
   */
  accepted(time: Micros, from: string | null): boolean {
    if (time > this.#highestWatermark) return false;
    const lowered = lowerWatermarks(this.#watermarks, time - 1, from);
    lowerWatermarks(this.#pendingWatermarks, time - 1, from);
    return lowered;
  }

  /**
   * Returns the time up to which local writes have reached all of a key's other replicas; 0 if one was never compared.
   */
  until(replicas: readonly string[], self: string): Micros {
    let until = Infinity;
    for (const replica of replicas) if (replica !== self) until = Math.min(until, this.#watermarks.get(replica) ?? 0);
    return until;
  }

  /** Returns the watermarks in their stored form. */
  toJSON(): Record<string, Micros> {
    return Object.fromEntries(this.#watermarks);
  }
}

function lowerWatermarks(watermarks: Map<string, Micros>, to: Micros, except: string | null): boolean {
  let changed = false;
  for (const [peer, mark] of watermarks) {
    if (peer === except || mark <= to) continue;
    watermarks.set(peer, to);
    changed = true;
  }
  return changed;
}
