import type { DiskFault } from '../../ports/chaos.js';
import type { Clock } from '../../ports/clock.js';
import type { Expiry, LoggedStore, Store, StoreBatch } from '../../ports/store.js';

const HEALTHY: DiskFault = { stalled: false, writeDelayMs: 0 };

interface DelayedWrite {
  /** When to pass the write to the real store, on the monotonic clock. */
  readonly dueMs: number;
  readonly deliver: () => void;
}

/**
 * Wraps a store to simulate a slow or stalled disk. Delayed writes queue in memory unacknowledged, so killing the
 * process loses them like a power failure before fsync. Reads are not delayed.
 */
export class FaultyStore implements LoggedStore {
  #fault = HEALTHY;
  #delayedWrites: DelayedWrite[] = [];
  #isTimerSet = false;

  constructor(
    private readonly real: LoggedStore,
    private readonly clock: Clock,
  ) {}

  get position(): number {
    return this.real.position;
  }

  get files(): Store['files'] {
    return this.real.files;
  }

  get mayBeDamaged(): Store['mayBeDamaged'] {
    return this.real.mayBeDamaged;
  }

  get summary(): Store['summary'] {
    return this.real.summary;
  }

  get stall(): string | undefined {
    return this.real.stall;
  }

  limitRetries(): void {
    this.real.limitRetries?.();
  }

  isKnownAbsent(key: string): boolean {
    return this.real.isKnownAbsent?.(key) === true;
  }

  get fault(): DiskFault {
    return this.#fault;
  }

  get heldWrites(): number {
    return this.#delayedWrites.length;
  }

  set(fault: DiskFault): void {
    this.#fault = fault;
    this.#deliverDueWrites();
  }

  write(batch: StoreBatch, done: (error: Error | null) => void): void {
    this.#delayWrite(() => this.real.write(batch, done));
  }

  forgetExpiries(expiries: readonly Expiry[], done: (error: Error | null) => void): void {
    this.#delayWrite(() => this.real.forgetExpiries(expiries, done));
  }

  readonly read: Store['read'] = (...asked) => this.real.read(...asked);
  readonly readHeaders: Store['readHeaders'] = (...asked) => this.real.readHeaders(...asked);
  readonly headers: Store['headers'] = (...asked) => this.real.headers(...asked);
  readonly scan: Store['scan'] = (...asked) => this.real.scan(...asked);
  readonly metadata: Store['metadata'] = (...asked) => this.real.metadata(...asked);
  readonly expiring: Store['expiring'] = (...asked) => this.real.expiring(...asked);

  /** Flushes the delayed writes, as a graceful shutdown must. */
  close(): Promise<void> {
    this.set(HEALTHY);
    return this.real.close();
  }

  #delayWrite(deliver: () => void): void {
    const { stalled, writeDelayMs } = this.#fault;
    if (!stalled && writeDelayMs === 0 && this.#delayedWrites.length === 0) deliver();
    else {
      this.#delayedWrites.push({ dueMs: this.clock.monotonicMs() + writeDelayMs, deliver });
      this.#deliverDueWrites();
    }
  }

  /** Passes on the writes that are due, in order, or all writes if the fault has been cleared. */
  #deliverDueWrites(): void {
    const { stalled, writeDelayMs } = this.#fault;
    if (stalled) return;
    const nowMs = this.clock.monotonicMs();
    while (this.#delayedWrites.length > 0 && (writeDelayMs === 0 || this.#delayedWrites[0]!.dueMs <= nowMs))
      this.#delayedWrites.shift()!.deliver();
    const next = this.#delayedWrites[0];
    if (next === undefined || this.#isTimerSet) return;
    this.#isTimerSet = true;
    this.clock.setTimer(next.dueMs - nowMs, () => {
      this.#isTimerSet = false;
      this.#deliverDueWrites();
    });
  }
}
