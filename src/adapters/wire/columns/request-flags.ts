/** The flag word of an encoded request, which gives its kind and says which optional fields it has. */
import { LEVELS, type Level } from '../../../core/level.js';
import { CodecError } from '../codec-error.js';

export const GET = 0;
export const PUT = 1;
export const DELETE = 2;
export const LIST = 3;
export const KIND_BITS = 3;
const LEVEL_SHIFT = 2;
export const ALLOW_STALE = 1 << 4;
export const MSGPACK = 1 << 5;
export const FORM_SHIFT = 6;
/**
 * Flag of a LIST request: the node coordinates a cluster-wide scan. The two bits at FORM_SHIFT then select what the
 * scan returns.
 */
export const SCAN = 1 << 5;
export const EXPECT_ABSENT = 1 << 8;
export const EXPECT_VERSION = 1 << 9;
export const EXPIRES = 1 << 10;
export const IDEMPOTENCY_KEY = 1 << 11;
export const REVERSE = 1 << 12;
export const HAS_KNOWN_VERSION = 1 << 13;
/**
 * Flag: the request identifies the latest write to the key that the client's session has seen (by ballot and version
 * for a read, by ballot for a write).
 */
export const HAS_SESSION_STATE = 1 << 14;
/** Flag of a PUT request: it is an increment, with an amount and bounds in place of a value. */
export const INCREMENT = 1 << 15;
/** Flag of a PUT request: its value is an encoded transaction, lock or release. */
export const TRANSACTIONAL = 1 << 16;
/** Flag of a PUT request: a failed condition is not recorded. */
export const TENTATIVE = 1 << 17;
/** Flags of a GET request: it validates a transaction's check, and does not wait for other transactions. */
export const VALIDATION = 1 << 16;
export const NO_WAIT = 1 << 17;
/**
 * Flag of a TRANSACTIONAL request: every version that the transaction checks comes from a linearizable read by the
 * caller.
 */
export const FIRST_READS = 1 << 4;
export const KNOWN_BITS = (1 << 18) - 1;
/** Flags: the request has a reservation. Its client ID is in the column of identifiers, after any idempotency key. */
export const ACQUIRE = 1 << 20;
export const RELEASE = 1 << 21;
export const OBSERVE = ACQUIRE | RELEASE;
export const RESERVATION_BITS = ACQUIRE | RELEASE;
export const RETRY = 1 << 22;

export function levelBits(level: Level | null): number {
  return level === null ? 0 : (LEVELS.indexOf(level) + 1) << LEVEL_SHIFT;
}

export interface RequestFieldCounts {
  mutations: number;
  puts: number;
  increments: number;
  ttls: number;
  versions: number;
  identifiers: number;
  lists: number;
  seenBallots: number;
}

/** Counts how many requests have each optional field, and rejects flags that are invalid for a request's kind. */
export function countFields(bits: readonly number[]): RequestFieldCounts {
  const counts: RequestFieldCounts = {
    mutations: 0,
    puts: 0,
    increments: 0,
    ttls: 0,
    versions: 0,
    identifiers: 0,
    lists: 0,
    seenBallots: 0,
  };
  for (const word of bits) {
    const kind = word & KIND_BITS;
    if ((word & ~(allowedFlagsOf(word) | RETRY)) !== 0)
      throw new CodecError(`the request's flag bits 0x${word.toString(16)} contradict each other`);
    if ((word & RESERVATION_BITS) !== 0) counts.identifiers += 1;
    if (kind === LIST) counts.lists += 1;
    if ((word & HAS_KNOWN_VERSION) !== 0) counts.versions += 1;
    if ((word & HAS_SESSION_STATE) !== 0) counts.seenBallots += 1;
    if ((word & HAS_SESSION_STATE) !== 0 && kind === GET) counts.versions += 1;
    if (kind === PUT || kind === DELETE) countMutation(word, counts);
  }
  return counts;
}

function countMutation(word: number, counts: RequestFieldCounts): void {
  counts.mutations += 1;
  if ((word & INCREMENT) !== 0) counts.increments += 1;
  else if ((word & KIND_BITS) === PUT) counts.puts += 1;
  if ((word & EXPIRES) !== 0) counts.ttls += 1;
  if ((word & EXPECT_VERSION) !== 0) counts.versions += 1;
  if ((word & IDEMPOTENCY_KEY) !== 0) counts.identifiers += 1;
  if ((word & EXPECT_ABSENT) !== 0 && (word & EXPECT_VERSION) !== 0)
    throw new CodecError('a write cannot have both an ifAbsent and an ifVersion condition');
}

function allowedFlagsOf(word: number): number {
  const level = 3 << LEVEL_SHIFT;
  const mutation =
    KIND_BITS |
    level |
    (3 << FORM_SHIFT) |
    EXPECT_ABSENT |
    EXPECT_VERSION |
    IDEMPOTENCY_KEY |
    HAS_SESSION_STATE |
    RELEASE;
  switch (word & KIND_BITS) {
    case GET:
      if ((word & VALIDATION) !== 0) return KIND_BITS | level | HAS_KNOWN_VERSION | VALIDATION | NO_WAIT;
      return KIND_BITS | level | ALLOW_STALE | HAS_KNOWN_VERSION | HAS_SESSION_STATE | RESERVATION_BITS;
    case PUT:
      if ((word & INCREMENT) !== 0) return (mutation & ~(EXPECT_ABSENT | EXPECT_VERSION)) | INCREMENT | EXPIRES;
      if ((word & TRANSACTIONAL) !== 0)
        return (mutation & ~(HAS_SESSION_STATE | RELEASE)) | TRANSACTIONAL | FIRST_READS;
      return mutation | MSGPACK | EXPIRES | TENTATIVE;
    case DELETE:
      return mutation;
    default:
      return KIND_BITS | REVERSE | ((word & SCAN) === 0 ? 0 : SCAN | level | (3 << FORM_SHIFT));
  }
}

export function levelOf(bits: number): Level | null {
  const level = (bits >> LEVEL_SHIFT) & 3;
  return level === 0 ? null : LEVELS[level - 1]!;
}
