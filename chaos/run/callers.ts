/** Runs workloads in concurrent closed loops until stopped. */
import { setTimeout as sleep } from 'node:timers/promises';
import { SeededRandom } from '../measure/seeded-random.js';
import type { Client } from '../../src/client/client.js';
import type { HistoryEvent } from '../history.js';
import { recordHistory } from '../record-history.js';
import type { Workload } from '../workload.js';

interface CallersOptions {
  /** Clients by group name: a node id for one pinned to that node, and `any` or a scenario's name for the others. */
  readonly clients: ReadonlyMap<string, Client>;
  /** The workloads to run. Each client runs each workload in a separate concurrent loop. */
  readonly workloads: readonly Workload[];
  readonly seed: number;
  /** Mean pause between calls, in milliseconds. */
  readonly pauseMs: number;
  /** Pause after a failed call, in milliseconds. */
  readonly failurePauseMs?: number;
  readonly into: HistoryEvent[];
}

/** Pause after a failed call, so that fast rejections do not dominate the history. */
const PAUSE_AFTER_FAILURE_MS = 25;

export class Callers {
  readonly #callerLoops: Promise<void>[] = [];
  readonly #failurePauseMs: number;
  #stopping = false;

  constructor({ clients, workloads, seed, pauseMs, failurePauseMs = PAUSE_AFTER_FAILURE_MS, into }: CallersOptions) {
    this.#failurePauseMs = failurePauseMs;
    let number = 0;
    for (const [name, client] of clients) {
      for (const workload of workloads) {
        number += 1;
        const process = `${name}.${workload.name}`;
        const random = new SeededRandom(seed * 1_000 + number);
        const recorded = recordHistory(client, { into, process });
        let labels = 0;
        const label = (): string => `${process}.${(labels += 1)}`;
        this.#callerLoops.push(this.#run(workload, { client: recorded, random, label }, pauseMs));
      }
    }
  }

  /** Stops the callers and waits for the calls in flight. */
  async stop(): Promise<void> {
    this.#stopping = true;
    await Promise.all(this.#callerLoops);
  }

  async #run(workload: Workload, caller: Parameters<Workload['step']>[0], pauseMs: number): Promise<void> {
    while (!this.#stopping) {
      try {
        await workload.step(caller);
        await sleep(2 * pauseMs * caller.random.unit());
      } catch {
        // The failure is already recorded in the history.
        await sleep(this.#failurePauseMs);
      }
    }
  }
}

/** Returns the client group from a process name, such as `n1` from `n1.register`. */
export function clientGroupOf(process: string): string {
  return process.slice(0, process.indexOf('.'));
}
