/** What a replica can tell about an asynchronous write from its own record (docs/protocol.md rule 33). */
import { isNoBallot, type Ballot, type Micros } from './ballot.js';
import { isSuperseded } from './mutation.js';
import { makeOperation, type Operation } from './operation.js';
import type { ReplicaRecord } from './register.js';
import type { State } from './state.js';

/** `undecided` means that only consensus can tell, as for a retry. */
type Prospect = 'new' | 'superseded' | 'undecided';

/** @param record - raised to the replica's ballot floor */
export function prospectOf({ state, maxOpTime }: ReplicaRecord, operation: Operation, now: Micros): Prospect {
  const { id } = operation;
  if (id.time > maxOpTime) return state?.isDamaged === true ? 'undecided' : 'new';
  if (state === null || state.isDamaged || state.window.find(id) !== undefined) return 'undecided';
  if (isSuperseded(state, operation, now)) return 'superseded';
  return state.blind || id.time <= state.windowFloor ? 'undecided' : 'new';
}

/**
 * Returns the ballot to report for a write whose own ballot is not known yet, but is at least `accepted`. The result is
 * older than the write's version, which tells a session to look for the write itself (see seen-state.ts).
 */
export function ballotBound(accepted: Ballot, id: Ballot): Ballot {
  if (isNoBallot(accepted)) return { ...id, time: 1 };
  return accepted.time < id.time ? accepted : { ...id, time: id.time - 1 };
}

/** The inverse of `lwwState`. */
export function operationOf(id: Ballot, { value, encoding, expiresAt }: State): Operation {
  if (value === null) return makeOperation(id, 'lww', { kind: 'delete', expect: null });
  const ttlMs = expiresAt === 0 ? 0 : Math.round((expiresAt - id.time) / 1_000);
  return makeOperation(id, 'lww', { kind: 'put', value, encoding, ttlMs, expect: null });
}
