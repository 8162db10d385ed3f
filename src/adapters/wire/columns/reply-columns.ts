/** Columnar encoding of replies to client requests, used on SDK streams and for forwarded requests. */
import { isNoBallot, NO_BALLOT, type Ballot, type Micros } from '../../../core/register/ballot.js';
import type { ErrorDetails } from '../../../core/errors.js';
import type { ReceiptShape } from '../../../core/receipt.js';
import {
  withCounter,
  type ErrorReply,
  type ListReply,
  type MutateReply,
  type PageReply,
  type Reply,
  type SnapshotReply,
  type ValueReply,
} from '../../../core/requests/request.js';
import { NO_VERSION, versionOf, type Version } from '../../../core/register/version.js';
import { readBallots, writeBallots } from './ballot-column.js';
import { readByteArrays, writeByteArrays } from './variable-length-columns.js';
import { CodecError } from '../codec-error.js';
import { Dictionary } from './dictionary.js';
import { readErrors, writeErrors, readLists, writeLists, readReceipts, writeReceipts } from './reply-fields.js';
import type { FrameReader } from '../frame-reader.js';
import type { FrameWriter } from '../frame-writer.js';
import {
  indexAt,
  readIndexes,
  readIntegers,
  readUints,
  UINT_MAX,
  writeIndexes,
  writeIntegers,
  writeUints,
} from './number-column.js';
import { readPage, snapshotAsPage, writePage } from './page-columns.js';
import { readVersions, writeVersions } from './version-column.js';
import { readCounters, readSums, writeCounters, writeSums } from './counter-column.js';
import type { CounterResult } from '../../../core/register/counter.js';
import {
  BEHIND_SESSION,
  CONTENDED,
  HAS_COUNTER,
  KIND_ERROR,
  EXISTED,
  EXISTED_BITS,
  EXISTED_KNOWN,
  EXPIRES,
  FLAGS_MAX,
  HAS_BALLOT_FLOOR,
  HAS_RECEIPT,
  HAS_VERSION,
  HAS_ITEM_COUNTER,
  KIND_KEYS,
  KIND_BITS,
  MSGPACK,
  KIND_MUTATED,
  PAGE,
  VALUE_PRESENT,
  HAS_SUMS,
  UNCHANGED,
  KIND_VALUE,
  EXPLICIT_VERSION,
  countReplyFields,
  type ReplyFieldCounts,
} from './reply-flags.js';

/** Collects the optional fields of a batch of replies, in one array per field. */
class SparseColumns {
  readonly versions: Version[] = [];
  /**
   * The key's accepted Paxos ballot, for each reply that includes a receipt (the report of its consistency guarantee).
   */
  readonly ballots: Ballot[] = [];
  readonly receipts = new Dictionary<ReceiptShape>(Object.is, (shape) => shape);
  readonly positions: number[] = [];
  readonly micros: number[] = [];
  readonly values: Uint8Array[] = [];
  readonly expiries: Micros[] = [];
  readonly counters: CounterResult[] = [];
  readonly sums: (readonly number[])[] = [];
  readonly errors: ErrorDetails[] = [];
  readonly lists: ListReply[] = [];
  readonly pages: PageReply[] = [];
  readonly floors: Ballot[] = [];
  readonly epochs: number[] = [];
}

export function writeReplies(writer: FrameWriter, replies: readonly Reply[]): void {
  const sparse = new SparseColumns();
  const words = replies.map((reply) => gatherReply(reply, sparse));
  writeUints(writer, words);
  writeBallots(writer, sparse.ballots);
  writeVersions(writer, sparse.versions);
  writeReceipts(writer, sparse.receipts.entries);
  writeIndexes(writer, sparse.positions, sparse.receipts.entries.length);
  writeUints(writer, sparse.micros);
  writeByteArrays(writer, sparse.values);
  if (sparse.expiries.length > 0) writeIntegers(writer, sparse.expiries);
  writeCounters(writer, sparse.counters);
  writeSums(writer, sparse.sums);
  writeErrors(writer, sparse.errors);
  writeLists(writer, sparse.lists);
  for (const page of sparse.pages) writePage(writer, page, writeReplies);
  if (sparse.floors.length === 0) return;
  writeBallots(writer, sparse.floors);
  writeIntegers(writer, sparse.epochs);
}

export function readReplies(reader: FrameReader, count: number): Reply[] {
  return readRepliesWithFlags(reader, readUints(reader, count, FLAGS_MAX));
}

/** Reads the items of a page. Only values are allowed, so pages cannot nest. */
function readItems(reader: FrameReader, count: number): ValueReply[] {
  const bits = readUints(reader, count, 0xff);
  if (bits.some((word) => (word & (KIND_BITS | VALUE_PRESENT | UNCHANGED)) !== (KIND_VALUE | VALUE_PRESENT)))
    throw new CodecError('an item of the page has no value');
  return readRepliesWithFlags(reader, bits) as ValueReply[];
}

function readRepliesWithFlags(reader: FrameReader, bits: readonly number[]): Reply[] {
  const columns = new ReplyColumnReader(reader, countReplyFields(bits));
  const replies = new Array<Reply>(bits.length);
  for (let i = 0; i < bits.length; i += 1) replies[i] = columns.next(bits[i]!);
  return replies;
}

function gatherReply(reply: Reply, sparse: SparseColumns): number {
  switch (reply.kind) {
    case 'value':
      return gatherValue(reply, sparse);
    case 'mutated':
      gatherReceipt(reply, sparse);
      if (reply.sums !== undefined) sparse.sums.push(reply.sums);
      return (
        KIND_MUTATED |
        (reply.sums === undefined ? 0 : HAS_SUMS) |
        gatherCounter(reply, sparse) |
        (reply.contended === true ? CONTENDED : 0) |
        gatherVersion(reply, sparse) |
        existedBits(reply.existed)
      );
    case 'keys':
      sparse.lists.push(reply);
      return KIND_KEYS;
    case 'page':
      sparse.pages.push(reply);
      return KIND_KEYS | PAGE;
    case 'snapshot':
      sparse.pages.push(snapshotAsPage(reply));
      return KIND_KEYS | PAGE;
    case 'error':
      sparse.errors.push(reply.error);
      if (reply.version !== undefined) sparse.versions.push(reply.version);
      return (
        KIND_ERROR |
        gatherFailure(reply, sparse) |
        (reply.version === undefined ? 0 : HAS_VERSION) |
        gatherErrorReceipt(reply, sparse) |
        existedBits(reply.existed)
      );
  }
}

function gatherValue(reply: ValueReply, sparse: SparseColumns): number {
  const { value, encoding, unchanged, behind, expiresAt, floor } = reply;
  gatherReceipt(reply, sparse);
  if (expiresAt !== undefined) sparse.expiries.push(expiresAt);
  const flags = (behind === true ? BEHIND_SESSION : 0) | (expiresAt === undefined ? 0 : EXPIRES);
  if (floor !== undefined) {
    sparse.floors.push(floor.ballot);
    sparse.epochs.push(floor.epoch);
  }
  const bits = KIND_VALUE | gatherVersion(reply, sparse) | flags | (floor === undefined ? 0 : HAS_BALLOT_FLOOR);
  if (unchanged !== undefined) return bits | UNCHANGED | (unchanged === 'found' ? VALUE_PRESENT : 0);
  if (value === null) return bits;
  sparse.values.push(value);
  return bits | VALUE_PRESENT | (encoding === 'msgpack' ? MSGPACK : 0);
}

/**
 * Adds a reply's version to the frame and returns the flag that marks it as present. Returns 0 instead if the receiver
 * can derive the version from the reply's ballot, which is usual.
 */
function gatherVersion({ version, accepted }: ValueReply | MutateReply, sparse: SparseColumns): number {
  if (isVersionOf(version, accepted)) return 0;
  sparse.versions.push(version);
  return EXPLICIT_VERSION;
}

function isVersionOf({ time, incarnation, sub, index }: Version, accepted: Ballot): boolean {
  if (time === 0) return isNoBallot(accepted);
  return time === accepted.time && sub === accepted.sub && index === 0 && incarnation === accepted.incarnation;
}

function gatherCounter({ counter }: MutateReply | ErrorReply, sparse: SparseColumns): number {
  if (counter === undefined) return 0;
  sparse.counters.push(counter);
  return HAS_COUNTER;
}

function gatherFailure(reply: ErrorReply, sparse: SparseColumns): number {
  if (reply.failedItem === undefined) return gatherCounter(reply, sparse);
  sparse.counters.push(reply.failedItem);
  return gatherCounter(reply, sparse) === 0 ? HAS_COUNTER : HAS_COUNTER | HAS_ITEM_COUNTER;
}

function existedBits(existed: boolean | null | undefined): number {
  if (existed == null) return 0;
  return existed ? EXISTED_BITS : EXISTED_KNOWN;
}

function decodeExistedFlag(bits: number): boolean | undefined {
  return (bits & EXISTED_KNOWN) === 0 ? undefined : (bits & EXISTED) !== 0;
}

function gatherErrorReceipt(
  { receipt, accepted = NO_BALLOT, serverMicros = 0 }: ErrorReply,
  sparse: SparseColumns,
): number {
  if (receipt === undefined) return 0;
  gatherReceipt({ receipt, accepted, serverMicros }, sparse);
  return HAS_RECEIPT;
}

function gatherReceipt({ receipt, accepted, serverMicros }: ReceiptFields, sparse: SparseColumns): void {
  sparse.ballots.push(accepted);
  sparse.positions.push(sparse.receipts.indexOf(receipt));
  sparse.micros.push(Math.min(Math.max(Math.round(serverMicros), 0), UINT_MAX));
}

interface ReceiptFields {
  readonly receipt: ReceiptShape;
  readonly accepted: Ballot;
  readonly serverMicros: number;
}

/** Rebuilds replies in order, reading from the columns that each reply's flags select. */
class ReplyColumnReader {
  readonly #reader: FrameReader;
  readonly #ballots: readonly Ballot[];
  readonly #versions: readonly Version[];
  readonly #receipts: readonly ReceiptShape[];
  readonly #receiptIndexesOffset: number;
  readonly #serverMicros: readonly number[];
  readonly #values: readonly Uint8Array[];
  readonly #expiries: readonly Micros[];
  readonly #errors: readonly ErrorDetails[];
  readonly #lists: readonly ListReply[];
  readonly #pages: readonly (PageReply | SnapshotReply)[];
  readonly #counters: readonly CounterResult[];
  readonly #sums: readonly (readonly number[])[];
  readonly #ballotFloors: readonly Ballot[];
  readonly #epochs: readonly number[];
  #floorIndex = 0;
  #counterIndex = 0;
  #sumIndex = 0;
  #versionIndex = 0;
  #receiptRowIndex = 0;
  #valueIndex = 0;
  #expiryIndex = 0;
  #errorIndex = 0;
  #listIndex = 0;
  #pageIndex = 0;

  constructor(reader: FrameReader, counts: ReplyFieldCounts) {
    this.#reader = reader;
    this.#ballots = readBallots(reader, counts.answered, true);
    this.#versions = readVersions(reader, counts.versions);
    this.#receipts = readReceipts(reader, counts.answered);
    this.#receiptIndexesOffset = readIndexes(reader, counts.answered, this.#receipts.length);
    this.#serverMicros = readUints(reader, counts.answered);
    this.#values = readByteArrays(reader, counts.values);
    this.#expiries = counts.expiries === 0 ? [] : readIntegers(reader, counts.expiries);
    this.#counters = readCounters(reader, counts.counters);
    this.#sums = readSums(reader, counts.sums);
    this.#errors = readErrors(reader, counts.errors);
    this.#lists = readLists(reader, counts.lists);
    this.#pages = counts.pages === 0 ? [] : Array.from({ length: counts.pages }, () => readPage(reader, readItems));
    this.#ballotFloors = counts.floors === 0 ? [] : readBallots(reader, counts.floors, true);
    this.#epochs = counts.floors === 0 ? [] : readIntegers(reader, counts.floors);
  }

  next(bits: number): Reply {
    switch (bits & KIND_BITS) {
      case KIND_VALUE:
        return (bits & HAS_BALLOT_FLOOR) === 0 ? this.#valueReply(bits) : this.#withFloor(this.#valueReply(bits));
      case KIND_MUTATED:
        return this.#withResults(
          bits,
          (bits & CONTENDED) === 0 ? this.#mutateReply(bits) : { ...this.#mutateReply(bits), contended: true as const },
        );
      case KIND_KEYS:
        return (bits & PAGE) === 0 ? this.#lists[this.#listIndex++]! : this.#pages[this.#pageIndex++]!;
      default:
        return this.#withFailure(bits, this.#errorReply(bits));
    }
  }

  #withResults(bits: number, reply: MutateReply): Reply {
    const counted = withCounter(reply, this.#nextCounter(bits & HAS_COUNTER));
    return (bits & HAS_SUMS) === 0 ? counted : { ...counted, sums: this.#sums[this.#sumIndex++]! };
  }

  #withFailure(bits: number, reply: ErrorReply): Reply {
    const [first, second] = [this.#nextCounter(bits & HAS_COUNTER), this.#nextCounter(bits & HAS_ITEM_COUNTER)];
    if (typeof first === 'number' && reply.error.code === 'CONDITION_FAILED')
      return withCounter({ ...reply, failedItem: first }, second);
    if (second !== undefined) throw new CodecError('the reply has the result of an item, but names no item');
    return withCounter(reply, first);
  }

  #nextCounter(flag: number): CounterResult | undefined {
    return flag === 0 ? undefined : this.#counters[this.#counterIndex++];
  }

  #withFloor(reply: ValueReply): ValueReply {
    const at = this.#floorIndex++;
    return { ...reply, floor: { ballot: this.#ballotFloors[at]!, epoch: this.#epochs[at]! } };
  }

  #valueReply(bits: number): ValueReply {
    const at = this.#receiptRowIndex++;
    return {
      kind: 'value',
      value: (bits & (VALUE_PRESENT | UNCHANGED)) === VALUE_PRESENT ? this.#values[this.#valueIndex++]! : null,
      encoding: (bits & MSGPACK) === 0 ? 'bytes' : 'msgpack',
      version: this.#versionAt(bits, at),
      accepted: this.#ballots[at]!,
      unchanged: (bits & UNCHANGED) === 0 ? undefined : (bits & VALUE_PRESENT) === 0 ? 'absent' : 'found',
      behind: (bits & BEHIND_SESSION) === 0 ? undefined : true,
      expiresAt: (bits & EXPIRES) === 0 ? undefined : this.#expiries[this.#expiryIndex++]!,
      receipt: this.#receiptAt(at),
      serverMicros: this.#serverMicros[at]!,
    };
  }

  #mutateReply(bits: number): MutateReply {
    const at = this.#receiptRowIndex++;
    return {
      kind: 'mutated',
      version: this.#versionAt(bits, at),
      accepted: this.#ballots[at]!,
      existed: decodeExistedFlag(bits) ?? null,
      receipt: this.#receiptAt(at),
      serverMicros: this.#serverMicros[at]!,
    };
  }

  #errorReply(bits: number): ErrorReply {
    const error = this.#errors[this.#errorIndex++]!;
    const version = (bits & HAS_VERSION) === 0 ? undefined : this.#versions[this.#versionIndex++]!;
    const existed = decodeExistedFlag(bits);
    const reply = {
      kind: 'error',
      error,
      ...(version === undefined ? {} : { version }),
      ...(existed === undefined ? {} : { existed }),
    } as const;
    if ((bits & HAS_RECEIPT) === 0) return reply;
    const at = this.#receiptRowIndex++;
    const accepted = this.#ballots[at]!;
    return { ...reply, receipt: this.#receiptAt(at), accepted, serverMicros: this.#serverMicros[at]! };
  }

  #versionAt(bits: number, at: number): Version {
    if ((bits & EXPLICIT_VERSION) !== 0) return this.#versions[this.#versionIndex++]!;
    const accepted = this.#ballots[at]!;
    return isNoBallot(accepted) ? NO_VERSION : versionOf(accepted, 0);
  }

  #receiptAt(at: number): ReceiptShape {
    return this.#receipts[indexAt(this.#reader, this.#receiptIndexesOffset, at)]!;
  }
}
