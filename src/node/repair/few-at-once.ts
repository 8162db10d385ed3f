/** Runs `work` for each item with bounded concurrency, then calls `whenAll`. */
export function fewAtOnce<T>(
  items: readonly T[],
  atOnce: number,
  /** Must call `done` exactly once, possibly synchronously. */
  work: (item: T, done: () => void) => void,
  whenAll: () => void,
): void {
  let next = 0;
  let underWay = 0;
  let isStarting = false;
  const ended = (): void => {
    underWay -= 1;
    start();
  };
  const start = (): void => {
    if (isStarting) return;
    isStarting = true;
    while (underWay < atOnce && next < items.length) {
      next += 1;
      underWay += 1;
      work(items[next - 1]!, ended);
    }
    isStarting = false;
    if (underWay === 0) whenAll();
  };
  start();
}
