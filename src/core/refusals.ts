/** The errors a node answers with: what happened, what it means for the data, what to do. */
import { causeOnly } from './nested-failure.js';
import type { Ballot } from './register/ballot.js';
import { CLOCK_BOUND_MS } from './defaults.js';
import type { ErrorCode, ErrorDetails } from './errors.js';
import type { Level } from './level.js';
import type { Skew } from './register/seen-ballots.js';
import type { ReceiptShape } from './receipt.js';
import type { ErrorReply, Reply } from './request.js';
import type { Version } from './register/version.js';

export interface Shortfall {
  readonly level: Level;
  readonly required: number;
  readonly received: number;
  readonly missing: readonly string[];
}

function refuse(error: ErrorDetails, version?: Version): ErrorReply {
  return { kind: 'error', error, version };
}

/** Nothing was done, and the same request may be sent again. */
function notNow(code: ErrorCode, message: string, more?: Partial<ErrorDetails>): ErrorReply {
  return refuse({ code, message, definite: true, retryable: true, ...more });
}

/** Nothing was done, and the same request would only be refused again. */
function never(code: ErrorCode, message: string, more?: Partial<ErrorDetails>): ErrorReply {
  return refuse({ code, message, definite: true, retryable: false, ...more });
}

function counts(shortfall: Shortfall | undefined): Partial<ErrorDetails> {
  if (shortfall === undefined) return {};
  const { required, received, missing } = shortfall;
  return { required, received, missing };
}

function names(missing: readonly string[]): string {
  return missing.length === 0 ? 'none by name' : missing.join(', ');
}

export function unavailable(shortfall: Shortfall): ErrorReply {
  const { level, required, received, missing } = shortfall;
  return notNow(
    'UNAVAILABLE',
    `${level} needs ${required} home replicas of this key and ${received} can be reached; missing: ${names(missing)}. ` +
      'Nothing was done. Retry when they are back, or ask for a lower level',
    counts(shortfall),
  );
}

/** This side of a partition may not serve the key: the policy's P, or a write that only a majority can decide. */
export function noMajority(policy: string, isDecided: boolean, shortfall: Shortfall): ErrorReply {
  const { required, received, missing } = shortfall;
  const why = isDecided
    ? 'for a write that only a majority can decide: one with a condition or a name, or begun under a policy that asks for it'
    : `under ${policy}`;
  return notNow(
    'UNAVAILABLE',
    `${received} of this key's home replicas can be reached and ${required} are needed ${why}; missing: ${names(missing)}. ` +
      'Nothing was done. Ask the other side or retry when they are back; reads with allowStale are served',
    counts(shortfall),
  );
}

/** Applied (and chosen, where the path is consensus), but on fewer copies than the level asks for. */
export function levelNotMet(
  { level, required, received, missing }: Shortfall,
  version: Version,
  why = 'not all answered in time',
): ErrorReply {
  return refuse(
    {
      code: 'LEVEL_NOT_MET',
      message:
        `the write was applied on ${received} of the ${required} copies that ${level} asks for; missing: ${names(missing)} (${why}). ` +
        'It stays applied and readers will see it; do not send it again as a new write',
      definite: false,
      retryable: false,
      required,
      received,
      missing,
    },
    version,
  );
}

export function outcomeUnknown(why: string, shortfall?: Shortfall): ErrorReply {
  return refuse({
    code: 'OUTCOME_UNKNOWN',
    message: `${causeOnly(why)}: the write may have been applied, now or later. Retry with the same operation id, or read the key`,
    definite: false,
    retryable: true,
    ...counts(shortfall),
  });
}

export function timeout(why: string, shortfall?: Shortfall): ErrorReply {
  return notNow(
    'TIMEOUT',
    `${why} before the deadline. Nothing was written; retry with a longer timeout`,
    counts(shortfall),
  );
}

/** The same write was begun before keys moved, and may have been applied then: only success or unknown (rule 7f). */
export function afterMove(reply: Reply): Reply {
  const isKnown = reply.kind !== 'error' || !reply.error.definite || reply.error.code === 'OP_MISMATCH';
  return isKnown
    ? reply
    : outcomeUnknown(`the key has moved to other nodes meanwhile, and then: ${causeOnly(reply.error.message)}`);
}

/** A write that got no majority by its deadline; `mayHaveApplied`: some replica may have it. */
export function late(mayHaveApplied: boolean, shortfall?: Shortfall): ErrorReply {
  return mayHaveApplied
    ? outcomeUnknown('not enough replicas answered in time', shortfall)
    : timeout('not enough replicas answered', shortfall);
}

export function tooOld(floor: number): ErrorReply {
  return never(
    'TOO_OLD',
    'the operation is older than what this key remembers, so it was not sent. Mint a new one above the floor',
    { floor },
  );
}

export function opMismatch(): ErrorReply {
  return never(
    'OP_MISMATCH',
    'this operation id was used with another payload, or was resolved as not applied. Nothing was changed; ' +
      'use one id for one write',
  );
}

/** What a failed comparison found; its receipt vouches for that as a read's does. */
export interface Found {
  readonly version: Version;
  readonly existed: boolean;
  readonly receipt: ReceiptShape;
  /** The ballot under which what was found had been accepted; none: no longer known. */
  readonly accepted: Ballot;
  readonly serverMicros: number;
}

export function conditionFailed(found: Found): ErrorReply {
  const message = found.existed
    ? 'the key has another version than expected. Nothing was changed; read it and decide again'
    : 'the key has no value. Nothing was changed';
  return { ...found, kind: 'error', error: { code: 'CONDITION_FAILED', message, definite: true, retryable: false } };
}

/** Which clocks disagree, and by how much; with two of them nobody can tell which is wrong. */
export function skewed(who: string, { replica, ahead }: Skew): string {
  return (
    `the clock of ${who} is ${(ahead / 1e6).toFixed(1)} s ahead of that of ${replica}, ` +
    `and ${CLOCK_BOUND_MS / 1_000} s are followed`
  );
}

export function clockSkew(who: string, skew: Skew): ErrorReply {
  return notNow('CLOCK_SKEW', `${skewed(who, skew)}. Nothing was done; set the clock right that is wrong (NTP)`);
}

export function overloaded(what: string): ErrorReply {
  return notNow('OVERLOADED', `${what}. Nothing was done; retry after a pause`, { retryAfterMs: 100 });
}

/** Large values that were here first take longer than the request has. */
export function tooLate(neededMs: number, timeoutMs: number): ErrorReply {
  return overloaded(
    `with the large values that it is working on, this node needs ${Math.ceil(neededMs)} ms for this one, which has ` +
      `${Math.floor(timeoutMs)} ms`,
  );
}

export function throttled(ratePerSecond: number, retryAfterMs: number): ErrorReply {
  const afterMs = Math.ceil(retryAfterMs);
  return notNow(
    'THROTTLED',
    `this client asks faster than the ${ratePerSecond} requests a second that this node allows each. ` +
      `Nothing was done; send it again in ${afterMs} ms, or raise clientLimit in the cluster file`,
    { retryAfterMs: afterMs },
  );
}

export function aboveClientLimit(cost: number, burst: number): ErrorReply {
  return invalid(
    `the request costs as much as ${Math.ceil(cost)} requests, and this node lets each client make ${burst} at once: ` +
      'send less at once, or raise the burst of clientLimit in the cluster file',
  );
}

/** Clients know this refusal by its words, so that they have to stay as they are. */
export const STOPPING = 'this node is stopping. Nothing was done; ask another node';

/** The refusal of a node that has asked nobody: whoever hears it goes on to another node at once. */
export function stopping(): ErrorReply {
  return notNow('UNAVAILABLE', STOPPING, { received: 0 });
}

/** Likewise. */
export function notVoting(why: string): ErrorReply {
  const message = `this node does not take part yet: ${why}. Nothing was done; ask another node`;
  return notNow('UNAVAILABLE', message, { received: 0 });
}

export function invalid(message: string): ErrorReply {
  return never('INVALID_ARGUMENT', `${message}. Nothing was done`);
}

export function unreadable(why: string): ErrorReply {
  return notNow('UNAVAILABLE', `the keys of this node cannot be read: ${why}`);
}

export function reservedKey(): ErrorReply {
  return invalid('keys that begin with the character U+0000 are kept for the cluster itself');
}

/** The refusal of a listing: what this node has may not be all that it should tell. */
export function otherMembers(): ErrorReply {
  return never('CONDITION_FAILED', 'the members of the cluster are not those that the caller knows. Nothing was read');
}

export function notHome(): ErrorReply {
  return notNow(
    'STALE_EPOCH',
    'a request was passed on to a node that does not own the key: the nodes disagree on the members. Nothing was done',
  );
}

/** The name could not be claimed, so the operation was not carried out by this attempt. */
export function notClaimed(name: string, cause: ErrorDetails | undefined): ErrorReply {
  return notNow(
    cause?.code === 'TIMEOUT' ? 'TIMEOUT' : 'UNAVAILABLE',
    `the operation name ${JSON.stringify(name)} could not be claimed${cause === undefined ? '' : ` (${cause.message})`}. ` +
      'This attempt wrote nothing; send it again under the same name',
    { required: cause?.required, received: cause?.received, missing: cause?.missing },
  );
}

export function alarm(): ErrorReply {
  return refuse({
    code: 'OUTCOME_UNKNOWN',
    message: 'a replica reported a broken rule of the protocol and the request was stopped. See the log of the nodes',
    definite: false,
    retryable: false,
  });
}
