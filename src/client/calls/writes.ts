/** Validates the options of a write and chooses between the consensus and last-writer-wins paths. */
import type { Reservation } from '../../core/requests/reservation.js';
import type { Ballot } from '../../core/register/ballot.js';
import { idempotencyKeyProblem } from '../../core/idempotency/idempotency-record.js';
import type { Level } from '../../core/level.js';
import { isTtl } from '../../core/limits/key-value-limits.js';
import {
  KEEP_EXPIRY,
  readsState,
  type Expectation,
  type ReplicationForm,
  type Mutation,
} from '../../core/register/operation.js';
import { replicationFormOf, type Policy } from '../../core/policy.js';
import { parseVersion, type Version } from '../../core/register/version.js';
import { refuse } from './settings.js';
import type { MutateOptions, PutOptions } from './options.js';

/** The parameters of a write, excluding the key. */
export interface Write {
  readonly mutation: Mutation;
  readonly level: Level;
  readonly form: ReplicationForm;
  /** The idempotency key (docs/protocol.md rule 20), or null. */
  readonly idempotencyKey: string | null;
  /** For a session write, the highest ballot that the session has seen for the key. */
  readonly above: Ballot | undefined;
  readonly reservation?: Reservation | undefined;
}

/** The precondition, expiry handling and ordering constraint of a write. */
export interface WriteConditions {
  readonly expect: Expectation | null;
  readonly keepExpiry?: boolean | undefined;
  readonly above?: Ballot | undefined;
}

export const UNCONDITIONAL: WriteConditions = Object.freeze({ expect: null });

/** The cluster's policy, and the level to use if the call sets none. */
interface Defaults {
  readonly policy: Policy;
  readonly level: Level;
}

/**
 * Builds a write from a call's options. A write with a condition or an idempotency key uses consensus under every
 * policy: it defaults to at least QUORUM and refuses ONE.
 */
export function buildWrite(
  mutation: Mutation,
  above: Ballot | undefined,
  { level, opId }: MutateOptions,
  defaults: Defaults,
): Write {
  const idempotencyKey = opId === undefined ? null : checkIdempotencyKey(opId);
  if (!readsState(mutation) && idempotencyKey === null) {
    const chosen = level ?? defaults.level;
    return { mutation, level: chosen, form: replicationFormOf(defaults.policy, chosen), idempotencyKey, above };
  }
  return { mutation, level: majorityLevel(level, defaults.level), form: 'consensus', idempotencyKey, above };
}

/** Returns the level of a call that needs a majority. Throws INVALID_ARGUMENT if the call requests ONE. */
export function majorityLevel(asked: Level | undefined, usual: Level): Level {
  if (asked === 'ONE') {
    refuse(
      'increments, conditional writes, writes with an opId and updates need a majority: use level QUORUM or ALL, not ONE',
    );
  }
  return asked ?? (usual === 'ONE' ? 'QUORUM' : usual);
}

/** Parses the `expect` option. Throws INVALID_ARGUMENT unless it is a version or `absent`. */
export function parseExpectOption(expect: unknown): Expectation {
  if (expect === 'absent') return expect;
  return (
    tryParseVersion(expect) ??
    refuse(`expect must be the version of an earlier result, or "absent", not ${String(expect)}`)
  );
}

/**
 * Parses the `expect` of a write that may be unconditional. An explicit undefined is refused, because it is also the
 * `version` of a key that was never written, and the caller may have meant `absent`.
 */
export function optionalExpectation(options: { readonly expect?: unknown }): Expectation | null {
  if (!('expect' in options)) return null;
  if (options.expect !== undefined) return parseExpectOption(options.expect);
  return refuse("expect is undefined. Pass expect: version ?? 'absent' to set a condition, or omit expect");
}

/** Parses a version string. Throws INVALID_ARGUMENT if it is malformed. */
export function checkVersion(name: string, text: unknown): Version {
  return tryParseVersion(text) ?? refuse(`${name} must be the version of an earlier result, not ${String(text)}`);
}

function tryParseVersion(text: unknown): Version | undefined {
  return typeof text === 'string' ? parseVersion(text) : undefined;
}

/** Returns the TTL to send: milliseconds, 0 for none, or KEEP_EXPIRY if an existing value's expiry is kept. */
export function ttlOf({ ttlMs }: PutOptions, { expect, keepExpiry = false }: WriteConditions): number {
  if (!keepExpiry) return checkTtl(ttlMs);
  if (ttlMs !== undefined) return refuse('ttlMs and keepExpiry contradict each other: give one of them');
  return expect === null || expect === 'absent' ? 0 : KEEP_EXPIRY;
}

export function checkTtl(ttlMs: unknown): number {
  if (ttlMs === undefined || ttlMs === Infinity) return 0;
  if (typeof ttlMs === 'number' && ttlMs > 0 && isTtl(ttlMs)) return ttlMs;
  return refuse('ttlMs must be a whole number of milliseconds above 0, at most 100 years, or Infinity');
}

/** Returns the name of the mutation for use in messages. */
export function mutationName({ kind, expect }: Mutation): string {
  if (expect === null) return kind;
  if (kind === 'delete') return 'conditional delete';
  return expect === 'absent' ? 'create' : 'compare-and-set';
}

export function checkIdempotencyKey(opId: unknown): string {
  if (typeof opId !== 'string') return refuse(`opId must be a string, not ${typeof opId}`);
  const problem = idempotencyKeyProblem(opId);
  return problem === undefined ? opId : refuse(problem);
}
