/**
 * Chooses between synchronous and thread pool reads of a file. A synchronous read from the page cache costs a fraction
 * of a thread pool call, but one from disk blocks the event loop. The pool is therefore used while many reads are slow.
 */

/**
 * A read that takes longer than this, plus the time to copy its bytes into new memory, probably waited for the disk.
 */
const SLOW_READ_MS = 0.08;
const COPIED_BYTES_PER_MS = 512 * 1024;
/** The weight of the latest read in the moving share of slow reads, and the share above which the pool is used. */
const SMOOTHING = 1 / 16;
const SLOW_SHARE_MAX = 1 / 4;
/** While the pool is used, one read in this many is synchronous, to notice when the data is cached again. */
const PROBE_PERIOD = 32;

export class SlowReads {
  #slowShare = 0;
  #reads = 0;

  /** Call once for each read. */
  prefersPool(): boolean {
    return this.#slowShare > SLOW_SHARE_MAX && ++this.#reads % PROBE_PERIOD !== 0;
  }

  /** Records a synchronous read. */
  record(tookMs: number, bytes: number): void {
    const isSlow = tookMs > SLOW_READ_MS + bytes / COPIED_BYTES_PER_MS;
    this.#slowShare += SMOOTHING * (Number(isSlow) - this.#slowShare);
  }
}
