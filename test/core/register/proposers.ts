import { NO_BALLOT, type Ballot, type ProcessId } from '../../../src/core/register/ballot.js';
import { applyOperations } from '../../../src/core/register/mutation.js';
import type { Operation } from '../../../src/core/register/operation.js';
import type { PromiseReply, ReplyOrUnreachable } from '../../../src/core/register/peer-message.js';
import { Proposer, type ProposerOptions, type Step } from '../../../src/core/register/proposer.js';
import type { ReplicaRecord } from '../../../src/core/register/register.js';
import { State } from '../../../src/core/register/state.js';
import { ballotAt, putOperation } from './operations.js';

export const SELF: ProcessId = { node: 'n1', incarnation: 'a'.repeat(16) };
export const OTHER: ProcessId = { node: 'n2', incarnation: 'b'.repeat(16) };
export const THIRD: ProcessId = { node: 'n3', incarnation: 'c'.repeat(16) };

export const ACCEPTED: ReplyOrUnreachable = { kind: 'accepted' };
export const UNREACHABLE: ReplyOrUnreachable = { kind: 'unreachable' };
export const SKEW: ReplyOrUnreachable = { kind: 'skew', clock: 1 };

/** The replicas are n1, n2 and n3. n1 is the primary and the default coordinator. */
export function newProposer(operations: readonly Operation[], options: Partial<ProposerOptions> = {}): Proposer {
  return new Proposer({
    self: SELF,
    replicas: ['n1', 'n2', 'n3'],
    operations,
    waitForAll: false,
    windowSize: 8,
    lifetime: 1_000_000,
    clockBound: 500_000,
    ...options,
  });
}

/** Returns a proposer in its accept phase: n1 and n2 have promised ballot 500, both holding a put at ballot 100. */
export function accepting(operations: readonly Operation[], options: Partial<ProposerOptions> = {}): Proposer {
  const proposer = newProposer(operations, options);
  const held = promise(ballotAt(100), afterPut(ballotAt(100), 'v'));
  proposer.prepare(ballotAt(500));
  proposer.onReply(proposer.attempt, 'n1', held, 900);
  nextStep(proposer.onReply(proposer.attempt, 'n2', held, 900), 'accept');
  return proposer;
}

/** Builds the state of a put owned by n1, whose operation time is half the ballot's time. */
export function afterPut(ballot: Ballot, value: string, base = State.absent(0)): State {
  const operations = [putOperation(ballot.time / 2, value)];
  return applyOperations(base, operations, { ballot, owner: SELF, now: 900, windowSize: 8, lifetime: 1_000_000 }).state;
}

export function recordOf(accepted: Ballot, state: State): ReplicaRecord {
  return { promised: accepted, accepted, state, maxOpTime: state.opTimeMax };
}

export function promise(accepted: Ballot, state: State | null, changes: Partial<PromiseReply> = {}): PromiseReply {
  const maxOpTime = state?.opTimeMax ?? 0;
  return { kind: 'promised', accepted, state, maxOpTime, incarnation: SELF.incarnation, floor: NO_BALLOT, ...changes };
}

/** A nack from a replica that has only promised a higher ballot. */
export function refused(promised: Ballot): ReplyOrUnreachable {
  return { kind: 'nack', promised, accepted: NO_BALLOT };
}

/** A nack from a replica that has accepted a higher ballot. */
export function superseded(accepted: Ballot): ReplyOrUnreachable {
  return { kind: 'nack', promised: accepted, accepted };
}

export function nextStep<D extends Step['do']>(step: Step | undefined, expected: D): Extract<Step, { do: D }> {
  if (step?.do !== expected) throw new Error(`expected ${expected}, not ${step?.do ?? 'nothing'}`);
  return step as Extract<Step, { do: D }>;
}

/** Prepares ballot 500 with no operations, and returns the proposer's action after n2 and n3 have promised. */
export function identityRound(second: PromiseReply, third: PromiseReply): Step | undefined {
  const proposer = newProposer([]);
  proposer.prepare(ballotAt(500));
  proposer.onReply(proposer.attempt, 'n2', second, 900);
  return proposer.onReply(proposer.attempt, 'n3', third, 900);
}
