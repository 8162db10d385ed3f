/** Interprets replies to writes that carry an idempotency key (docs/protocol.md rule 20). */
import type { RecordedOutcome } from '../idempotency/idempotency-record.js';
import * as refusals from './refusals.js';
import { NO_BALLOT } from '../register/ballot.js';
import { withCounter, type Reply } from './request.js';

/** Returns the outcome to store in the idempotency record, or undefined if the reply is not final. */
export function outcomeToRecord(reply: Reply): RecordedOutcome | undefined {
  const outcome = finalOutcome(reply);
  return outcome && withCounter(outcome, 'counter' in reply ? reply.counter : undefined);
}

function finalOutcome(reply: Reply): RecordedOutcome | undefined {
  if (reply.kind === 'mutated') {
    const { existed, version, receipt, accepted } = reply;
    return { applied: true, existed, version, guarantee: receipt.guarantee, accepted };
  }
  if (reply.kind !== 'error' || reply.version === undefined) return undefined;
  const { version, existed = null, receipt, accepted = NO_BALLOT, error } = reply;
  const guarantee = receipt?.guarantee ?? 'quorum';
  if (error.code === 'CONDITION_FAILED') return { applied: false, existed, version, guarantee, accepted };
  return error.code === 'LEVEL_NOT_MET' ? { applied: true, existed, version, guarantee, accepted } : undefined;
}

/**
 * Turns a definite refusal into OUTCOME_UNKNOWN, because another process with the same idempotency key may have applied
 * the write (docs/protocol.md rule 21).
 */
export function refusalAsUnknown(reply: Reply): Reply {
  if (reply.kind !== 'error' || !reply.error.definite || reply.error.code === 'OP_MISMATCH') return reply;
  return refusals.outcomeUnknown(
    `this attempt was refused (${reply.error.code}), but another with the same operation id may have succeeded`,
  );
}

/** Whether a write may have lost to another one. A preempted compare-and-set ends as unknown (rule 7f). */
export function isConflict(reply: Reply): boolean {
  return reply.kind === 'error' && (reply.error.code === 'CONDITION_FAILED' || reply.error.code === 'OUTCOME_UNKNOWN');
}

/** Whether the key refused the operation's ID as too old (rule 20g). */
export function needsNewOperationId(reply: Reply): boolean {
  return reply.kind === 'error' && (reply.error.code === 'TOO_OLD' || reply.renewAbove !== undefined);
}
