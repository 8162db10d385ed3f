/** The flag word of an encoded reply, which gives its kind and says which optional fields it has. */
import { CodecError } from '../codec-error.js';

export const KIND_VALUE = 0;
export const KIND_MUTATED = 1;
export const KIND_KEYS = 2;
export const KIND_ERROR = 3;
export const KIND_BITS = 3;
export const VALUE_PRESENT = 1 << 2;
export const MSGPACK = 1 << 3;
export const EXISTED_KNOWN = 1 << 4;
export const EXISTED = 1 << 5;
export const HAS_VERSION = 1 << 6;
export const HAS_RECEIPT = 1 << 7;
/** The following bit flags apply to replies to reads. Other kinds of reply give the same bits other meanings. */
export const UNCHANGED = 1 << 4;
export const BEHIND_SESSION = 1 << 5;
/** Flag: the reply's version is sent explicitly, because it cannot be derived from the reply's Paxos ballot. */
export const EXPLICIT_VERSION = 1 << 6;
/**
 * Flag: the value has an expiry time, which is sent in the frame's expiry column. That column is omitted if no value
 * expires.
 */
export const EXPIRES = 1 << 7;
/** Flag of a KIND_KEYS reply: the reply is a scan page or a snapshot, not a list of keys. */
export const PAGE = 1 << 4;
/** Flag of a write reply: another client has reserved the key. */
export const CONTENDED = 1 << 3;
/**
 * Flag of a write or error reply: the counter column holds the result of an increment. For a CONDITION_FAILED error, a
 * number in that column is instead the index of the transaction item that failed.
 */
export const HAS_COUNTER = 1 << 2;
/**
 * Flag of a failed transaction's reply: the counter column holds the index of the failed item, followed by the result
 * of that item's increment.
 */
export const HAS_ITEM_COUNTER = 1 << 3;
/** Flag of a write reply: the reply includes the new values of the keys that a transaction incremented. */
export const HAS_SUMS = 1 << 7;
/**
 * Flag of a read reply: the reply includes the replica's ballot floor, an upper bound on the ballots of its purged
 * tombstones.
 */
export const HAS_BALLOT_FLOOR = 1 << 8;
export const FLAGS_MAX = (1 << 9) - 1;
export const EXISTED_BITS = EXISTED_KNOWN | EXISTED;
const ALLOWED_FLAGS_BY_KIND: readonly number[] = [
  VALUE_PRESENT | MSGPACK | UNCHANGED | BEHIND_SESSION | EXPLICIT_VERSION | EXPIRES | HAS_BALLOT_FLOOR,
  EXISTED_BITS | CONTENDED | EXPLICIT_VERSION | HAS_COUNTER | HAS_SUMS,
  PAGE,
  HAS_VERSION | HAS_RECEIPT | EXISTED_BITS | HAS_COUNTER | HAS_ITEM_COUNTER,
].map((bits) => bits | KIND_BITS);

export interface ReplyFieldCounts {
  answered: number;
  versions: number;
  values: number;
  expiries: number;
  counters: number;
  sums: number;
  errors: number;
  lists: number;
  pages: number;
  floors: number;
}

export function countReplyFields(bits: readonly number[]): ReplyFieldCounts {
  const counts: ReplyFieldCounts = {
    answered: 0,
    versions: 0,
    values: 0,
    expiries: 0,
    counters: 0,
    sums: 0,
    errors: 0,
    lists: 0,
    pages: 0,
    floors: 0,
  };
  for (const word of bits) {
    const kind = word & KIND_BITS;
    if ((word & ~ALLOWED_FLAGS_BY_KIND[kind]!) !== 0)
      throw new CodecError(`the reply's flag bits 0x${word.toString(16)} contradict each other`);
    if (kind === KIND_VALUE) countValue(word, counts);
    else if (kind !== KIND_KEYS) countCounters(word, counts);
    const hasResult = kind === KIND_VALUE || kind === KIND_MUTATED;
    if (hasResult || (word & HAS_RECEIPT) !== 0) counts.answered += 1;
    if ((word & (hasResult ? EXPLICIT_VERSION : HAS_VERSION)) !== 0) counts.versions += 1;
    if (kind === KIND_VALUE && (word & VALUE_PRESENT) !== 0 && (word & UNCHANGED) === 0) counts.values += 1;
    if (kind === KIND_KEYS) counts[(word & PAGE) === 0 ? 'lists' : 'pages'] += 1;
    if (kind === KIND_ERROR) counts.errors += 1;
  }
  return counts;
}

function countCounters(word: number, counts: ReplyFieldCounts): void {
  if ((word & HAS_COUNTER) !== 0) counts.counters += 1;
  if ((word & (KIND_BITS | HAS_ITEM_COUNTER)) === (KIND_ERROR | HAS_ITEM_COUNTER)) counts.counters += 1;
  if ((word & (KIND_BITS | HAS_SUMS)) === (KIND_MUTATED | HAS_SUMS)) counts.sums += 1;
}

function countValue(word: number, counts: ReplyFieldCounts): void {
  if ((word & UNCHANGED) !== 0 && (word & MSGPACK) !== 0)
    throw new CodecError('the reply specifies the encoding of a value that is not sent');
  if ((word & HAS_BALLOT_FLOOR) !== 0) counts.floors += 1;
  if ((word & EXPIRES) === 0) return;
  if ((word & VALUE_PRESENT) === 0) throw new CodecError('the reply has an expiry time but no value');
  counts.expiries += 1;
}
