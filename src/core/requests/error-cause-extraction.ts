/**
 * Extracts the cause from a failed attempt's error message, for quoting in an OUTCOME_UNKNOWN error. The rest of the
 * message ("Nothing was done", advice to retry) holds for that attempt only, and could lead the user to apply a write
 * twice.
 */
import { withoutFinalPeriod } from '../errors.js';

/** The phrase that follows the cause in an OUTCOME_UNKNOWN message from a node of any release. */
const MAY_HAVE_BEEN_APPLIED = ': the write may have been applied';
const QUOTED = /"(?:[^"\\]|\\.)*"/g;
const NO_EFFECT_PATTERN =
  /\b(?:nothing (?:was|has been|is) \w+|this attempt wrote nothing|(?:it|the \w+) was not (?:applied|sent|written|stored))/i;
const TRAILING_CONJUNCTION = /[.,;:]? ?(?:\b(?:and|so) )?$/;
/** The client's own refusals state the effect first: `the put of "k" was not sent: CAUSE. REMEDY`. */
const NOT_SENT_PREFIX = /^[^.:(]* was not sent: /;

/**
 * Returns the cause that a message states, without any claim that the request had no effect and the advice after it.
 */
export function extractCause(message: string): string {
  // Mask quoted keys and operation ids, so that user text cannot match phrases such as "nothing was done".
  const masked = message.replace(QUOTED, (text) => '_'.repeat(text.length));
  const start = NOT_SENT_PREFIX.exec(masked)?.[0].length;
  if (start !== undefined) {
    const remedy = masked.indexOf('. ', start);
    return extractCause(message.slice(start, remedy < 0 ? undefined : remedy));
  }
  const claim = masked.search(NO_EFFECT_PATTERN);
  if (claim < 0) return withoutFinalPeriod(message);
  const kept = masked.slice(0, claim).replace(TRAILING_CONJUNCTION, '');
  if (kept === '') return 'an attempt was refused';
  const unclosed = kept.split('(').length - kept.split(')').length;
  return message.slice(0, kept.length) + ')'.repeat(Math.max(0, unclosed));
}

/**
 * Removes a misleading "Nothing was done" from an OUTCOME_UNKNOWN message. Older nodes include it when they quote a
 * failed attempt.
 */
export function removeNoEffectClaim(message: string): string {
  const end = message.lastIndexOf(MAY_HAVE_BEEN_APPLIED);
  return end < 0 ? extractCause(message) : extractCause(message.slice(0, end)) + message.slice(end);
}
