/** Weighted fair queueing between the kinds of traffic that share one rate limit. */
import { createCircularList, link, ListEntry, unlink } from '../timer-wheel.js';

/**
 * A kind of traffic with its own queue.
 * - `application`: single calls.
 * - `batch`, `scan`: the entries of batches and the pages of scans.
 * - `watch`, `cache`: the reads of watches, and background refreshes of the near cache.
 * - `lock`, `lease`: acquiring a lock, and renewing or releasing it.
 * - `outcome`: calls that establish whether a write was applied.
 */
export type TrafficClass = 'application' | 'batch' | 'scan' | 'watch' | 'cache' | 'lock' | 'lease' | 'outcome';

/** The share of lease renewals relative to any other class, because a late renewal loses the lock. */
const LEASE_WEIGHT = 16;

export class FairQueueEntry extends ListEntry {
  constructor(
    readonly traffic: TrafficClass,
    readonly cost: number,
  ) {
    super();
  }
}

interface Backlog {
  readonly ring: ListEntry;
  size: number;
  cost: number;
  /** The virtual time from which the first entry accumulates its share. */
  start: number;
}

/** FIFO within a class. Between classes, the entry with the earliest virtual finish time is first. */
export class FairQueue<T extends FairQueueEntry> {
  size = 0;
  /** Holds only classes that have entries. */
  readonly #backlogs = new Map<TrafficClass, Backlog>();
  #virtualTime = 0;

  get first(): T | undefined {
    let best: Backlog | undefined;
    for (const backlog of this.#backlogs.values())
      if (best === undefined || virtualFinishTime(backlog) < virtualFinishTime(best)) best = backlog;
    return best?.ring.after as T | undefined;
  }

  sizeOf(traffic: TrafficClass): number {
    return this.#backlogs.get(traffic)?.size ?? 0;
  }

  costOf(traffic: TrafficClass): number {
    return this.#backlogs.get(traffic)?.cost ?? 0;
  }

  add(entry: T, end: 'front' | 'back' = 'back'): void {
    const backlog = this.#backlogs.get(entry.traffic) ?? {
      ring: createCircularList(),
      size: 0,
      cost: 0,
      start: this.#virtualTime,
    };
    this.#backlogs.set(entry.traffic, backlog);
    link(entry, end === 'back' ? backlog.ring : backlog.ring.after!);
    backlog.size += 1;
    backlog.cost += entry.cost;
    this.size += 1;
  }

  /** Removes the first entry and charges its cost to its class. */
  shift(): T | undefined {
    const entry = this.first;
    if (entry === undefined) return undefined;
    const backlog = this.#backlogs.get(entry.traffic)!;
    backlog.start = virtualFinishTime(backlog);
    this.#virtualTime = Math.max(this.#virtualTime, backlog.start);
    this.delete(entry);
    return entry;
  }

  /** Removes an entry without charging its class. */
  delete(entry: T): void {
    const backlog = this.#backlogs.get(entry.traffic)!;
    unlink(entry);
    backlog.size -= 1;
    backlog.cost -= entry.cost;
    this.size -= 1;
    if (backlog.size === 0) this.#backlogs.delete(entry.traffic);
  }
}

function virtualFinishTime({ ring, start }: Backlog): number {
  const { cost, traffic } = ring.after as FairQueueEntry;
  return start + (traffic === 'lease' ? cost / LEASE_WEIGHT : cost);
}
