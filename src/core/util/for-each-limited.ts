/** Runs `work` for each item with bounded concurrency, then calls `whenAll`. */
export function forEachLimited<T>(
  items: readonly T[],
  concurrency: number,
  /** Must call `done` exactly once, possibly synchronously. */
  work: (item: T, done: () => void) => void,
  whenAll: () => void,
): void {
  let next = 0;
  let inFlight = 0;
  let isStarting = false;
  const ended = (): void => {
    inFlight -= 1;
    start();
  };
  const start = (): void => {
    if (isStarting) return;
    isStarting = true;
    while (inFlight < concurrency && next < items.length) {
      next += 1;
      inFlight += 1;
      work(items[next - 1]!, ended);
    }
    isStarting = false;
    if (inFlight === 0) whenAll();
  };
  start();
}
