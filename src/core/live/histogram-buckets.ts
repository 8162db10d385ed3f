/** The bucket layout shared by all latency histograms: log-linear, as in HdrHistogram. */

interface BucketOptions {
  /** The resolution: 1,000 measures in microseconds. */
  readonly unitsPerMs: number;
  /** Each power of two is split into 2^precisionBits buckets, which bounds the relative error. */
  readonly precisionBits: number;
  /** Durations of 2^rangeBits units or more go in the last bucket. */
  readonly rangeBits: number;
}

const UINT32_RANGE = 2 ** 32;

export class HistogramBuckets {
  readonly count: number;
  readonly #bucketsPerPowerOfTwo: number;
  readonly #durationMaxUnits: number;

  constructor(private readonly options: BucketOptions) {
    this.#bucketsPerPowerOfTwo = 1 << options.precisionBits;
    this.#durationMaxUnits = 2 ** options.rangeBits - 1;
    this.count = (options.rangeBits - options.precisionBits + 1) * this.#bucketsPerPowerOfTwo;
  }

  /** Returns the bucket of a duration. Negative durations count as 0. */
  indexOf(durationMs: number): number {
    const units = durationMs > 0 ? Math.min(this.#durationMaxUnits, durationMs * this.options.unitsPerMs) : 0;
    if (units < this.#bucketsPerPowerOfTwo) return units | 0;
    // The bit operations below need 32-bit values, so halve a larger duration and add the number of buckets per power
    // of two.
    if (units >= UINT32_RANGE) return this.#bucketsPerPowerOfTwo + this.indexOf(units / 2 / this.options.unitsPerMs);
    const shift = 31 - Math.clz32(units) - this.options.precisionBits;
    return shift * this.#bucketsPerPowerOfTwo + (units >>> shift);
  }

  /** Returns the bucket's exclusive upper bound, in units. */
  upperBound(bucket: number): number {
    const perOctave = this.#bucketsPerPowerOfTwo;
    if (bucket < perOctave) return bucket + 1;
    return ((bucket % perOctave) + perOctave + 1) * 2 ** (Math.floor(bucket / perOctave) - 1);
  }

  /** Returns the upper bound, in milliseconds, of the bucket that contains quantile `q`. `total` must be above 0. */
  quantileMs(counts: ArrayLike<number>, total: number, q: number): number {
    let left = Math.max(1, Math.ceil(q * total));
    let bucket = 0;
    for (left -= counts[0]!; left > 0; left -= counts[bucket]!) bucket += 1;
    return this.upperBound(bucket) / this.options.unitsPerMs;
  }
}
