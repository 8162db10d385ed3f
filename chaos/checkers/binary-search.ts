/** Binary search: returns the first index below `last` at which the monotonic predicate holds, or else `last`. */
export function firstIndexWhere(last: number, holds: (at: number) => boolean): number {
  let low = 0;
  let high = last;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (holds(middle)) high = middle;
    else low = middle + 1;
  }
  return high;
}
