/** Waits for a key to change by watching it. Falls back to polling if the watch is unavailable. */
import { keyAfter } from '../../core/scan/key-range.js';
import { pause } from '../calls/aborts.js';
import type { Watcher } from '../watch/watcher.js';
import type { LockContext } from './lock.js';

export const POLL_MS = 250;

export class ChangeWaiter {
  #watch: Watcher | undefined;
  #hasStarted = false;
  #isWatching = false;
  #hasChanged = false;
  #wake: (() => void) | undefined;
  /** Lets the watch read the next change. Until then, changes cost no reads. */
  #resume: (() => void) | undefined;

  constructor(
    private readonly context: LockContext,
    private readonly key: string,
  ) {}

  get hasStarted(): boolean {
    return this.#hasStarted;
  }

  /** Waits up to `maxMs` for the key to change. Returns immediately if it has changed since the previous call. */
  async wait(maxMs: number, signal: AbortSignal | undefined): Promise<void> {
    if (!this.#hasStarted) void this.#watchKey();
    this.#hasStarted = true;
    if (!this.#hasChanged) {
      this.#resume?.();
      const changed = new Promise<void>((resolve) => (this.#wake = resolve));
      await pause(this.context.clock, this.#isWatching ? maxMs : Math.min(maxMs, POLL_MS), signal, changed);
    }
    this.#hasChanged = false;
  }

  close(): void {
    void this.#watch?.return();
  }

  async #watchKey(): Promise<void> {
    try {
      this.#watch = this.context.calls.watch({ from: this.key, to: keyAfter(this.key) });
      await this.#watch.begun;
      this.#isWatching = true;
      // Wake the waiter once before any event arrives, in case the key changed before the watch was established.
      do {
        this.#hasChanged = true;
        this.#wake?.();
        await new Promise<void>((resolve) => (this.#resume = resolve));
      } while ((await this.#watch.next()).done !== true);
    } catch {
      // The watch failed, so fall back to polling. A persistent error will surface in the polling reads.
    }
    this.#isWatching = false;
  }
}
