/**
 * Simulates one key's replicas under random schedules, tracking true causality as the oracle for conflict detection.
 */
import { adopt } from '../../../src/core/register/adopt-state.js';
import { compareBallots, isNoBallot, NO_BALLOT, successor, type Ballot } from '../../../src/core/register/ballot.js';
import { classifyOverwrite, type ConflictVerdict, type AcceptedState } from '../../../src/core/repair/conflicts.js';
import { applyOperations, lwwState } from '../../../src/core/register/mutation.js';
import type { PromiseReply } from '../../../src/core/register/peer-message.js';
import {
  accept,
  emptyRecord,
  highestBallotOf,
  prepare,
  type ReplicaRecord,
} from '../../../src/core/register/register.js';
import type { State } from '../../../src/core/register/state.js';
import { formatVersion, NO_VERSION, sameVersion } from '../../../src/core/register/version.js';
import { ballotAt, putOperation } from '../register/operations.js';
import { formatBallot } from '../../sim/checkers/transcript.js';

export type ModelStep =
  | { readonly kind: 'lww'; readonly coordinator: number; readonly reaches: readonly number[] }
  | {
      readonly kind: 'consensus' | 'identity';
      readonly prepares: readonly number[];
      readonly reaches: readonly number[];
    }
  | { readonly kind: 'owner'; readonly coordinator: number; readonly reaches: readonly number[] }
  | { readonly kind: 'repair'; readonly from: number; readonly to: number };

export interface Judgement {
  readonly fate: ConflictVerdict;
  /** Whether the node that coordinated the winning write had seen the losing write. */
  readonly known: boolean;
  /** True for an LWW write that any replica accepted, or a consensus write that a majority accepted. */
  readonly acknowledged: boolean;
  readonly what: string;
}

interface Event {
  readonly loser: AcceptedState;
  readonly winner: AcceptedState;
  readonly fate: ConflictVerdict;
}

const CONTEXT = { now: 1e9, clockBound: 1e9, floor: NO_BALLOT };

export class PartitionModel {
  readonly #records: ReplicaRecord[];
  readonly #windowSize: number;
  /** For each ballot, the versions in its causal history, including its own. */
  readonly #lineage = new Map<string, ReadonlySet<string>>();
  readonly #accepts = new Map<string, Set<number>>();
  readonly #latencyVersions = new Set<string>();
  readonly #versionsOf = new Map<string, string>();
  readonly #events: Event[] = [];
  #time = 0;

  constructor(replicas: number, windowSize: number) {
    this.#records = Array.from({ length: replicas }, () => emptyRecord(NO_BALLOT));
    this.#windowSize = windowSize;
  }

  run(step: ModelStep): void {
    this.#time += 10;
    switch (step.kind) {
      case 'lww':
        this.#latency(step.coordinator, step.reaches);
        break;
      case 'consensus':
        this.#round(step.prepares, step.reaches, true);
        break;
      case 'identity':
        this.#round(step.prepares, step.reaches, false);
        break;
      case 'owner':
        this.#owner(step.coordinator, step.reaches);
        break;
      case 'repair': {
        const { accepted, state } = this.#records[step.from]!;
        if (state !== null) this.#deliver(step.to, { ballot: accepted, state }, null);
      }
    }
  }

  judgements(): Judgement[] {
    return this.#events.map(({ loser, winner, fate }) => {
      const version = formatVersion(loser.state.version);
      const chosen = [...this.#accepts].some(
        ([ballot, at]) => at.size * 2 > this.#records.length && this.#versionsOf.get(ballot) === version,
      );
      return {
        fate,
        known: this.#lineage.get(formatBallot(winner.ballot))!.has(version),
        // Rewriting the current state of a key that has no value creates no write that could be lost.
        acknowledged: !sameVersion(loser.state.version, NO_VERSION) && (chosen || this.#latencyVersions.has(version)),
        what: `${formatBallot(loser.ballot)} under ${formatBallot(winner.ballot)}`,
      };
    });
  }

  #latency(coordinator: number, reaches: readonly number[]): void {
    const operation = putOperation(this.#time, `v${this.#time}`, { form: 'lww' });
    const held = { ballot: operation.id, state: lwwState(operation) };
    const base = this.#records[coordinator]!.accepted;
    this.#made(held, base);
    this.#latencyVersions.add(formatVersion(held.state.version));
    for (const replica of new Set([coordinator, ...reaches])) this.#deliver(replica, held, base);
  }

  #round(prepares: readonly number[], reaches: readonly number[], writes: boolean): void {
    const ballot = ballotAt(this.#time, 'n1');
    const promises: PromiseReply[] = [];
    for (const replica of prepares) {
      const record = this.#records[replica]!;
      const result = prepare(record, ballot, CONTEXT);
      if (result.kind !== 'changed') return;
      this.#records[replica] = result.record;
      const { accepted, state, maxOpTime } = record;
      promises.push({ kind: 'promised', accepted, state, maxOpTime, incarnation: '', floor: NO_BALLOT });
    }
    const { accepted, base } = adopt(promises);
    const state = writes ? this.#put(base, ballot) : base;
    this.#made({ ballot, state }, accepted);
    for (const replica of reaches) this.#deliver(replica, { ballot, state }, isNoBallot(accepted) ? null : accepted);
  }

  /** Simulates writes that skip the prepare round: successive ballots of one process, each built on its local state. */
  #owner(coordinator: number, reaches: readonly number[]): void {
    const { accepted, promised, state } = this.#records[coordinator]!;
    if (state === null || state.blind || accepted.node !== 'n1') return;
    const ballot = successor(accepted);
    // A ballot has only one owner, so its successor must not have been used yet.
    if (compareBallots(promised, ballot) > 0 || this.#lineage.has(formatBallot(ballot))) return;
    const held = { ballot, state: this.#put(state, ballot) };
    this.#made(held, accepted);
    for (const replica of new Set([coordinator, ...reaches])) this.#deliver(replica, held, null);
  }

  #put(base: State, ballot: Ballot): State {
    const operation = putOperation(this.#time - 1, `v${this.#time}`);
    const context = { ballot, owner: null, now: this.#time, windowSize: this.#windowSize, lifetime: 1e9 };
    return applyOperations(base, [operation], context).state;
  }

  #made({ ballot, state }: AcceptedState, base: Ballot): void {
    const known = this.#lineage.get(formatBallot(base)) ?? [];
    this.#lineage.set(formatBallot(ballot), new Set([...known, formatVersion(state.version)]));
    this.#versionsOf.set(formatBallot(ballot), formatVersion(state.version));
  }

  #deliver(replica: number, winner: AcceptedState, base: Ballot | null): void {
    const before = this.#records[replica]!;
    const result = accept(before, winner.ballot, winner.state, CONTEXT);
    if (result.kind !== 'changed') return;
    this.#records[replica] = result.record;
    const name = formatBallot(winner.ballot);
    this.#accepts.set(name, (this.#accepts.get(name) ?? new Set()).add(replica));
    if (before.state === null || compareBallots(highestBallotOf(result.record), before.accepted) <= 0) return;
    const loser = { ballot: before.accepted, state: before.state };
    const verdict = classifyOverwrite(loser, winner, { settledUntil: 0, base, isLive: false });
    this.#events.push({ loser, winner, fate: verdict });
  }
}
