/** Adapts the size of background batches to the rate of a link. */

/** How long a batch should take. Other traffic on the link can wait this long behind it. */
const TARGET_MS = 1_000;
/** The most that the size shrinks in one step, so that a single stall does not collapse it. */
const SHRINK_FACTOR_MAX = 8;

/** Returns the size limit of the next batch, in the unit of `size`, after a batch with that limit took `tookMs`. */
export function nextBatchSize(size: number, tookMs: number, { min, max }: { min: number; max: number }): number {
  const factor = Math.min(2, Math.max(1 / SHRINK_FACTOR_MAX, TARGET_MS / tookMs));
  return Math.min(max, Math.max(min, Math.round(size * factor)));
}
