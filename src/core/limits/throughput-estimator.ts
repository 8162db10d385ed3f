/** Estimates the throughput of large values under saturation, to predict how long the next one will take. */

/** The time constant of the moving average. Long enough to smooth out batching. */
const DECAY_MS = 2_000;
/** The safety factor on predicted transfer times: few values take longer than this multiple of the average. */
const SAFETY_FACTOR = 2;

export class ThroughputEstimator {
  #inFlight = 0;
  /** The start of the current measurement interval; undefined while the load is too low to measure. */
  #intervalStartMs: number | undefined;
  #measuredBytes = 0;
  #decayedBytes = 0;
  #decayedElapsedMs = 0;

  /** @param busyBytes - the bytes in flight below which throughput reflects demand instead of capacity */
  constructor(private readonly busyBytes: number) {}

  get inFlightBytes(): number {
    return this.#inFlight;
  }

  began(bytes: number, nowMs: number): void {
    this.#inFlight += bytes;
    if (this.#inFlight >= this.busyBytes) this.#intervalStartMs ??= nowMs;
  }

  ended(bytes: number, nowMs: number): void {
    this.#inFlight -= bytes;
    if (this.#intervalStartMs === undefined) return;
    const elapsedMs = nowMs - this.#intervalStartMs;
    const remembered = Math.exp(-elapsedMs / DECAY_MS);
    this.#decayedBytes = this.#decayedBytes * remembered + bytes;
    this.#decayedElapsedMs = this.#decayedElapsedMs * remembered + elapsedMs;
    this.#measuredBytes += bytes;
    this.#intervalStartMs = nowMs;
    if (this.#inFlight < this.busyBytes) this.#resetMeasurements();
  }

  /**
   * Returns an upper estimate, in milliseconds, of the time to finish `bytes` queued behind `waitingBytes`. Returns 0
   * if too little has been measured.
   */
  msFor(bytes: number, waitingBytes = 0): number {
    if (this.#measuredBytes < 2 * this.busyBytes) return 0;
    return ((waitingBytes + (this.#inFlight + bytes) * SAFETY_FACTOR) * this.#decayedElapsedMs) / this.#decayedBytes;
  }

  /** Discards the throughput measurements, which may be out of date by the next busy period. */
  #resetMeasurements(): void {
    this.#intervalStartMs = undefined;
    this.#measuredBytes = 0;
    this.#decayedBytes = 0;
    this.#decayedElapsedMs = 0;
  }
}
