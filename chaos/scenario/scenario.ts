/** The types of a parsed scenario. */
import type { Policy } from '../../src/core/policy.js';
import type { NamedClient } from '../link-endpoints.js';
import type { WorkloadName } from '../workloads.js';
import type { Action } from './actions.js';

export interface Scenario {
  /** The scenario's file name without its extension. */
  readonly name: string;
  readonly title: string;
  readonly about: string;
  readonly nodes: number;
  /** The zones, to which the nodes are assigned round-robin. */
  readonly zones?: readonly string[];
  /** Round-trip times between the zones, such as `60ms,eu:us=80ms`. */
  readonly zoneLatency?: string;
  /** Additional clients that run the workloads and that faults can name. */
  readonly clients?: readonly NamedClient[];
  /** The replication factor. */
  readonly replicas: number;
  /** The policies to run the scenario under, one at a time, unless the user selects one. */
  readonly policies: readonly Policy[];
  /** Nodes whose replicas may converge late. The final comparison of replicas leaves them out. */
  readonly late?: readonly string[];
  readonly workloads: readonly WorkloadName[];
  /** The duration of the run. Running with another duration scales all step times. */
  readonly seconds: number;
  /** The steps, sorted by start time. */
  readonly steps: readonly Step[];
}

export interface Step {
  readonly line: number;
  readonly atMs: number;
  /** The fault's duration. If undefined, it lasts until `heal` or the end of the run. */
  readonly forMs: number | undefined;
  readonly action: Action;
}

/** Returns the scenario with its step times scaled to a run of `seconds`. */
export function scaleToDuration(scenario: Scenario, seconds: number): Scenario {
  const factor = seconds / scenario.seconds;
  const steps = scenario.steps.map((step) => ({
    ...step,
    atMs: Math.round(step.atMs * factor),
    forMs: step.forMs === undefined ? undefined : Math.round(step.forMs * factor),
  }));
  return { ...scenario, seconds, steps };
}
