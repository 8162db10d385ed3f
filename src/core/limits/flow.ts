/** The work of one sender in a work queue: how much is in flight, and what waits in arrival order. */

/** A request as a work queue sees it. The queue manages the mutable fields. */
export interface Work {
  /** In the units of work-cost.ts. */
  readonly cost: number;
  isWaiting: boolean;
  /** The work in flight when this request started, including itself. */
  concurrency: number;
}

/** The array is compacted when more than this many slots, and more than half of all slots, are empty. */
const EMPTY_SLOTS_MAX = 1024;

export class Flow<T extends Work> {
  inFlightCount = 0;
  inFlightCost = 0;
  waitingCount = 0;
  waitingCost = 0;
  #items: (T | undefined)[] = [];
  #head = 0;

  /** The request that has waited longest. */
  get first(): T | undefined {
    return this.#items[this.#head];
  }

  get waiting(): T[] {
    return this.#items.filter((item): item is T => item?.isWaiting === true);
  }

  add(item: T): void {
    item.isWaiting = true;
    this.#items.push(item);
    this.waitingCount += 1;
    this.waitingCost += item.cost;
  }

  /** Removes a waiting request. Its slot is freed once it reaches the front. */
  remove(item: T): void {
    item.isWaiting = false;
    this.waitingCount -= 1;
    this.waitingCost = this.waitingCount === 0 ? 0 : this.waitingCost - item.cost;
    while (this.first?.isWaiting === false) this.#items[this.#head++] = undefined;
    const isMostlyEmpty = this.#head > EMPTY_SLOTS_MAX && this.#head > this.#items.length / 2;
    if (!isMostlyEmpty && this.waitingCount > 0) return;
    this.#items = this.#items.slice(this.#head);
    this.#head = 0;
  }
}
