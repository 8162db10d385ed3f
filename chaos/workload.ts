/** The interface between a chaos run and its workloads. */
import type { Client } from '../src/client/client.js';
import type { Verdict } from './checkers/verdict.js';
import type { SeededRandom } from './measure/seeded-random.js';
import type { RecordedClient } from './record-history.js';

/** A sequential caller, with one call in flight at a time. */
export interface Caller {
  readonly client: RecordedClient;
  readonly random: SeededRandom;
  /** Returns a value that is unique within the run, so that checkers can tell writes apart. */
  readonly label: () => string;
}

export interface Workload {
  readonly name: string;
  /** All keys that the workload uses. The run reads each of them at the end. */
  readonly keys: readonly string[];
  /** Makes one call or a short sequence of calls. It may reject; failures are recorded in the history. */
  step(caller: Caller): Promise<unknown>;
  /**
   * Writes one of `keys` at ONE, which is safe only under PC/EC. It has callers of its own, because those of
   * `step` wait for a majority just when a node is cut off and such a write is delayed.
   */
  writeAtOne?(caller: Caller, key: string): Promise<unknown>;
  /** Starts checks that the history cannot show. The returned function ends them, once the cluster has healed. */
  observe?(client: Client): Promise<() => Promise<Verdict[]>>;
}
