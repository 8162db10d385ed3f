/**
 * Quotes a failed attempt inside an error whose outcome is unknown. The attempt's "Nothing was done" and its advice to
 * retry are true of that attempt only, and would lead the reader to apply a write twice. Nodes send cause, effect and
 * remedy as one string, so the cause has to be cut out of the text.
 */
import { withoutFinalPeriod } from './errors.js';

/** Ends the message of a node's OUTCOME_UNKNOWN, in every release. */
const MAY_HAVE_BEEN_APPLIED = ': the write may have been applied';
const QUOTED = /"(?:[^"\\]|\\.)*"/g;
const NO_EFFECT =
  /\b(?:nothing (?:was|has been|is) \w+|this attempt wrote nothing|(?:it|the \w+) was not (?:applied|sent|written|stored))/i;
const TRAILING_CONJUNCTION = /[.,;:]? ?(?:\b(?:and|so) )?$/;
/** The client's own refusals state the effect first: `the put of "k" was not sent: CAUSE. REMEDY`. */
const EFFECT_FIRST = /^[^.:(]* was not sent: /;

/** Returns the cause that a message states, without any claim that the request had no effect and the advice after it. */
export function causeOnly(message: string): string {
  // Keys and operation ids are user text, and may contain any of these phrases.
  const masked = message.replace(QUOTED, (text) => '_'.repeat(text.length));
  const start = EFFECT_FIRST.exec(masked)?.[0].length;
  if (start !== undefined) {
    const remedy = masked.indexOf('. ', start);
    return causeOnly(message.slice(start, remedy < 0 ? undefined : remedy));
  }
  const claim = masked.search(NO_EFFECT);
  if (claim < 0) return withoutFinalPeriod(message);
  const kept = masked.slice(0, claim).replace(TRAILING_CONJUNCTION, '');
  if (kept === '') return 'an attempt was refused';
  const unclosed = kept.split('(').length - kept.split(')').length;
  return message.slice(0, kept.length) + ')'.repeat(Math.max(0, unclosed));
}

/** Corrects the message of an OUTCOME_UNKNOWN reply: nodes of earlier releases quote a refusal in full. */
export function withoutNestedClaim(message: string): string {
  const end = message.lastIndexOf(MAY_HAVE_BEEN_APPLIED);
  return end < 0 ? causeOnly(message) : causeOnly(message.slice(0, end)) + message.slice(end);
}
