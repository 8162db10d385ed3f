/** Types for the tour's steps and the cluster that they run on. */
import type { Policy } from '../../core/policy.js';
import type { PinnedClient, Operator } from '../ports.js';

export interface TourCluster {
  readonly nodes: readonly string[];
  /** Returns a client that sends all its requests to the given node. */
  caller(node: string): PinnedClient;
  /** Cuts every link between these nodes and the others. */
  isolate(nodes: readonly string[]): Promise<void>;
  heal(): Promise<void>;
  changePolicy(policy: Policy): Promise<void>;
  readonly operator: Pick<Operator, 'policy' | 'conflicts'>;
  readonly clock: { monotonicMs(): number };
}

/** An observed result, as text and as machine-readable figures. */
export interface TourFact {
  readonly text: string;
  /** Whether to display the result as a warning. */
  readonly isWarning: boolean;
  readonly figures: Readonly<Record<string, string | number | boolean | null>>;
}

export interface TourStep {
  readonly title: string;
  /** Introductory text that explains the step. */
  readonly lead: string;
  perform(stage: TourCluster, state: TourState): Promise<TourFact[]>;
}

/** State passed from one step to later steps. */
export interface TourState {
  /** A key that is replicated on the isolated node. */
  key?: string;
  /** The values written on the two sides of the partition. */
  sides?: { readonly alone: string; readonly others: string };
}
