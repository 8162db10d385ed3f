import type { Ballot } from '../../../src/core/register/ballot.js';
import {
  makeOperation,
  type Expectation,
  type ReplicationForm,
  type Operation,
} from '../../../src/core/register/operation.js';
import { State, type StateFields } from '../../../src/core/register/state.js';
import type { Version } from '../../../src/core/register/version.js';

export const CLIENT = { node: 'client', incarnation: 'c11e'.repeat(4) };

export function bytes(text: string): Uint8Array {
  return new TextEncoder().encode(text);
}

export function text(value: Uint8Array | null): string | null {
  return value === null ? null : new TextDecoder().decode(value);
}

export function ballotAt(time: number, node = 'n1', sub = 0): Ballot {
  return { time, node, incarnation: node.padEnd(16, '0').replace(/[^0-9a-f]/g, '1'), sub };
}

export interface PutOptions {
  readonly form?: ReplicationForm;
  readonly expect?: Expectation | Version | null;
  readonly ttlMs?: number;
}

export function putOperation(opTime: number, value: string, options: PutOptions = {}): Operation {
  const { form = 'consensus', expect = null, ttlMs = 0 } = options;
  const id = { ...CLIENT, time: opTime, sub: 0 };
  return makeOperation(id, form, { kind: 'put', value: bytes(value), encoding: 'bytes', ttlMs, expect });
}

export function deleteOperation(opTime: number, options: Omit<PutOptions, 'ttlMs'> = {}): Operation {
  const { form = 'consensus', expect = null } = options;
  return makeOperation({ ...CLIENT, time: opTime, sub: 0 }, form, { kind: 'delete', expect });
}

/** Returns a copy of the state with some fields replaced. */
export function stateWith(state: State, changes: Partial<StateFields>): State {
  const { version, value, encoding, expiresAt, owner, blind, lww, window, windowFloor } = state;
  return new State({ version, value, encoding, expiresAt, owner, blind, lww, window, windowFloor, ...changes });
}
