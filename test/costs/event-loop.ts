/** Runs simulated events one at a time. Simulated time stands still during real I/O, which keeps a run deterministic. */
import { setImmediate as flushPromises } from 'node:timers/promises';
import { TimingScheduler } from '../sim/cluster/timing-scheduler.js';

/** Long enough that all other work of the same instant comes first, and too short to count as a round trip. */
const DISK_MS = 2 ** -16;
const RUN_MS_MAX = 600_000;

export class EventLoop {
  readonly scheduler = new TimingScheduler();
  #io: Promise<void> | void = undefined;

  /** Schedules a disk operation. No other event runs until it has ended. */
  onDisk(operation: () => Promise<void> | void): void {
    this.scheduler.after(DISK_MS, undefined, () => void (this.#io = operation()));
  }

  sleep(ms: number): Promise<void> {
    return new Promise((resolve) => this.scheduler.atTime(ms, undefined, resolve));
  }

  /** Advances the simulation until `result` has settled. */
  async run<T>(result: Promise<T>): Promise<T> {
    const state = { isSettled: false };
    const end = (): void => void (state.isSettled = true);
    result.then(end, end);
    for (await flushPromises(); !state.isSettled; await flushPromises()) {
      const event = this.scheduler.next();
      if (event === undefined || event.dueMs > RUN_MS_MAX) throw new Error('the simulated workload does not finish');
      event.run();
      await this.#io;
    }
    return result;
  }
}
