/** Tracks the tour's changes to the cluster, so that they can be undone after any step. */
import { permanentRefusal } from '../../core/errors.js';
import type { Policy } from '../../core/policy.js';
import type { SavedPolicy } from '../ports.js';
import type { TourCluster } from './step-types.js';

export class TourUndo {
  /** Wrapper around the cluster that records the changes made by the steps. */
  readonly stage: TourCluster;
  #isPartitioned = false;
  #policy: { readonly before: Policy; readonly now: Policy } | undefined;
  #isAborted = false;

  constructor(
    private readonly cluster: TourCluster,
    private readonly savedPolicy: SavedPolicy | undefined,
  ) {
    this.stage = {
      nodes: cluster.nodes,
      clock: cluster.clock,
      caller: (node) => this.#clusterUnlessAborted().caller(node),
      isolate: async (apart) => {
        const here = this.#clusterUnlessAborted();
        this.#isPartitioned = true;
        await here.isolate(apart);
      },
      heal: async () => {
        await this.#clusterUnlessAborted().heal();
        this.#isPartitioned = false;
      },
      changePolicy: (policy) => this.#changePolicy(policy),
      operator: {
        policy: () => this.#clusterUnlessAborted().operator.policy(),
        conflicts: (limit) => this.#clusterUnlessAborted().operator.conflicts(limit),
      },
    };
  }

  /** Aborts the running step by making its next cluster call throw. */
  abort(): void {
    this.#isAborted = true;
  }

  /** Undoes the tour's changes, but keeps a policy that an operator set meanwhile. Safe to retry after a failure. */
  async undo(): Promise<void> {
    if (this.#isPartitioned) await this.cluster.heal();
    this.#isPartitioned = false;
    if (this.#policy === undefined) return;
    const { before, now } = this.#policy;
    const { policy } = await this.cluster.operator.policy();
    if (policy === now && policy !== before) await this.cluster.changePolicy(before);
    await this.savedPolicy?.clear();
    this.#policy = undefined;
  }

  async #changePolicy(policy: Policy): Promise<void> {
    const cluster = this.#clusterUnlessAborted();
    const before = this.#policy?.before ?? (await cluster.operator.policy()).policy;
    // Save the original policy first, in case the process exits right after the change.
    await this.savedPolicy?.write(before);
    this.#policy = { before, now: policy };
    await cluster.changePolicy(policy);
  }

  #clusterUnlessAborted(): TourCluster {
    if (!this.#isAborted) return this.cluster;
    throw permanentRefusal('UNAVAILABLE', 'The tour was closed.');
  }
}
