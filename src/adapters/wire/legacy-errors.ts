/**
 * Recovers an error's cause and reason from its message, which is all that a node below wire version 14 sends. The
 * patterns describe the messages of released nodes, so a new message needs no change here.
 */
import type { ErrorDetails } from '../../core/errors.js';
import {
  incrementUnsupported,
  opOfOtherKey,
  scanUnsupported,
  STARTING_PREFIX,
  stopping,
} from '../../core/requests/refusals.js';

const REFUSALS_WITH_REASON = [stopping(), scanUnsupported(), incrementUnsupported(), opOfOtherKey()].map(
  ({ error }) => error,
);

/** The phrase that follows the cause in an OUTCOME_UNKNOWN message. */
const MAY_HAVE_BEEN_APPLIED = ': the write may have been applied';
const QUOTED = /"(?:[^"\\]|\\.)*"/g;
const NO_EFFECT_PATTERN =
  /\b(?:nothing (?:was|has been|is) \w+|this attempt wrote nothing|(?:it|the \w+) was not (?:applied|sent|written|stored))/i;
const TRAILING_CONJUNCTION = /[.,;:]? ?(?:\b(?:and|so) )?$/;

/** Returns the error as a node of this release would have sent it. */
export function upgradeError(error: ErrorDetails): ErrorDetails {
  const { message } = error;
  if (error.code !== 'OUTCOME_UNKNOWN') return { ...error, causeText: parseCause(message), reason: parseReason(error) };
  // Older nodes quote a failed attempt together with its "Nothing was done".
  const end = message.lastIndexOf(MAY_HAVE_BEEN_APPLIED);
  if (end < 0) return { ...error, message: parseCause(message) ?? message };
  const causeText = parseCause(message.slice(0, end)) ?? message.slice(0, end);
  return { ...error, message: causeText + message.slice(end), causeText };
}

/** Returns the text before a message's claim that the request had no effect, or undefined if it makes no such claim. */
export function parseCause(message: string): string | undefined {
  // Mask quoted keys and operation ids, so that user text cannot match phrases such as "nothing was done".
  const masked = message.replace(QUOTED, (text) => '_'.repeat(text.length));
  const claim = masked.search(NO_EFFECT_PATTERN);
  if (claim < 0) return undefined;
  const kept = masked.slice(0, claim).replace(TRAILING_CONJUNCTION, '');
  if (kept === '') return 'an attempt was refused';
  const unclosed = kept.split('(').length - kept.split(')').length;
  return message.slice(0, kept.length) + ')'.repeat(Math.max(0, unclosed));
}

function parseReason({ message, missing }: ErrorDetails): ErrorDetails['reason'] {
  if (message.startsWith(STARTING_PREFIX)) return missing === undefined ? 'starting' : undefined;
  return REFUSALS_WITH_REASON.find((known) => known.message === message)?.reason;
}
