/** Runs one spike of the demo load at a time, and keeps the figures of the latest. */
import { invalidArgument, messageOf } from '../core/errors.js';
import type { SpikeView } from './api.js';
import type { ConsoleCluster } from './ports.js';

export class DemoSpike {
  view: SpikeView | undefined;
  #abort: AbortController | undefined;

  constructor(private readonly cluster: Pick<ConsoleCluster, 'spike'>) {}

  /** Returns at once, so that other operator actions need not wait for the spike. */
  start(): void {
    if (this.view?.isRunning === true) throw invalidArgument('A spike is already running. Wait until it has ended.');
    this.view = { isRunning: true, timeline: [] };
    const { signal } = (this.#abort = new AbortController());
    const update = (change: Partial<SpikeView>): void => {
      if (!signal.aborted) this.view = { ...this.view!, ...change };
    };
    this.cluster.spike(update, signal).then(
      () => update({ isRunning: false }),
      (error: unknown) => update({ isRunning: false, problem: messageOf(error) }),
    );
  }

  stop(): void {
    if (this.view?.isRunning !== true) return;
    this.#abort?.abort();
    this.view = { ...this.view, isRunning: false, problem: 'The spike was stopped.' };
  }
}
