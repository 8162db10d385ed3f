/** Sample records and states for store and codec tests. */
import { randomBytes } from 'node:crypto';
import { NO_BALLOT, type Ballot } from '../../src/core/register/ballot.js';
import { OpWindow } from '../../src/core/register/op-window.js';
import type { ReplicaRecord } from '../../src/core/register/register.js';
import { State, type StateFields } from '../../src/core/register/state.js';
import { versionOf } from '../../src/core/register/version.js';
import { RetainedOutcomes, type RetainedOutcome } from '../../src/core/register/retained-outcomes.js';

export const INCARNATION = '00c0ffee00c0ffee';
export const TIME = 1_760_000_000_000_000;

export function ballotAt(time: number, sub = 0): Ballot {
  return { time: TIME + time, node: 'n1', incarnation: INCARNATION, sub };
}

export function windowOf(size: number): OpWindow {
  let window = OpWindow.EMPTY;
  for (let i = 0; i < size; i += 1) {
    const entry = {
      opTime: TIME + i,
      opIncarnation: INCARNATION,
      fingerprint: i,
      applied: i % 2 === 0,
      existed: i % 3 === 0,
      afterLww: i % 5 === 0,
      version: versionOf(ballotAt(i), 0),
    };
    window = window.append(entry, size, 0).window;
  }
  return window;
}

export function retainedOutcomeAt(time: number): RetainedOutcome {
  const retention = { idempotencyKey: `order-${time}`, recorder: INCARNATION };
  return { ...windowOf(1).entries()[0]!, ...retention, opTime: TIME + time, counter: time };
}

export function retainedOf(count: number): RetainedOutcomes {
  let retained = new RetainedOutcomes(TIME);
  for (let time = 1; time <= count; time += 1) retained = retained.with(retainedOutcomeAt(time), TIME);
  return retained;
}

export function stateOf(fields: Partial<StateFields> = {}): State {
  return new State({
    version: versionOf(ballotAt(1), 0),
    value: new Uint8Array([1, 2, 3]),
    encoding: 'bytes',
    expiresAt: 0,
    owner: { node: 'n1', incarnation: INCARNATION },
    blind: false,
    lww: false,
    window: windowOf(1),
    windowFloor: TIME,
    ...fields,
  });
}

export function recordOf(fields: Partial<StateFields> = {}, time = 1): ReplicaRecord {
  const accepted = ballotAt(time);
  const state = stateOf({ version: versionOf(accepted, 0), ...fields });
  return { promised: accepted, accepted, state, maxOpTime: state.opTimeMax };
}

export function textRecord(text: string): ReplicaRecord {
  return recordOf({ value: new TextEncoder().encode(text) });
}

export const tombstone = recordOf({ value: null });
export const promiseOnly: ReplicaRecord = { promised: ballotAt(7), accepted: NO_BALLOT, state: null, maxOpTime: 5 };

/** Converts a record to plain data for deepEqual, without its cached encoding. */
export function plain(record: ReplicaRecord | undefined): unknown {
  if (record?.state === null || record === undefined) return record;
  const { state } = record;
  const value = state.value === null ? null : Buffer.from(state.value).toString('base64');
  // `value` and `window` are getters, so they must be copied explicitly.
  return { ...record, state: Object.assign({}, state, { value, window: state.window.entries() }) };
}

export function textOf(record: ReplicaRecord | undefined): string | undefined {
  const value = record?.state?.value;
  return value === undefined || value === null ? undefined : new TextDecoder().decode(value);
}

export const recordKinds: readonly (readonly [string, ReplicaRecord])[] = [
  ['a promise without a state', promiseOnly],
  ['a record with a promise above its accepted ballot', { ...recordOf(), promised: ballotAt(9, 3) }],
  ['an accepted record without a promise', { ...recordOf(), promised: NO_BALLOT }],
  ['a tombstone', tombstone],
  ['a value that expires', recordOf({ expiresAt: TIME + 60_000_000 })],
  ['a state with the lww and blind flags', recordOf({ lww: true, blind: true, owner: null })],
  ['a state owned by another node', recordOf({ owner: { node: 'knöt-東', incarnation: 'ffffffffffffffff' } })],
  ['an empty deduplication window', recordOf({ window: OpWindow.EMPTY })],
  ['a full deduplication window', recordOf({ window: windowOf(16) })],
  ['a tombstone with retained outcomes', recordOf({ value: null, retained: retainedOf(2) })],
  ['a large value with retained outcomes', recordOf({ value: new Uint8Array(600), retained: retainedOf(2) })],
  ['a msgpack value', recordOf({ encoding: 'msgpack' })],
  ['an empty value', recordOf({ value: new Uint8Array(0) })],
  ['a value of one mebibyte', recordOf({ value: new Uint8Array(randomBytes(1024 * 1024)) })],
  ['a version with the maximum batch index', recordOf({ version: { ...versionOf(ballotAt(1, 0xffff_ffff), 0xffff) } })],
];

export const oddKeys = [
  'a',
  'aa',
  'aa\0',
  'ab',
  'm',
  'mformat',
  'q',
  'r',
  'rr',
  's',
  'sx',
  '\0',
  '\u0001',
  '\u007f',
  'é',
  '€',
  '\ud7ff',
  '\uffff',
  '😀',
  '\u{10ffff}',
  'k'.repeat(1024),
  `${'k'.repeat(1023)}l`,
  '€'.repeat(341),
];
