import type { Timer } from '../../ports/clock.js';
import type { RepairContext } from './context.js';

/** Base class for periodic background tasks, which run while the node is a voter. */
export abstract class PeriodicTask<Deps extends { readonly context: RepairContext }> {
  #timer: Timer | undefined;
  /**
   * True until the node becomes a voter, because a node that may have lost data must not take part in repairs
   * (docs/protocol.md rule 2).
   */
  protected isStopped = true;

  constructor(protected readonly deps: Deps) {}

  start(): void {
    this.isStopped = false;
    this.begin();
  }

  protected abstract begin(): void;

  /** Cancels the next run. Operations in flight finish normally. */
  stop(): void {
    this.isStopped = true;
    this.cancelNext();
  }

  protected cancelNext(): void {
    this.#timer?.cancel();
  }

  /** Schedules the next run, unless the task is stopped. Only the latest timer is tracked. */
  protected later(ms: number, run: () => void): void {
    if (!this.isStopped) this.#timer = this.deps.context.clock.setTimer(ms, run);
  }
}
