/** The interface between the overload benchmark and a store with its load generators. */
import type { SpikeCounts, SpikePlan } from '../../chaos/measure/spike.js';
import type { OverloadName } from '../load/overload-workloads.js';

interface Connection {
  /** `light` puts and gets a few keys of its own. */
  readonly workload: OverloadName | 'light';
  readonly clients: number;
  /** Numbers the new keys and operation IDs, so that no two generators or steps share one. */
  readonly serials: { readonly first: number; readonly stride: number };
}

interface Utilization {
  /** The event loop's utilization, from 0 to 1. Absent for a generator without an event loop. */
  readonly utilization?: number;
}

/** A process that sends load. It runs one call of these methods at a time. */
export interface Generator {
  /** Replaces the process's clients with new ones, which take the calls in turn. */
  connect(connection: Connection): Promise<unknown>;
  closedLoop(concurrency: number, measureMs: number): Promise<{ readonly opsPerSecond: number }>;
  spike(plan: SpikePlan): Promise<SpikeCounts & Utilization>;
}

/** A new cluster of three servers. Disposing of it also stops its generators. */
export interface OverloadedStore extends AsyncDisposable {
  /** Whether one generator process can use only one core. */
  readonly isSingleThreaded: boolean;
  preload(): Promise<void>;
  startGenerator(): Generator;
}

export interface DataSet {
  readonly keys: number;
  readonly seed: number;
}
