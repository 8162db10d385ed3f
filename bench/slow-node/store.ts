/** The interface between the slow node benchmark and a store. */
import type { SpikeCounts, SpikePlan } from '../../chaos/measure/spike.js';
import type { DataSet } from '../overload/generator.js';
import type { FaultyNode } from './faults.js';
import type { SlowDisk } from './slow-disk.js';

export interface StoreSetup extends DataSet {
  /** Holds the data of the faulty node. The other nodes use the real disk. */
  readonly disk: SlowDisk | undefined;
  /** Whether the links pass through proxies. */
  readonly hasProxies: boolean;
}

/** A cluster of three nodes with its keys, and one client. The first node gets the fault. */
export interface RunningStore extends Pick<FaultyNode, 'delayLinks'> {
  readonly faultyPid: number;
  /** Makes the first node the leader or a follower, as the step requires, unless it already is. */
  assignRole?(): Promise<void>;
  /** Offers the mix of gets, overwrites and inserts. */
  offer(plan: SpikePlan): Promise<SpikeCounts>;
}

/** Registers the function that stops a part of a cluster. The parts are stopped in reverse order. */
export type Defer = (stop: () => PromiseLike<unknown>) => void;
