/** The proposer's inputs, and the actions that it returns for node/requests/slow-path to perform. */
import type { Seed } from './adopt-state.js';
import type { Ballot, Micros, ProcessId } from './ballot.js';
import type { Operation } from './operation.js';
import type { State } from './state.js';
import type { RetainedOutcomes } from './retained-outcomes.js';

export interface ProposerOptions {
  readonly self: ProcessId;
  /** The ids of the key's replicas in hash ring order, including this node. */
  readonly replicas: readonly string[];
  readonly operations: readonly Operation[];
  /** For each operation, whether an earlier attempt of this coordinator may have applied it. */
  readonly mayHaveApplied?: readonly boolean[] | undefined;
  /** True at consistency level ALL: after a majority has accepted, wait for the remaining replicas too (rule 10). */
  readonly waitForAll: boolean;
  /** Makes this process the next owner, even if the primary promises (rule 7c). */
  readonly takesOwnership?: boolean | undefined;
  readonly windowSize: number;
  readonly lifetime: Micros;
  /** Returns the retained outcomes that a state derived from `base` starts from. Default: none. */
  readonly retainedAfter?: ((base: State) => RetainedOutcomes | null) | undefined;
  /** The maximum clock skew (D in docs/protocol.md rule 1). */
  readonly clockBound: Micros;
  /** A state supplied by repair, which is adopted if it is newer than those of the replicas. */
  readonly seed?: Seed | undefined;
  /** The replica being repaired. The prepare round waits for its promise (rule 16). */
  readonly requiredReplica?: string | undefined;
  /** The number of promises required. Defaults to a majority; a policy change requires all (rule 19). */
  readonly promises?: number | undefined;
}

export type Step =
  /**
   * Send an accept to every replica, the local one first. `base` is the ballot of the state that the proposal builds
   * on, or NO_BALLOT.
   */
  | {
      readonly do: 'accept';
      readonly ballot: Ballot;
      readonly state: State;
      readonly above: Ballot;
      readonly base: Ballot;
    }
  /**
   * Send a prepare. `above` is the existing ballot to exceed; citing it lets replicas allow a ballot that is ahead of
   * their clocks (rule 1).
   */
  | { readonly do: 'prepare'; readonly ballot: Ballot; readonly above: Ballot }
  /** The round failed. Retry with a new ballot after a random backoff, unless the deadline has passed. */
  | { readonly do: 'retry' }
  | { readonly do: 'finish' };

/** Why a proposer ended without its batch being chosen. */
export type ProposerFailure = 'unavailable' | 'skew' | 'alarm' | 'timeout' | 'damaged';
