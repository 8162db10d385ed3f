/** Fewer sampled requests than this give no useful estimate. */
export const SAMPLES_MIN = 10;

/** Returns the estimate, or undefined if it rests on too few samples. */
export function ifEnoughSamples<T>(samples: number, estimate: T): T | undefined {
  return samples < SAMPLES_MIN ? undefined : estimate;
}
