/** Estimates each peer's clock offset and round-trip time from heartbeats. */
import { CLOCK_BOUND_MS, CLOCK_WARN_MS, TOTAL_TIMEOUT_MS } from '../../core/defaults.js';
import { MedianClock } from '../../core/peers/median-clock.js';
import type { Micros } from '../../core/register/ballot.js';
import type { Clock } from '../../ports/clock.js';
import type { Log } from '../../ports/log.js';

/** Heartbeats per peer from which the lowest round-trip time is taken: one second under load. */
const ROUND_TRIPS_KEPT = 10;

interface ClockMeasurement {
  readonly roundTripMs: number;
  readonly clockOffsetMs: number;
}

export class PeerClocks {
  readonly #clock: Clock;
  readonly #log: Log;
  readonly #medianClock = new MedianClock(CLOCK_BOUND_MS * 1_000);
  readonly #roundTripsMs = new Map<string, readonly number[]>();
  readonly #measured = new Map<string, ClockMeasurement>();
  /** Peers whose last clock offset exceeded the warning threshold. */
  readonly #skewedPeers = new Set<string>();

  constructor(clock: Clock, log: Log) {
    this.#clock = clock;
    this.#log = log;
  }

  /** Records the reply to a heartbeat that was sent at `sentMs` on this node's monotonic clock. */
  heard(peer: string, sentMs: number, peerClock: Micros): void {
    const [physical, monotonicMs] = [this.#clock.physicalMicros(), this.#clock.monotonicMs()];
    const roundTripMs = monotonicMs - sentMs;
    const clockOffsetMs = (peerClock - physical) / 1_000 + roundTripMs / 2;
    // A heartbeat that was queued behind a slow transfer says little about the peer's clock.
    if (roundTripMs < TOTAL_TIMEOUT_MS)
      this.#medianClock.heard(peer, peerClock + roundTripMs * 500, physical, monotonicMs);
    this.#measured.set(peer, { roundTripMs, clockOffsetMs });
    this.#roundTripsMs.set(peer, [...(this.#roundTripsMs.get(peer) ?? []), roundTripMs].slice(-ROUND_TRIPS_KEPT));
    // The offset is only accurate to within half the round-trip time.
    const isOff = Math.abs(clockOffsetMs) - roundTripMs / 2 > CLOCK_WARN_MS;
    if (!isOff) this.#skewedPeers.delete(peer);
    else if (!this.#skewedPeers.has(peer)) {
      this.#skewedPeers.add(peer);
      this.#log.warn(
        { peer, offsetMs: Math.round(clockOffsetMs) },
        'the local and peer clocks differ; writes are rejected if the offset exceeds 500 ms',
      );
    }
  }

  /**
   * Returns the time used to decide whether a value has expired: the local clock, corrected if it is far ahead of most
   * nodes.
   */
  now(): Micros {
    return this.#medianClock.at(this.#clock.physicalMicros(), this.#clock.monotonicMs());
  }

  /**
   * Returns the peer's latest round-trip time and clock offset, or undefined if it has not answered a heartbeat yet.
   */
  measured(peer: string): ClockMeasurement | undefined {
    return this.#measured.get(peer);
  }

  /** Returns the lowest recent round-trip time, which a brief pause of either node does not raise. */
  baseRoundTripMs(peer: string): number {
    return Math.min(...(this.#roundTripsMs.get(peer) ?? [0]));
  }

  /** Returns the peer's clock minus the local clock, or 0 if the difference is within the measurement error. */
  offsetMs(peer: string): number {
    const { clockOffsetMs = 0, roundTripMs = 0 } = this.#measured.get(peer) ?? {};
    return Math.abs(clockOffsetMs) > roundTripMs ? clockOffsetMs : 0;
  }
}
