/** Columnar encoding of client requests, used on SDK streams and for forwarding between nodes. */
import type { Reservation } from '../../../core/requests/reservation.js';
import type { Ballot, Micros } from '../../../core/register/ballot.js';
import type { SeenState } from '../../../core/session/seen-state.js';
import {
  isTransactional,
  KEEP_EXPIRY,
  type Expectation,
  type ReplicationForm,
  type Mutation,
  type Operation,
} from '../../../core/register/operation.js';
import {
  isRangeRequest,
  SCAN_RESULTS,
  type GetRequest,
  type MutateRequest,
  type Request,
} from '../../../core/requests/request.js';
import type { Version } from '../../../core/register/version.js';
import { readBallots, writeBallots } from './ballot-column.js';
import { readByteArrays, writeByteArrays, readTexts, writeTexts } from './variable-length-columns.js';
import { CodecError } from '../codec-error.js';
import type { FrameReader } from '../frame-reader.js';
import type { FrameWriter } from '../frame-writer.js';
import { readIntegers, readUints, UINT_MAX, writeIntegers, writeUints } from './number-column.js';
import { readVersions, writeVersions } from './version-column.js';
import { readSigned, writeSigned } from './counter-column.js';
import type { Increment } from '../../../core/register/counter.js';
import {
  ACQUIRE,
  HAS_SESSION_STATE,
  DELETE,
  EXPECT_ABSENT,
  EXPECT_VERSION,
  EXPIRES,
  FIRST_READS,
  FORM_SHIFT,
  GET,
  INCREMENT,
  KIND_BITS,
  HAS_KNOWN_VERSION,
  KNOWN_BITS,
  LIST,
  MSGPACK,
  IDEMPOTENCY_KEY,
  NO_WAIT,
  OBSERVE,
  PUT,
  RELEASE,
  RESERVATION_BITS,
  RETRY,
  REVERSE,
  SCAN,
  ALLOW_STALE,
  TENTATIVE,
  TRANSACTIONAL,
  VALIDATION,
  countFields,
  levelBits,
  levelOf,
  type RequestFieldCounts,
} from './request-flags.js';
import { decodeTransactionMutation, encodeTransactionMutation } from '../transaction-codec.js';

const INCREMENT_FIELDS = ['by', 'min', 'max'] as const;
const CLIENT_ID_LENGTH_MAX = 64;

const REPLICATION_FORMS: readonly ReplicationForm[] = ['consensus', 'blind', 'lww'];
/** Upper limit that keeps a TTL in microseconds a safe integer. */
const TTL_MS_MAX = 8_000_000_000_000;
/** The TTL column value that means "keep the current expiry". */
const KEEP_EXPIRY_ON_WIRE = 0;

/** Collects the optional fields of a batch of requests, in one array per field. */
class SparseColumns {
  readonly operations: Ballot[] = [];
  readonly fingerprints: number[] = [];
  readonly values: Uint8Array[] = [];
  readonly ttls: Micros[] = [];
  readonly versions: Version[] = [];
  readonly identifiers: string[] = [];
  readonly limits: number[] = [];
  /** The membership epoch of each listing, or the grace period of each scan. */
  readonly members: number[] = [];
  readonly ends: string[] = [];
  readonly seenBallots: Ballot[] = [];
  readonly increments: Increment[] = [];
}

export function writeRequests(writer: FrameWriter, requests: readonly Request[]): void {
  const sparse = new SparseColumns();
  const bits = requests.map((request) => gatherRequest(request, sparse) | (request.isRetry === true ? RETRY : 0));
  writeUints(writer, bits);
  const keys = requests.map((request) => (isRangeRequest(request) ? request.from : request.key));
  writeTexts(writer, keys);
  const timeouts = requests.map((request) => Math.min(Math.max(Math.ceil(request.timeoutMs), 0), UINT_MAX));
  writeUints(writer, timeouts);
  writeBallots(writer, sparse.operations);
  writeUints(writer, sparse.fingerprints);
  writeByteArrays(writer, sparse.values);
  writeIntegers(writer, sparse.ttls);
  writeVersions(writer, sparse.versions);
  writeTexts(writer, sparse.identifiers);
  writeUints(writer, sparse.limits);
  writeUints(writer, sparse.members);
  writeTexts(writer, sparse.ends);
  writeBallots(writer, sparse.seenBallots);
  for (const field of INCREMENT_FIELDS)
    writeSigned(
      writer,
      sparse.increments.map((increment) => increment[field]),
    );
}

/**
 * Decodes a batch of requests. Throws a CodecError if the frame is malformed. Keys and values are validated later, so
 * that an invalid one fails only its own request.
 */
export function readRequests(reader: FrameReader, count: number): Request[] {
  const bits = readUints(reader, count, KNOWN_BITS | RESERVATION_BITS | RETRY);
  const keys = readTexts(reader, count);
  const timeouts = readUints(reader, count);
  const columns = new RequestColumnReader(reader, countFields(bits));
  const requests = new Array<Request>(count);
  for (let i = 0; i < count; i += 1) {
    const request = columns.next(bits[i]!, keys[i]!, timeouts[i]!);
    requests[i] =
      (bits[i]! & RESERVATION_BITS) === 0 ? request : { ...request, reservation: columns.reservation(bits[i]!) };
    if ((bits[i]! & RETRY) !== 0) requests[i] = { ...requests[i]!, isRetry: true };
  }
  return requests;
}

function gatherRequest(request: Request, sparse: SparseColumns): number {
  if (request.kind === 'mutate') return gatherMutation(request, sparse) | gatherReservation(request, sparse);
  if (request.kind === 'get') return gatherGet(request, sparse) | gatherReservation(request, sparse);
  sparse.limits.push(Math.min(request.limit, UINT_MAX));
  sparse.ends.push(request.to);
  const bits = LIST | (request.reverse ? REVERSE : 0);
  sparse.members.push((request.kind === 'list' ? request.members : request.graceMs) ?? 0);
  if (request.kind === 'list') return bits;
  return bits | SCAN | levelBits(request.level) | (SCAN_RESULTS.indexOf(request.returns) << FORM_SHIFT);
}

function gatherReservation({ reservation }: Request, sparse: SparseColumns): number {
  if (reservation === undefined) return 0;
  sparse.identifiers.push(reservation.client);
  if (reservation.action === 'observe') return OBSERVE;
  return reservation.action === 'acquire' ? ACQUIRE : RELEASE;
}

function gatherGet({ level, allowStale, known, after, validation }: GetRequest, sparse: SparseColumns): number {
  let bits = GET | levelBits(level) | (allowStale ? ALLOW_STALE : 0);
  if (validation !== undefined) bits |= validation === 'wait' ? VALIDATION : VALIDATION | NO_WAIT;
  if (known !== undefined) sparse.versions.push(known);
  if (after === undefined) return bits | (known === undefined ? 0 : HAS_KNOWN_VERSION);
  sparse.versions.push(after.version);
  sparse.seenBallots.push(after.accepted);
  return bits | (known === undefined ? 0 : HAS_KNOWN_VERSION) | HAS_SESSION_STATE;
}

function gatherMutation(
  { level, operation, idempotencyKey, above, hasFirstReads }: MutateRequest,
  sparse: SparseColumns,
): number {
  const { mutation } = operation;
  if (above !== undefined) sparse.seenBallots.push(above);
  sparse.operations.push(operation.id);
  sparse.fingerprints.push(operation.fingerprint);
  if (idempotencyKey !== null) sparse.identifiers.push(idempotencyKey);
  const bits =
    levelBits(level) |
    (REPLICATION_FORMS.indexOf(operation.form) << FORM_SHIFT) |
    gatherExpectation(mutation.expect, sparse) |
    (idempotencyKey === null ? 0 : IDEMPOTENCY_KEY) |
    (hasFirstReads === true ? FIRST_READS : 0) |
    (above === undefined ? 0 : HAS_SESSION_STATE);
  return gatherPayload(mutation, bits, sparse);
}

function gatherPayload(mutation: Mutation, bits: number, sparse: SparseColumns): number {
  if (mutation.kind === 'delete') return DELETE | bits;
  if (isTransactional(mutation)) {
    sparse.values.push(encodeTransactionMutation(mutation));
    return PUT | TRANSACTIONAL | bits;
  }
  if (mutation.ttlMs !== 0) sparse.ttls.push(mutation.ttlMs === KEEP_EXPIRY ? KEEP_EXPIRY_ON_WIRE : mutation.ttlMs);
  if (mutation.kind === 'increment') {
    sparse.increments.push(mutation);
    return PUT | INCREMENT | bits | (mutation.ttlMs === 0 ? 0 : EXPIRES);
  }
  sparse.values.push(mutation.value);
  const kind = mutation.isTentative === true ? PUT | TENTATIVE : PUT;
  return kind | bits | (mutation.encoding === 'msgpack' ? MSGPACK : 0) | (mutation.ttlMs === 0 ? 0 : EXPIRES);
}

function gatherExpectation(expect: Expectation | null, sparse: SparseColumns): number {
  if (expect === null) return 0;
  if (expect === 'absent') return EXPECT_ABSENT;
  sparse.versions.push(expect);
  return EXPECT_VERSION;
}

/** Rebuilds requests in order, reading from the columns that each request's flags select. */
class RequestColumnReader {
  readonly #operationIds: readonly Ballot[];
  readonly #fingerprints: readonly number[];
  readonly #values: readonly Uint8Array[];
  readonly #ttls: readonly number[];
  readonly #versions: readonly Version[];
  readonly #identifiers: readonly string[];
  readonly #limits: readonly number[];
  readonly #epochsOrGraceMs: readonly number[];
  readonly #rangeEnds: readonly string[];
  readonly #seenBallots: readonly Ballot[];
  readonly #amounts: readonly number[];
  readonly #minimums: readonly number[];
  readonly #maximums: readonly number[];
  #incrementIndex = 0;
  #seenBallotIndex = 0;
  #mutationIndex = 0;
  #valueIndex = 0;
  #ttlIndex = 0;
  #versionIndex = 0;
  #identifierIndex = 0;
  #listIndex = 0;

  constructor(reader: FrameReader, counts: RequestFieldCounts) {
    this.#operationIds = readBallots(reader, counts.mutations, false);
    this.#fingerprints = readUints(reader, counts.mutations);
    this.#values = readByteArrays(reader, counts.puts);
    this.#ttls = readIntegers(reader, counts.ttls);
    this.#versions = readVersions(reader, counts.versions);
    this.#identifiers = readTexts(reader, counts.identifiers);
    this.#limits = readUints(reader, counts.lists);
    this.#epochsOrGraceMs = readUints(reader, counts.lists);
    this.#rangeEnds = readTexts(reader, counts.lists);
    this.#seenBallots = readBallots(reader, counts.seenBallots, false);
    this.#amounts = readSigned(reader, counts.increments);
    this.#minimums = readSigned(reader, counts.increments);
    this.#maximums = readSigned(reader, counts.increments);
    if (this.#ttls.some((ttl) => ttl > TTL_MS_MAX)) throw new CodecError("the request's time to live is out of range");
    if (this.#operationIds.some((id) => id.sub !== 0))
      throw new CodecError('the operation ID is invalid: its sub-counter must be 0');
  }

  next(bits: number, key: string, timeoutMs: number): Request {
    const kind = bits & KIND_BITS;
    if (kind === LIST) return this.#listRequest(bits, key, timeoutMs);
    const level = levelOf(bits);
    if (kind === GET) return this.#getRequest(bits, key, timeoutMs);
    const idempotencyKey = (bits & IDEMPOTENCY_KEY) === 0 ? null : this.#identifiers[this.#identifierIndex++]!;
    const above = (bits & HAS_SESSION_STATE) === 0 ? undefined : this.#seenBallots[this.#seenBallotIndex++]!;
    const operation = this.#nextOperation(kind, bits);
    const request = { kind: 'mutate', key, level, operation, idempotencyKey, above, timeoutMs } as const;
    return (bits & FIRST_READS) === 0 ? request : { ...request, hasFirstReads: true as const };
  }

  reservation(bits: number): Reservation {
    const client = this.#identifiers[this.#identifierIndex++]!;
    if (client.length > CLIENT_ID_LENGTH_MAX) throw new CodecError("the reservation's client ID is too long");
    if ((bits & RESERVATION_BITS) === OBSERVE) return { client, action: 'observe' };
    return { client, action: (bits & ACQUIRE) === 0 ? 'release' : 'acquire' };
  }

  #getRequest(bits: number, key: string, timeoutMs: number): GetRequest {
    const known = (bits & HAS_KNOWN_VERSION) === 0 ? undefined : this.#versions[this.#versionIndex++]!;
    const after = (bits & HAS_SESSION_STATE) === 0 ? undefined : this.#nextSeenState();
    const allowStale = (bits & ALLOW_STALE) !== 0;
    const request = { kind: 'get', key, level: levelOf(bits), allowStale, known, after, timeoutMs } as const;
    return (bits & VALIDATION) === 0
      ? request
      : { ...request, validation: (bits & NO_WAIT) === 0 ? 'wait' : 'no-wait' };
  }

  #nextSeenState(): SeenState {
    return { accepted: this.#seenBallots[this.#seenBallotIndex++]!, version: this.#versions[this.#versionIndex++]! };
  }

  #listRequest(bits: number, from: string, timeoutMs: number): Request {
    const at = this.#listIndex++;
    const reverse = (bits & REVERSE) !== 0;
    const members = this.#epochsOrGraceMs[at]! || undefined;
    const [to, limit] = [this.#rangeEnds[at]!, this.#limits[at]!];
    if ((bits & SCAN) === 0) return { kind: 'list', from, to, reverse, limit, members, timeoutMs };
    const returns = SCAN_RESULTS[(bits >> FORM_SHIFT) & 3]!;
    return { kind: 'scan', from, to, reverse, level: levelOf(bits), limit, returns, graceMs: members, timeoutMs };
  }

  #nextOperation(kind: number, bits: number): Operation {
    const form = REPLICATION_FORMS[(bits >> FORM_SHIFT) & 3];
    if (form === undefined) throw new CodecError('the request has an unknown write mode');
    const at = this.#mutationIndex++;
    const mutation =
      kind === PUT ? this.#nextPut(bits) : ({ kind: 'delete', expect: this.#nextExpectation(bits) } as const);
    return { id: this.#operationIds[at]!, form, mutation, fingerprint: this.#fingerprints[at]! };
  }

  #nextIncrement(bits: number): Increment {
    const at = this.#incrementIndex++;
    const ttlMs = (bits & EXPIRES) === 0 ? 0 : this.#ttls[this.#ttlIndex++]!;
    return {
      kind: 'increment',
      by: this.#amounts[at]!,
      min: this.#minimums[at]!,
      max: this.#maximums[at]!,
      ttlMs,
      expect: null,
    };
  }

  #nextPut(bits: number): Mutation {
    if ((bits & INCREMENT) !== 0) return this.#nextIncrement(bits);
    if ((bits & TRANSACTIONAL) !== 0)
      return decodeTransactionMutation(this.#values[this.#valueIndex++]!, this.#nextExpectation(bits));
    const put = {
      kind: 'put',
      value: this.#values[this.#valueIndex++]!,
      encoding: (bits & MSGPACK) === 0 ? 'bytes' : 'msgpack',
      ttlMs: (bits & EXPIRES) === 0 ? 0 : this.#ttls[this.#ttlIndex++]! || KEEP_EXPIRY,
      expect: this.#nextExpectation(bits),
    } as const;
    if ((bits & TENTATIVE) === 0) return put;
    const { value, encoding, ttlMs, expect } = put;
    return { kind: 'put', value, encoding, ttlMs, expect, isTentative: true };
  }

  #nextExpectation(bits: number): Expectation | null {
    if ((bits & EXPECT_ABSENT) !== 0) return 'absent';
    return (bits & EXPECT_VERSION) === 0 ? null : this.#versions[this.#versionIndex++]!;
  }
}
