/**
 * The clock used for expiry. A brief forward jump of the wall clock would delete values early, so a node that is more
 * than the maximum skew (D in docs/protocol.md rule 1) ahead of the cluster's median uses the median instead. Peer
 * clocks are tracked against the monotonic clock, which does not jump.
 */
import type { Micros } from '../register/ballot.js';

export class MedianClock {
  /** Each peer's wall clock minus the local monotonic clock. */
  readonly #offsets = new Map<string, Micros>();
  #medianOffset = Infinity;

  /** @param bound - the maximum clock skew */
  constructor(private readonly bound: Micros) {}

  /** Records a peer's clock reading, with the local wall and monotonic times at that moment. */
  heard(peer: string, clock: Micros, physical: Micros, monotonicMs: number): void {
    this.#offsets.set(peer, clock - monotonicMs * 1_000);
    const offsets = [...this.#offsets.values(), physical - monotonicMs * 1_000].sort((a, b) => a - b);
    this.#medianOffset = offsets[(offsets.length - 1) >> 1]!;
  }

  at(physical: Micros, monotonicMs: number): Micros {
    const common = monotonicMs * 1_000 + this.#medianOffset;
    return physical > common + this.bound ? Math.round(common) : physical;
  }
}
