/** Columnar encoding of replies to client requests, used on SDK streams and for forwarded requests. */
import { isNone, NO_BALLOT, type Ballot, type Micros } from '../../../core/register/ballot.js';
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
  BEHIND,
  CONTENDED,
  COUNTER,
  ERROR,
  EXISTED,
  EXISTED_BITS,
  EXISTED_KNOWN,
  EXPIRES,
  FLAGS_MAX,
  FLOOR,
  HAS_RECEIPT,
  HAS_VERSION,
  ITEM_COUNTER,
  KEYS,
  KIND_BITS,
  MSGPACK,
  MUTATED,
  PAGE,
  PRESENT,
  SUMS,
  UNCHANGED,
  VALUE,
  VERSION_APART,
  countBits,
  type Counts,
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
  const words = replies.map((reply) => gather(reply, sparse));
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
  return repliesOf(reader, readUints(reader, count, FLAGS_MAX));
}

/** Reads the items of a page. Only values are allowed, so pages cannot nest. */
function readItems(reader: FrameReader, count: number): ValueReply[] {
  const bits = readUints(reader, count, 0xff);
  if (bits.some((word) => (word & (KIND_BITS | PRESENT | UNCHANGED)) !== (VALUE | PRESENT)))
    throw new CodecError('an item of the page has no value');
  return repliesOf(reader, bits) as ValueReply[];
}

function repliesOf(reader: FrameReader, bits: readonly number[]): Reply[] {
  const columns = new ReplyColumns(reader, countBits(bits));
  const replies = new Array<Reply>(bits.length);
  for (let i = 0; i < bits.length; i += 1) replies[i] = columns.next(bits[i]!);
  return replies;
}

function gather(reply: Reply, sparse: SparseColumns): number {
  switch (reply.kind) {
    case 'value':
      return gatherValue(reply, sparse);
    case 'mutated':
      gatherReceipt(reply, sparse);
      if (reply.sums !== undefined) sparse.sums.push(reply.sums);
      return (
        MUTATED |
        (reply.sums === undefined ? 0 : SUMS) |
        counterBits(reply, sparse) |
        (reply.contended === true ? CONTENDED : 0) |
        versionBits(reply, sparse) |
        existedBits(reply.existed)
      );
    case 'keys':
      sparse.lists.push(reply);
      return KEYS;
    case 'page':
      sparse.pages.push(reply);
      return KEYS | PAGE;
    case 'snapshot':
      sparse.pages.push(snapshotAsPage(reply));
      return KEYS | PAGE;
    case 'error':
      sparse.errors.push(reply.error);
      if (reply.version !== undefined) sparse.versions.push(reply.version);
      return (
        ERROR |
        failureBits(reply, sparse) |
        (reply.version === undefined ? 0 : HAS_VERSION) |
        receiptBits(reply, sparse) |
        existedBits(reply.existed)
      );
  }
}

function gatherValue(reply: ValueReply, sparse: SparseColumns): number {
  const { value, encoding, unchanged, behind, expiresAt, floor } = reply;
  gatherReceipt(reply, sparse);
  if (expiresAt !== undefined) sparse.expiries.push(expiresAt);
  const flags = (behind === true ? BEHIND : 0) | (expiresAt === undefined ? 0 : EXPIRES);
  if (floor !== undefined) {
    sparse.floors.push(floor.ballot);
    sparse.epochs.push(floor.epoch);
  }
  const bits = VALUE | versionBits(reply, sparse) | flags | (floor === undefined ? 0 : FLOOR);
  if (unchanged !== undefined) return bits | UNCHANGED | (unchanged === 'found' ? PRESENT : 0);
  if (value === null) return bits;
  sparse.values.push(value);
  return bits | PRESENT | (encoding === 'msgpack' ? MSGPACK : 0);
}

/**
 * Adds a reply's version to the frame and returns the flag that marks it as present. Returns 0 instead if the receiver
 * can derive the version from the reply's ballot, which is usual.
 */
function versionBits({ version, accepted }: ValueReply | MutateReply, sparse: SparseColumns): number {
  if (isVersionOf(version, accepted)) return 0;
  sparse.versions.push(version);
  return VERSION_APART;
}

function isVersionOf({ time, incarnation, sub, index }: Version, accepted: Ballot): boolean {
  if (time === 0) return isNone(accepted);
  return time === accepted.time && sub === accepted.sub && index === 0 && incarnation === accepted.incarnation;
}

function counterBits({ counter }: MutateReply | ErrorReply, sparse: SparseColumns): number {
  if (counter === undefined) return 0;
  sparse.counters.push(counter);
  return COUNTER;
}

function failureBits(reply: ErrorReply, sparse: SparseColumns): number {
  if (reply.failedItem === undefined) return counterBits(reply, sparse);
  sparse.counters.push(reply.failedItem);
  return counterBits(reply, sparse) === 0 ? COUNTER : COUNTER | ITEM_COUNTER;
}

function existedBits(existed: boolean | null | undefined): number {
  if (existed == null) return 0;
  return existed ? EXISTED_BITS : EXISTED_KNOWN;
}

function existedIn(bits: number): boolean | undefined {
  return (bits & EXISTED_KNOWN) === 0 ? undefined : (bits & EXISTED) !== 0;
}

function receiptBits({ receipt, accepted = NO_BALLOT, serverMicros = 0 }: ErrorReply, sparse: SparseColumns): number {
  if (receipt === undefined) return 0;
  gatherReceipt({ receipt, accepted, serverMicros }, sparse);
  return HAS_RECEIPT;
}

function gatherReceipt({ receipt, accepted, serverMicros }: Answered, sparse: SparseColumns): void {
  sparse.ballots.push(accepted);
  sparse.positions.push(sparse.receipts.indexOf(receipt));
  sparse.micros.push(Math.min(Math.max(Math.round(serverMicros), 0), UINT_MAX));
}

interface Answered {
  readonly receipt: ReceiptShape;
  readonly accepted: Ballot;
  readonly serverMicros: number;
}

/** Rebuilds replies in order, reading from the columns that each reply's flags select. */
class ReplyColumns {
  readonly #reader: FrameReader;
  readonly #ballots: readonly Ballot[];
  readonly #versions: readonly Version[];
  readonly #receipts: readonly ReceiptShape[];
  readonly #positions: number;
  readonly #micros: readonly number[];
  readonly #values: readonly Uint8Array[];
  readonly #expiries: readonly Micros[];
  readonly #errors: readonly ErrorDetails[];
  readonly #lists: readonly ListReply[];
  readonly #pages: readonly (PageReply | SnapshotReply)[];
  readonly #counters: readonly CounterResult[];
  readonly #sums: readonly (readonly number[])[];
  readonly #floors: readonly Ballot[];
  readonly #epochs: readonly number[];
  #floor = 0;
  #counter = 0;
  #sum = 0;
  #version = 0;
  #answer = 0;
  #value = 0;
  #expiry = 0;
  #error = 0;
  #list = 0;
  #page = 0;

  constructor(reader: FrameReader, counts: Counts) {
    this.#reader = reader;
    this.#ballots = readBallots(reader, counts.answered, true);
    this.#versions = readVersions(reader, counts.versions);
    this.#receipts = readReceipts(reader, counts.answered);
    this.#positions = readIndexes(reader, counts.answered, this.#receipts.length);
    this.#micros = readUints(reader, counts.answered);
    this.#values = readByteArrays(reader, counts.values);
    this.#expiries = counts.expiries === 0 ? [] : readIntegers(reader, counts.expiries);
    this.#counters = readCounters(reader, counts.counters);
    this.#sums = readSums(reader, counts.sums);
    this.#errors = readErrors(reader, counts.errors);
    this.#lists = readLists(reader, counts.lists);
    this.#pages = counts.pages === 0 ? [] : Array.from({ length: counts.pages }, () => readPage(reader, readItems));
    this.#floors = counts.floors === 0 ? [] : readBallots(reader, counts.floors, true);
    this.#epochs = counts.floors === 0 ? [] : readIntegers(reader, counts.floors);
  }

  next(bits: number): Reply {
    switch (bits & KIND_BITS) {
      case VALUE:
        return (bits & FLOOR) === 0 ? this.#valueReply(bits) : this.#withFloor(this.#valueReply(bits));
      case MUTATED:
        return this.#withResults(
          bits,
          (bits & CONTENDED) === 0 ? this.#mutateReply(bits) : { ...this.#mutateReply(bits), contended: true as const },
        );
      case KEYS:
        return (bits & PAGE) === 0 ? this.#lists[this.#list++]! : this.#pages[this.#page++]!;
      default:
        return this.#withFailure(bits, this.#errorReply(bits));
    }
  }

  #withResults(bits: number, reply: MutateReply): Reply {
    const counted = withCounter(reply, this.#nextCounter(bits & COUNTER));
    return (bits & SUMS) === 0 ? counted : { ...counted, sums: this.#sums[this.#sum++]! };
  }

  #withFailure(bits: number, reply: ErrorReply): Reply {
    const [first, second] = [this.#nextCounter(bits & COUNTER), this.#nextCounter(bits & ITEM_COUNTER)];
    if (typeof first === 'number' && reply.error.code === 'CONDITION_FAILED')
      return withCounter({ ...reply, failedItem: first }, second);
    if (second !== undefined) throw new CodecError('the reply has the result of an item, but names no item');
    return withCounter(reply, first);
  }

  #nextCounter(flag: number): CounterResult | undefined {
    return flag === 0 ? undefined : this.#counters[this.#counter++];
  }

  #withFloor(reply: ValueReply): ValueReply {
    const at = this.#floor++;
    return { ...reply, floor: { ballot: this.#floors[at]!, epoch: this.#epochs[at]! } };
  }

  #valueReply(bits: number): ValueReply {
    const at = this.#answer++;
    return {
      kind: 'value',
      value: (bits & (PRESENT | UNCHANGED)) === PRESENT ? this.#values[this.#value++]! : null,
      encoding: (bits & MSGPACK) === 0 ? 'bytes' : 'msgpack',
      version: this.#versionAt(bits, at),
      accepted: this.#ballots[at]!,
      unchanged: (bits & UNCHANGED) === 0 ? undefined : (bits & PRESENT) === 0 ? 'absent' : 'found',
      behind: (bits & BEHIND) === 0 ? undefined : true,
      expiresAt: (bits & EXPIRES) === 0 ? undefined : this.#expiries[this.#expiry++]!,
      receipt: this.#receiptAt(at),
      serverMicros: this.#micros[at]!,
    };
  }

  #mutateReply(bits: number): MutateReply {
    const at = this.#answer++;
    return {
      kind: 'mutated',
      version: this.#versionAt(bits, at),
      accepted: this.#ballots[at]!,
      existed: existedIn(bits) ?? null,
      receipt: this.#receiptAt(at),
      serverMicros: this.#micros[at]!,
    };
  }

  #errorReply(bits: number): ErrorReply {
    const error = this.#errors[this.#error++]!;
    const version = (bits & HAS_VERSION) === 0 ? undefined : this.#versions[this.#version++]!;
    const existed = existedIn(bits);
    const reply = {
      kind: 'error',
      error,
      ...(version === undefined ? {} : { version }),
      ...(existed === undefined ? {} : { existed }),
    } as const;
    if ((bits & HAS_RECEIPT) === 0) return reply;
    const at = this.#answer++;
    const accepted = this.#ballots[at]!;
    return { ...reply, receipt: this.#receiptAt(at), accepted, serverMicros: this.#micros[at]! };
  }

  #versionAt(bits: number, at: number): Version {
    if ((bits & VERSION_APART) !== 0) return this.#versions[this.#version++]!;
    const accepted = this.#ballots[at]!;
    return isNone(accepted) ? NO_VERSION : versionOf(accepted, 0);
  }

  #receiptAt(at: number): ReceiptShape {
    return this.#receipts[indexAt(this.#reader, this.#positions, at)]!;
  }
}
