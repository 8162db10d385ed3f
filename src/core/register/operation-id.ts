/**
 * Opaque string forms of an operation's identity. A unary retry sends the operation id. A handle, used by `resolve`,
 * adds a hash of the key, because looking the operation up under another key would wrongly report "not applied".
 */
import { isWellFormedBallot, type Ballot } from './ballot.js';
import { hashText } from '../util/hash.js';
import type { ReplicationForm } from './operation.js';

export interface OperationIdentity {
  readonly id: Ballot;
  readonly form: ReplicationForm;
}

const FORM_LETTERS: Readonly<Record<ReplicationForm, string>> = { consensus: 'c', blind: 'b', lww: 'l' };
const HANDLE_PATTERN = /^op:([0-9a-f]{8})\.(.*)$/s;
const HANDLE_PREFIX = 'op:';

export function formatOperationId({ id, form }: OperationIdentity): string {
  return `${id.time.toString(36)}.${FORM_LETTERS[form]}.${id.incarnation}.${encodeURIComponent(id.node)}`;
}

/** Parses the output of {@link formatOperationId}. Returns undefined if it is malformed. */
export function parseOperationId(text: string): OperationIdentity | undefined {
  const match = /^([0-9a-z]{1,11})\.([cbl])\.([0-9a-f]{16})\.([^.].*)$/.exec(text);
  const [, time = '', letter, incarnation = '', node = ''] = match ?? [];
  const form = (Object.keys(FORM_LETTERS) as ReplicationForm[]).find((name) => FORM_LETTERS[name] === letter);
  const id = { time: parseInt(time, 36), node: decodeName(node), incarnation, sub: 0 };
  return form === undefined || !isWellFormedBallot(id) ? undefined : { id, form };
}

export function formatHandle(key: string, operation: OperationIdentity): string {
  const id = formatOperationId(operation);
  return `${HANDLE_PREFIX}${handleChecksum(key, id).toString(16).padStart(8, '0')}.${id}`;
}

/** Distinguishes an operation handle from a caller's idempotency key. */
export function isHandle(text: string): boolean {
  return text.startsWith(HANDLE_PREFIX);
}

/** Returns undefined if the handle is malformed, was altered or belongs to another key. */
export function parseHandle(key: string, text: string): OperationIdentity | undefined {
  const [, hash = '', rest = ''] = HANDLE_PATTERN.exec(text) ?? [];
  return parseInt(hash, 16) === handleChecksum(key, rest) ? parseOperationId(rest) : undefined;
}

function handleChecksum(key: string, id: string): number {
  return hashText(`${key}\0${id}`);
}

function decodeName(text: string): string {
  try {
    return decodeURIComponent(text);
  } catch {
    return '';
  }
}
