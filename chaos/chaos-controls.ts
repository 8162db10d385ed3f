/** Sets the network faults of a running cluster. A new setting replaces the previous one of the same kind. */
import { confirmed, type ChaosTarget, type Fault } from './faults/fault.js';
import {
  bandwidth,
  type BandwidthOptions,
  latency,
  type LatencyOptions,
  expandLinks,
  resets,
  type ResetOptions,
} from './faults/link-faults.js';
import { cutsOf, partition } from './faults/partition.js';
import { isSameLink, type DirectedLink, type PlacedToxic } from './network.js';
import { healAllFaults } from './heal-cluster.js';

const PARTITION_LABEL = 'partition';
/** The name under which each type of Toxiproxy fault (toxic) is installed on the proxies. */
const LABEL_BY_TOXIC_TYPE = { latency: 'latency', bandwidth: 'bandwidth', reset_peer: 'resets' } as const;

export class ChaosControls {
  constructor(private readonly target: ChaosTarget) {}

  /** Applies the partition and restores all links that the expression does not cut. */
  async partition(expression: string): Promise<void> {
    const fault = partition(this.target, expression, PARTITION_LABEL);
    const cuts = cutsOf(this.target, expression);
    await this.#removeToxics('timeout', (way) => !cuts.some((cut) => isSameLink(cut, way)));
    await confirmed(fault);
  }

  /** Removes all partitions and leaves other faults in place. */
  join(): Promise<void> {
    return this.#removeToxics('timeout', () => true);
  }

  /** Cuts one direction of a link, keeping existing cuts. */
  async cut(from: string, to: string): Promise<void> {
    await confirmed(partition(this.target, `${from} > ${to}`, PARTITION_LABEL));
  }

  /** Removes all faults from one direction of a link. */
  async healLink(from: string, to: string): Promise<void> {
    await this.target.network.remove(undefined, from, to);
  }

  /** Sets the added latency of one direction of a link; 0 removes it. */
  latency(options: Omit<LatencyOptions, 'label'>): Promise<void> {
    return this.#replaceFault('latency', options, options.ms === 0 ? undefined : latency);
  }

  /** Sets the bandwidth limit of one direction of a link; Infinity removes it. */
  bandwidth(options: Omit<BandwidthOptions, 'label'>): Promise<void> {
    return this.#replaceFault('bandwidth', options, options.kbPerSecond === Infinity ? undefined : bandwidth);
  }

  /** Resets the connections that carry data in one direction of a link. */
  resets(options: Omit<ResetOptions, 'label'>): Promise<void> {
    return this.#replaceFault('reset_peer', options, resets);
  }

  /** Removes all faults; see {@link healAllFaults}. */
  async heal(): Promise<void> {
    await healAllFaults(this.target);
  }

  async #replaceFault<T extends DirectedLink>(
    type: keyof typeof LABEL_BY_TOXIC_TYPE,
    options: T,
    make: ((target: ChaosTarget, options: T & { readonly label: string }) => Fault) | undefined,
  ): Promise<void> {
    // Build the fault first, so that invalid options throw before anything changes.
    const fault = make?.(this.target, { ...options, label: LABEL_BY_TOXIC_TYPE[type] });
    const pairs = expandLinks(options.from, options.to, this.target.network.parties);
    await this.#removeToxics(type, (way) => pairs.some((pair) => isSameLink(pair, way)));
    if (fault !== undefined) await confirmed(fault);
  }

  /** Removes every Toxiproxy fault (toxic) of this type from the links that `isSelected` selects. */
  async #removeToxics(type: PlacedToxic['type'], isSelected: (way: DirectedLink) => boolean): Promise<void> {
    const { network } = this.target;
    const toRemove = (await network.toxics()).filter((toxic) => toxic.type === type && isSelected(toxic));
    await Promise.all(toRemove.map(({ label, from, to }) => network.remove(label, from, to)));
  }
}
