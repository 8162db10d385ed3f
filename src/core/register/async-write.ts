/** What a replica can tell about an asynchronous write from its own record (docs/protocol.md rule 33). */
import { isNoBallot, type Ballot, type Micros } from './ballot.js';
import { isSuperseded } from './mutation.js';
import type { Mutation, Operation } from './operation.js';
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

/** Returns the write at ONE that created the state's value, unless there is none or the window has forgotten it. */
export function writeOf({ version, value, encoding, expiresAt, window }: State, node: string): Operation | undefined {
  // Only such a write has its ID as its version. Deduplication ignores the ID's node.
  const id = { time: version.time, node, incarnation: version.incarnation, sub: 0 };
  const entry = window.find(id);
  if (entry === undefined) return undefined;
  const ttlMs = expiresAt === 0 ? 0 : Math.max(1, Math.round((expiresAt - id.time) / 1_000));
  const mutation: Mutation =
    value === null ? { kind: 'delete', expect: null } : { kind: 'put', value, encoding, ttlMs, expect: null };
  return { id, form: 'lww', mutation, fingerprint: entry.fingerprint };
}

/** Returns the write at ONE that a replica discards when it replaces `before`, if that write can still be applied. */
export function discardedWrite(
  { state }: ReplicaRecord,
  after: ReplicaRecord,
  node: string,
  now: Micros,
): Operation | undefined {
  if (state === null || state.isDamaged || state.lww || after.state === null) return undefined;
  const operation = writeOf(state, node);
  return operation !== undefined && prospectOf(after, operation, now) === 'new' ? operation : undefined;
}
