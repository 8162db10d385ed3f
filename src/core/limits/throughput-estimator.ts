/** Estimates the throughput of large values under saturation, to predict how long the next one will take. */

/** The time constant of the moving average. Long enough to smooth out batching. */
const DECAY_MS = 2_000;
/** The safety factor on predicted transfer times: few values take longer than this multiple of the average. */
const SPREAD = 2;

export class ThroughputEstimator {
  #inFlight = 0;
  /** The start of the current measurement interval; undefined while the load is too low to measure. */
  #sinceMs: number | undefined;
  #seenBytes = 0;
  #doneBytes = 0;
  #tookMs = 0;

  /** @param busyBytes - the bytes in flight below which throughput reflects demand instead of capacity */
  constructor(private readonly busyBytes: number) {}

  get inFlightBytes(): number {
    return this.#inFlight;
  }

  began(bytes: number, nowMs: number): void {
    this.#inFlight += bytes;
    if (this.#inFlight >= this.busyBytes) this.#sinceMs ??= nowMs;
  }

  ended(bytes: number, nowMs: number): void {
    this.#inFlight -= bytes;
    if (this.#sinceMs === undefined) return;
    const elapsedMs = nowMs - this.#sinceMs;
    const remembered = Math.exp(-elapsedMs / DECAY_MS);
    this.#doneBytes = this.#doneBytes * remembered + bytes;
    this.#tookMs = this.#tookMs * remembered + elapsedMs;
    this.#seenBytes += bytes;
    this.#sinceMs = nowMs;
    if (this.#inFlight < this.busyBytes) this.#forget();
  }

  /**
   * Returns an upper estimate, in milliseconds, of the time to finish `bytes` queued behind `waitingBytes`. Returns 0
   * if too little has been measured.
   */
  msFor(bytes: number, waitingBytes = 0): number {
    if (this.#seenBytes < 2 * this.busyBytes) return 0;
    return ((waitingBytes + (this.#inFlight + bytes) * SPREAD) * this.#tookMs) / this.#doneBytes;
  }

  /** Discards the throughput measurements, which may be out of date by the next busy period. */
  #forget(): void {
    this.#sinceMs = undefined;
    this.#seenBytes = 0;
    this.#doneBytes = 0;
    this.#tookMs = 0;
  }
}
