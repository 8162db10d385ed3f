/** Returns the median, or NaN for an empty array. */
export function median(values: readonly number[]): number {
  return quantile(values, 0.5);
}

/** Returns the linearly interpolated quantile (`share` is 0 to 1), or NaN for an empty array. */
export function quantile(values: readonly number[], share: number): number {
  const sorted = [...values].sort((a, b) => a - b);
  const at = (sorted.length - 1) * share;
  const [low, high] = [sorted[Math.floor(at)] ?? NaN, sorted[Math.ceil(at)] ?? NaN];
  return low + (high - low) * (at - Math.floor(at));
}
