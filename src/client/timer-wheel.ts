/**
 * A hashed timing wheel (Varghese and Lauck, 1987) for call timeouts. Scheduling and cancelling are O(1), and the
 * client needs only one timer for any number of calls.
 */
import type { Clock, Timer } from '../ports/clock.js';

/** The resolution of the wheel: an entry expires up to this much later than scheduled. */
export const TICK_MS = 10;
/** The number of slots in the timing wheel, chosen so that one revolution outlasts the default call timeout. */
const SLOTS = 1024;

/** A node of an intrusive circular linked list. It is in at most one list, whose owner manages the fields. */
export class ListEntry {
  dueTick = 0;
  before: ListEntry | null = null;
  after: ListEntry | null = null;
}

export class TimerWheel<T extends ListEntry> {
  /** Each slot is a circular list with a sentinel head. */
  readonly #slots = Array.from({ length: SLOTS }, createCircularList);
  /** Every entry due up to this tick has expired. */
  #tick = 0;
  #count = 0;
  #timer: Timer | null = null;
  #polledMs = 0;
  #isStopped = false;

  /** @param expired - also receives the time up to which all replies that had arrived have been read */
  constructor(
    private readonly clock: Clock,
    private readonly expired: (entry: T, polledMs: number) => void,
  ) {}

  /** Schedules or reschedules the entry to expire at `atMs` on the monotonic clock. */
  schedule(entry: T, atMs: number): void {
    if (entry.before !== null) this.cancel(entry);
    if (this.#count === 0) this.#tick = Math.floor(this.clock.monotonicMs() / TICK_MS);
    entry.dueTick = Math.max(Math.ceil(atMs / TICK_MS), this.#tick + 1);
    link(entry, this.#slots[entry.dueTick % SLOTS]!);
    this.#count += 1;
    this.#arm();
  }

  cancel(entry: T): void {
    if (entry.before === null) return;
    unlink(entry);
    this.#count -= 1;
  }

  /** Stops the wheel permanently. Remaining entries never expire. */
  stop(): void {
    this.#isStopped = true;
    this.#timer?.cancel();
    this.#timer = null;
  }

  #arm(): void {
    if (!this.#isStopped) this.#timer ??= this.clock.setTimer(TICK_MS, this.#deferSweep);
  }

  /**
   * Defers expiring timers, so that replies that arrived while the process was busy are handled before their timeouts.
   * Handling them takes time in which more replies arrive, so the sweep uses the time from before.
   */
  readonly #deferSweep = (): void => {
    this.#polledMs = this.clock.monotonicMs();
    this.clock.defer(this.#sweep);
  };

  readonly #sweep = (): void => {
    if (this.#timer === null) return;
    this.#timer = null;
    const target = Math.floor(this.#polledMs / TICK_MS);
    const late: T[] = [];
    for (let tick = Math.max(this.#tick + 1, target - SLOTS + 1); tick <= target; tick += 1) {
      this.#collectExpired(this.#slots[tick % SLOTS]!, target, late);
    }
    this.#tick = Math.max(this.#tick, target);
    for (const entry of late) this.expired(entry, this.#polledMs);
    if (this.#count > 0) this.#arm();
  };

  #collectExpired(head: ListEntry, target: number, late: T[]): void {
    for (let entry = head.after!; entry !== head;) {
      const next = entry.after!;
      if (entry.dueTick <= target) {
        this.cancel(entry as T);
        late.push(entry as T);
      }
      entry = next;
    }
  }
}

/** Returns the sentinel head of an empty circular list. */
export function createCircularList(): ListEntry {
  const head = new ListEntry();
  head.before = head;
  head.after = head;
  return head;
}

/** Appends an entry to a circular list. */
export function link(entry: ListEntry, head: ListEntry): void {
  const last = head.before!;
  entry.before = last;
  entry.after = head;
  last.after = entry;
  head.before = entry;
}

export function unlink(entry: ListEntry): void {
  entry.before!.after = entry.after;
  entry.after!.before = entry.before;
  entry.before = null;
  entry.after = null;
}
