/** Measures a remote clock against the local monotonic clock, which does not jump. */
import type { Micros } from '../register/ballot.js';

const MICROS_PER_MS = 1_000;
/** The assumed maximum drift between two clocks, in microseconds per millisecond (200 ppm). */
const MAX_DRIFT_MICROS_PER_MS = 0.2;

/** A node's clock minus our monotonic clock, in microseconds. */
export interface OffsetSample {
  /** The best estimate. */
  readonly offset: number;
  /** The lower and upper bounds of the clock offset at `takenMs`, derived from round trips to the node. */
  readonly low: number;
  readonly high: number;
  readonly takenMs: number;
  /** The smallest uncertainty (`high - low`) measured so far. */
  readonly narrowest: number;
}

/** One round trip to a node, timed on the monotonic clock. `clock` is the time that the node reported. */
export interface ClockRoundTrip {
  readonly sentMs: number;
  readonly receivedMs: number;
  readonly clock: Micros;
  /** The local wall clock at `receivedMs`. */
  readonly wallClock?: Micros;
}

/**
 * Combines what is known about a node's clock with a new reply, which proves only that the node read its clock at some
 * time during the round trip. A slow round trip moves the estimate no further than that requires. Otherwise a delayed
 * reply would set the time back, and the next last-writer-wins write would lose to an earlier one.
 */
export function refineOffset(known: OffsetSample | undefined, exchange: ClockRoundTrip): OffsetSample {
  const { sentMs, receivedMs: takenMs, clock, wallClock = NaN } = exchange;
  let low = clock - takenMs * MICROS_PER_MS;
  let high = clock - sentMs * MICROS_PER_MS;
  let kept: OffsetSample | undefined;
  if (known !== undefined) {
    const drift = driftSince(known, takenMs);
    const hasJumped = !overlaps(known.low - drift, known.high + drift, low, high);
    if (!hasJumped) {
      low = clamp(known.low - drift, low, high);
      high = clamp(known.high + drift, low, high);
      if (high - low > known.narrowest) kept = known;
    }
  }
  // A synchronized wall clock is more exact than the middle of a round trip, whose two halves can differ greatly.
  const wall = wallClock - takenMs * MICROS_PER_MS;
  const guess = overlaps(wall, wall, low, high) ? wall : (kept?.offset ?? (low + high) / 2);
  return { offset: clamp(guess, low, high), low, high, takenMs, narrowest: kept?.narrowest ?? high - low };
}

/** Returns how far the two clocks may have drifted apart since the sample was taken. */
export function driftSince({ takenMs }: OffsetSample, nowMs: number): Micros {
  return (nowMs - takenMs) * MAX_DRIFT_MICROS_PER_MS;
}

/** Returns whether two intervals overlap, allowing a millisecond for cached and rounded clock readings. */
function overlaps(from: number, to: number, low: number, high: number): boolean {
  return from <= high + MICROS_PER_MS && to >= low - MICROS_PER_MS;
}

export function clamp(value: number, low: number, high: number): number {
  return Math.min(Math.max(value, low), high);
}
