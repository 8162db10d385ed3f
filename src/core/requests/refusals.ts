/** A node's error replies. Each message states the cause, the effect on the data and the remedy. */
import type { Ballot, Micros } from '../register/ballot.js';
import { CLOCK_BOUND_MS, OVERLOAD_RETRY_AFTER_MS } from '../defaults.js';
import { definiteError, explain, quoteCause, type ErrorCode, type ErrorDetails, type Explanation } from '../errors.js';
import { isReservedKey } from '../idempotency/idempotency-record.js';
import { majority, type Level } from '../level.js';
import { servesWithoutMajority, type Policy } from '../policy.js';
import type { Skew } from '../register/seen-ballots.js';
import type { ReceiptShape } from '../receipt.js';
import type { ErrorReply, MutateRequest, Reply, Request } from './request.js';
import type { Version } from '../register/version.js';
import type { CounterFailure } from '../register/counter.js';

export interface ReplicaShortfall {
  readonly level: Level;
  readonly required: number;
  readonly received: number;
  readonly missing: readonly string[];
}

const NOTHING_DONE = 'Nothing was done';
const NOTHING_CHANGED = 'Nothing was changed';

function refuse(error: ErrorDetails, version?: Version): ErrorReply {
  return { kind: 'error', error, version };
}

/** Builds a retryable error for a request that had no effect. */
function retryableReply(code: ErrorCode, text: string | Explanation, more?: Partial<ErrorDetails>): ErrorReply {
  return refuse({ ...definiteError(code, text, true), ...more });
}

/** Builds a non-retryable error for a request that had no effect. */
function nonRetryableReply(code: ErrorCode, text: string | Explanation, more?: Partial<ErrorDetails>): ErrorReply {
  return refuse({ ...definiteError(code, text, false), ...more });
}

function shortfallDetails(shortfall: ReplicaShortfall | undefined): Partial<ErrorDetails> {
  if (shortfall === undefined) return {};
  const { required, received, missing } = shortfall;
  return { required, received, missing };
}

function formatNodeNames(missing: readonly string[]): string {
  return missing.length === 0 ? 'unknown' : missing.join(', ');
}

/**
 * Builds the error for too few reachable replicas. It offers a lower level only if that would succeed. The
 * interfaces that allow stale reads add that remedy with {@link withStaleReadHint}.
 * @param subject - what needs the replicas
 */
export function unavailable(shortfall: ReplicaShortfall, subject: string = shortfall.level): ErrorReply {
  const { level, required, received, missing } = shortfall;
  const lowerLevel = level === 'ALL' && received < required && received > missing.length ? ', or use QUORUM' : '';
  const text =
    missing.length === 0
      ? explain(`too few replicas of this key could serve the request at ${level}`, NOTHING_DONE, 'Retry')
      : explain(
          `${subject} needs ${required} ${required === 1 ? 'replica' : 'replicas'} of this key and ${received} can be reached; ` +
            `missing: ${missing.join(', ')}`,
          NOTHING_DONE,
          `Retry when ${missing.length === 1 ? 'it is' : 'they are'} back${lowerLevel}`,
        );
  return retryableReply('UNAVAILABLE', text, shortfallDetails(shortfall));
}

/** Whether a request was refused because only a minority of the replicas can be reached. */
export function reachesOnlyMinority({ code, received = 0, missing = [] }: ErrorDetails): boolean {
  return code === 'UNAVAILABLE' && received > 0 && received <= missing.length;
}

/** Adds the option that allows stale reads to the message of a read's error, if that option would serve the read. */
export function withStaleReadHint(error: ErrorDetails, option: string): ErrorDetails {
  if (!reachesOnlyMinority(error)) return error;
  return { ...error, message: `${error.message}. To read possibly stale data now, set ${option}` };
}

/** Builds the error for a read that reaches enough replicas, of which some have no space for the key's value. */
export function readNeedsSpace({ level, required, received }: ReplicaShortfall, full: readonly string[]): ErrorReply {
  return retryableReply(
    'UNAVAILABLE',
    `a read at ${level} needs ${required} replicas that hold this key's value, and the disk is full on ${formatNodeNames(full)}. ` +
      'Read at QUORUM, or free disk space',
    { required, received: received - full.length, missing: full },
  );
}

/** Builds the error for an unreachable majority, and names the level, the policy or the kind of write that needs it. */
export function noMajority(policy: Policy, request: Request, shortfall: ReplicaShortfall): ErrorReply {
  const needed = majority(shortfall.received + shortfall.missing.length);
  if (shortfall.required > needed) return unavailable(shortfall);
  const subject = request.kind === 'mutate' && servesWithoutMajority(policy) ? consensusWriteName(request) : policy;
  return unavailable({ ...shortfall, required: needed }, subject);
}

/** Names a write by the reason why it uses consensus even under a PA policy. */
function consensusWriteName({ key, idempotencyKey, operation: { mutation } }: MutateRequest): string {
  if (isReservedKey(key)) return 'this write';
  if (mutation.kind === 'increment') return 'an increment';
  if (mutation.kind !== 'put' && mutation.kind !== 'delete') return 'a transaction';
  if (mutation.expect !== null) return 'a conditional write';
  return idempotencyKey === null ? 'a write that began under PC/EC' : 'a write with an idempotency key';
}

/** The write was applied, but on fewer replicas than its level requires. */
export function levelNotMet(
  { level, required, received, missing }: ReplicaShortfall,
  version: Version,
  why = 'some replicas did not answer in time',
): ErrorReply {
  return refuse(
    {
      code: 'LEVEL_NOT_MET',
      message:
        `the write was applied on ${received} of the ${required} copies that ${level} asks for; missing: ${formatNodeNames(missing)} (${why}). ` +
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

/** Explains an unknown outcome. */
export function mayHaveBeenApplied(cause: string, remedy: string): Explanation {
  return { message: `${cause}: the write may have been applied, now or later. ${remedy}`, causeText: cause };
}

/** `why` must include another error only through `quoteCause`. */
export function outcomeUnknown(why: string, shortfall?: ReplicaShortfall): ErrorReply {
  return refuse({
    code: 'OUTCOME_UNKNOWN',
    ...mayHaveBeenApplied(why, 'Retry with the same operation id, or read the key'),
    definite: false,
    retryable: true,
    ...shortfallDetails(shortfall),
  });
}

export function timeout(why: string, shortfall?: ReplicaShortfall): ErrorReply {
  return retryableReply(
    'TIMEOUT',
    explain(`${why} before the deadline`, 'Nothing was written', 'retry with a longer timeout'),
    shortfallDetails(shortfall),
  );
}

export function noTimeLeft(): ErrorReply {
  const causeText = 'the request arrived with no time left';
  return refuse({ ...timeout(`${causeText} and nothing was done`).error, causeText });
}

/**
 * Turns a definite refusal into OUTCOME_UNKNOWN, because an attempt made before the key was rebalanced may have been
 * applied (docs/protocol.md rule 7f).
 */
export function unknownAfterRebalance(reply: Reply): Reply {
  const isKnown = reply.kind !== 'error' || !reply.error.definite || reply.error.code === 'OP_MISMATCH';
  return isKnown
    ? reply
    : outcomeUnknown(`the key moved to other nodes during the write, and the retry failed: ${quoteCause(reply.error)}`);
}

/** Reports a write that missed its deadline: OUTCOME_UNKNOWN if a replica may have accepted it, otherwise TIMEOUT. */
export function deadlineMissed(mayHaveApplied: boolean, shortfall?: ReplicaShortfall): ErrorReply {
  return mayHaveApplied
    ? outcomeUnknown('not enough replicas answered in time', shortfall)
    : timeout('not enough replicas answered', shortfall);
}

/** Reports a request whose deadline passed while it waited for a transaction's lock. */
export function stillLocked(mayHaveApplied: boolean): ErrorReply {
  const why = 'other transactions did not release the key';
  return mayHaveApplied ? outcomeUnknown(why) : timeout(why);
}

export function tooOld(floor: number): ErrorReply {
  const causeText = "the operation is older than this key's deduplication window";
  const message = `${causeText}, so it was not sent. Retry it as a new operation`;
  return nonRetryableReply('TOO_OLD', { message, causeText }, { floor });
}

export function opMismatch(): ErrorReply {
  return nonRetryableReply(
    'OP_MISMATCH',
    explain(
      'this operation id was used with another payload or by another user, or was resolved as not applied',
      NOTHING_CHANGED,
      'use one id for one write',
    ),
  );
}

const OP_OF_OTHER_KEY = explain(
  'this operation id was used with another key or kind of call',
  NOTHING_CHANGED,
  'use one id for one write',
);

/** Refuses an idempotency key that the same user has tied to another key. `putMany` then derives one for its entry. */
export function opOfOtherKey(): ErrorReply {
  return nonRetryableReply('OP_MISMATCH', OP_OF_OTHER_KEY, { reason: 'op-of-other-key' });
}

/** The key's state as read by a conditional write whose condition failed. */
export interface ObservedKeyState {
  readonly version: Version;
  readonly existed: boolean;
  readonly receipt: ReceiptShape;
  /** The accepted ballot of the observed state; NO_BALLOT if it is no longer known. */
  readonly accepted: Ballot;
  readonly serverMicros: number;
}

export function conditionFailed(found: ObservedKeyState): ErrorReply {
  const text = found.existed
    ? explain(
        "the key's version differs from the expected one",
        NOTHING_CHANGED,
        'read the key again to get its current version',
      )
    : explain('the key has no value', NOTHING_CHANGED);
  return { ...found, kind: 'error', error: definiteError('CONDITION_FAILED', text, false) };
}

/** Describes the skew between two clocks. It names both hosts, since either clock may be the wrong one. */
export function describeClockSkew(who: string, { replica, ahead }: Skew): string {
  return (
    `the clock of ${who} is ${(ahead / 1e6).toFixed(1)} s ahead of the clock of ${replica} ` +
    `(maximum skew: ${CLOCK_BOUND_MS / 1_000} s)`
  );
}

export function clockSkew(who: string, skew: Skew): ErrorReply {
  return retryableReply('CLOCK_SKEW', explain(describeClockSkew(who, skew), NOTHING_DONE, 'check NTP on both hosts'));
}

export function slowClock(node: string, lag: Micros): ErrorReply {
  return retryableReply(
    'CLOCK_SKEW',
    explain(
      `the write is dated ${(lag / 1e6).toFixed(1)} s before the time that ${node} must allow for, so it could expire or be overwritten too early`,
      NOTHING_DONE,
      'check NTP on the nodes, and start those that are down',
    ),
  );
}

export function unconfirmedClock(node: string): ErrorReply {
  return retryableReply(
    'CLOCK_SKEW',
    explain(
      `${node} has not compared its clock with a majority of the nodes since it started, so it cannot date a write with a TTL or an opId`,
      NOTHING_DONE,
      'restore its links to the other nodes',
    ),
  );
}

export function overloaded(what: string): ErrorReply {
  return retryableReply('OVERLOADED', explain(what, NOTHING_DONE, 'retry after a pause'), {
    retryAfterMs: OVERLOAD_RETRY_AFTER_MS,
  });
}

/**
 * Builds the error for a write that full disks prevent. It is not retryable, because space is rarely freed within a
 * call's timeout. See `isDiskFullError`.
 */
export function diskFull(full: readonly string[], required: number, usable: number): ErrorReply {
  return nonRetryableReply(
    'OVERLOADED',
    explain(
      `the disk is full on ${formatNodeNames(full)}: this write needs ${required} replicas with free space, and has ${usable}`,
      'Nothing was written',
      'Reads and deletes still work; delete data, free disk space or add nodes',
    ),
    { required, missing: full },
  );
}

export function queuedTooLong(waitedMs: number): ErrorReply {
  return overloaded(`this node has more requests than it can serve, and this one waited for ${Math.ceil(waitedMs)} ms`);
}

export function throttled(ratePerSecond: number, retryAfterMs: number): ErrorReply {
  const afterMs = Math.ceil(retryAfterMs);
  return retryableReply(
    'THROTTLED',
    explain(
      `this client exceeded its rate limit of ${ratePerSecond} requests a second at this node`,
      NOTHING_DONE,
      `send it again in ${afterMs} ms, or raise clientLimit in the cluster file`,
    ),
    { retryAfterMs: afterMs },
  );
}

export function aboveClientLimit(cost: number, burst: number): ErrorReply {
  return invalid(
    `the request costs as much as ${Math.ceil(cost)} requests, and the burst limit per client is ${burst}: ` +
      'send a smaller request, or raise the burst of clientLimit in the cluster file',
  );
}

const STOPPING = explain('this node is stopping', NOTHING_DONE, 'ask another node');

/** Refuses a request during shutdown. `received: 0` makes the client fail over immediately. */
export function stopping(): ErrorReply {
  return retryableReply('UNAVAILABLE', STOPPING, { received: 0, reason: 'stopping' });
}

/**
 * Refuses a request while the node is starting. `received: 0` makes the client fail over immediately.
 * @param missing - the unavailable peers without which the node cannot start. A client does not wait for such a node.
 */
export function starting(why: string, missing?: readonly string[]): ErrorReply {
  const remedy = missing?.length ? `start or reconnect ${missing.join(', ')}, or ask another node` : 'ask another node';
  const text = explain(`this node cannot serve requests yet: ${why}`, NOTHING_DONE, remedy);
  return retryableReply('UNAVAILABLE', text, { received: 0, ...(missing ? { missing } : { reason: 'starting' }) });
}

export function invalid(message: string): ErrorReply {
  return nonRetryableReply('INVALID_ARGUMENT', explain(message, NOTHING_DONE));
}

export function unreadable(why: string): ErrorReply {
  return retryableReply('UNAVAILABLE', `the keys of this node cannot be read: ${why}`);
}

export function reservedKey(): ErrorReply {
  return invalid('keys that begin with the character U+0000 are reserved for cluster metadata');
}

/** Refuses a scan because too few of the replicas `replicas` can be read, so that their keys could be missing. */
export function scanIncomplete(replicas: readonly string[], shortfall: ReplicaShortfall): ErrorReply {
  return retryableReply(
    'UNAVAILABLE',
    explain(
      `keys cannot be listed at ${shortfall.level}: ${formatNodeNames(shortfall.missing)} cannot be read, and keys whose replicas ` +
        `are ${replicas.join(', ')} could be missing`,
      NOTHING_CHANGED,
      'when these nodes are back, continue from the last cursor or start again',
    ),
    shortfallDetails(shortfall),
  );
}

const COUNTER_PROBLEMS: Readonly<Record<CounterFailure, readonly [ErrorCode, Explanation]>> = {
  'below-min': ['CONDITION_FAILED', explain('the increment would leave the value below min', NOTHING_CHANGED)],
  'above-max': ['CONDITION_FAILED', explain('the increment would leave the value above max', NOTHING_CHANGED)],
  'not-integer': [
    'INVALID_ARGUMENT',
    explain("the key's value is not an integer", NOTHING_CHANGED, 'put an integer, or delete the key'),
  ],
  overflow: [
    'INVALID_ARGUMENT',
    explain(
      `the increment would overflow: a counter must stay within ±${Number.MAX_SAFE_INTEGER}`,
      NOTHING_CHANGED,
      'use update with a bigint for larger values',
    ),
  ],
};

export function counterError(failure: CounterFailure): ErrorDetails {
  return { ...nonRetryableReply(...COUNTER_PROBLEMS[failure]).error, incrementFailure: failure };
}

/**
 * Returns the error for the caller. Between nodes and the SDK, every refused increment is a failed condition, and a
 * failed condition does not name its key. `absentKey` is the key of a write that required it to have no value.
 */
export function callerError({ error, counter, existed, failedItem }: ErrorReply, absentKey?: string): ErrorDetails {
  if (typeof counter === 'string')
    return {
      ...counterError(counter),
      ...(failedItem !== undefined && { message: error.message, causeText: error.causeText }),
    };
  if (absentKey === undefined || error.code !== 'CONDITION_FAILED' || existed !== true) return error;
  const cause = `the key ${JSON.stringify(absentKey)} already exists`;
  return { ...error, ...explain(cause, NOTHING_CHANGED, 'use another key, or update this one') };
}

/** `received: 0` makes the client fail over immediately. */
export function transactionsUnconfirmed(): ErrorReply {
  const text = explain(
    'no majority of the nodes confirmed that transactions are enabled',
    NOTHING_DONE,
    'retry, or ask another node',
  );
  return retryableReply('UNAVAILABLE', text, { received: 0 });
}

export function notReplica(): ErrorReply {
  return retryableReply(
    'STALE_EPOCH',
    explain(
      'the request was forwarded to a node that is not a replica of the key: the nodes disagree on the membership',
      NOTHING_DONE,
    ),
  );
}

/** The idempotency record could not be written, so this attempt did not run the operation. */
export function idempotencyKeyNotRegistered(idempotencyKey: string, cause: ErrorDetails | undefined): ErrorReply {
  const failed = `the operation id ${JSON.stringify(idempotencyKey)} could not be registered`;
  const { message } = explain(
    cause === undefined ? failed : `${failed} (${cause.message})`,
    'This attempt wrote nothing',
    'retry with the same operation id',
  );
  return retryableReply(
    cause?.code === 'TIMEOUT' ? 'TIMEOUT' : 'UNAVAILABLE',
    { message, causeText: cause === undefined ? failed : `${failed} (${quoteCause(cause)})` },
    { required: cause?.required, received: cause?.received, missing: cause?.missing },
  );
}

export function alarm(): ErrorReply {
  return refuse({
    code: 'OUTCOME_UNKNOWN',
    message: "a replica reported a protocol violation and the request was stopped. See the nodes' logs",
    definite: false,
    retryable: false,
  });
}

/** The error for a key whose value cannot be read (docs/protocol.md rule 28). */
export function damagedKey(): ErrorReply {
  return retryableReply(
    'UNAVAILABLE',
    explain(
      'the stored value of this key is damaged, and the replicas that can be reached have no intact copy of it',
      NOTHING_DONE,
      'Retry when all replicas are up; if that fails too, see docs/operations/recovery.md',
    ),
  );
}
