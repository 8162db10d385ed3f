/** The flag word of an encoded reply, which gives its kind and says which optional fields it has. */
import { CodecError } from '../codec-error.js';

export const VALUE = 0;
export const MUTATED = 1;
export const KEYS = 2;
export const ERROR = 3;
export const KIND_BITS = 3;
export const PRESENT = 1 << 2;
export const MSGPACK = 1 << 3;
export const EXISTED_KNOWN = 1 << 4;
export const EXISTED = 1 << 5;
export const HAS_VERSION = 1 << 6;
export const HAS_RECEIPT = 1 << 7;
/** The following bit flags apply to replies to reads. Other kinds of reply give the same bits other meanings. */
export const UNCHANGED = 1 << 4;
export const BEHIND = 1 << 5;
/** Flag: the reply's version is sent explicitly, because it cannot be derived from the reply's Paxos ballot. */
export const VERSION_APART = 1 << 6;
/**
 * Flag: the value has an expiry time, which is sent in the frame's expiry column. That column is omitted if no value
 * expires.
 */
export const EXPIRES = 1 << 7;
/** Flag of a KEYS reply: it is a page of a scan, or a snapshot. */
export const PAGE = 1 << 4;
/** Flag of a MUTATED reply: another client has reserved the key. */
export const CONTENDED = 1 << 3;
/**
 * Flag of a MUTATED or ERROR reply: it carries the result of an increment. The number of a CONDITION_FAILED reply is the
 * index of a transaction's failed item instead.
 */
export const COUNTER = 1 << 2;
/** Flag of an ERROR reply: the result of the failed item's increment follows that item's index. */
export const ITEM_COUNTER = 1 << 3;
/** Flag of a MUTATED reply: it carries the sums of a transaction. */
export const SUMS = 1 << 7;
/** Flag of a VALUE reply: it carries a ballot floor. */
export const FLOOR = 1 << 8;
export const FLAGS_MAX = (1 << 9) - 1;
export const EXISTED_BITS = EXISTED_KNOWN | EXISTED;
const USED_BITS: readonly number[] = [
  PRESENT | MSGPACK | UNCHANGED | BEHIND | VERSION_APART | EXPIRES | FLOOR,
  EXISTED_BITS | CONTENDED | VERSION_APART | COUNTER | SUMS,
  PAGE,
  HAS_VERSION | HAS_RECEIPT | EXISTED_BITS | COUNTER | ITEM_COUNTER,
].map((bits) => bits | KIND_BITS);

export interface Counts {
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

export function countBits(bits: readonly number[]): Counts {
  const counts: Counts = {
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
    if ((word & ~USED_BITS[kind]!) !== 0)
      throw new CodecError(`the reply's flag bits 0x${word.toString(16)} contradict each other`);
    if (kind === VALUE) countValue(word, counts);
    else if (kind !== KEYS) countCounters(word, counts);
    const hasResult = kind === VALUE || kind === MUTATED;
    if (hasResult || (word & HAS_RECEIPT) !== 0) counts.answered += 1;
    if ((word & (hasResult ? VERSION_APART : HAS_VERSION)) !== 0) counts.versions += 1;
    if (kind === VALUE && (word & PRESENT) !== 0 && (word & UNCHANGED) === 0) counts.values += 1;
    if (kind === KEYS) counts[(word & PAGE) === 0 ? 'lists' : 'pages'] += 1;
    if (kind === ERROR) counts.errors += 1;
  }
  return counts;
}

function countCounters(word: number, counts: Counts): void {
  if ((word & COUNTER) !== 0) counts.counters += 1;
  if ((word & (KIND_BITS | ITEM_COUNTER)) === (ERROR | ITEM_COUNTER)) counts.counters += 1;
  if ((word & (KIND_BITS | SUMS)) === (MUTATED | SUMS)) counts.sums += 1;
}

function countValue(word: number, counts: Counts): void {
  if ((word & UNCHANGED) !== 0 && (word & MSGPACK) !== 0)
    throw new CodecError('the reply specifies the encoding of a value that is not sent');
  if ((word & FLOOR) !== 0) counts.floors += 1;
  if ((word & EXPIRES) === 0) return;
  if ((word & PRESENT) === 0) throw new CodecError('the reply has an expiry time but no value');
  counts.expiries += 1;
}
