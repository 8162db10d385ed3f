/** Columnar encoding of replies to client requests, used on SDK streams and for forwarded requests. */
import { isNone, NO_BALLOT, type Ballot, type Micros } from '../../../core/register/ballot.js';
import type { ErrorDetails } from '../../../core/errors.js';
import type { ReceiptShape } from '../../../core/receipt.js';
import type { ErrorReply, ListReply, MutateReply, PageReply, Reply, ValueReply } from '../../../core/request.js';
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
import { readPage, writePage } from './page-columns.js';
import { readVersions, writeVersions } from './version-column.js';
import { readCounters, writeCounters } from './counter-column.js';
import type { CounterResult } from '../../../core/register/counter.js';

const VALUE = 0;
const MUTATED = 1;
const KEYS = 2;
const ERROR = 3;
const KIND_BITS = 3;
const PRESENT = 1 << 2;
const MSGPACK = 1 << 3;
const EXISTED_KNOWN = 1 << 4;
const EXISTED = 1 << 5;
const HAS_VERSION = 1 << 6;
const HAS_RECEIPT = 1 << 7;
/** The following bit flags apply to replies to reads. Other kinds of reply give the same bits other meanings. */
const UNCHANGED = 1 << 4;
const BEHIND = 1 << 5;
/** Flag: the reply's version is sent explicitly, because it cannot be derived from the reply's Paxos ballot. */
const VERSION_APART = 1 << 6;
/**
 * Flag: the value has an expiry time, which is sent in the frame's expiry column. That column is omitted if no value
 * expires.
 */
const EXPIRES = 1 << 7;
/** Flag of a KEYS reply: it is a page of a scan. The pages follow all other columns. */
const PAGE = 1 << 4;
/** Flag of a MUTATED reply: another client has reserved the key. */
const CONTENDED = 1 << 3;
/** Flag of a MUTATED or ERROR reply: it carries the result of an increment. */
const COUNTER = 1 << 2;
const EXISTED_BITS = EXISTED_KNOWN | EXISTED;
const USED_BITS: readonly number[] = [
  PRESENT | MSGPACK | UNCHANGED | BEHIND | VERSION_APART | EXPIRES,
  EXISTED_BITS | CONTENDED | VERSION_APART | COUNTER,
  PAGE,
  HAS_VERSION | HAS_RECEIPT | EXISTED_BITS | COUNTER,
].map((bits) => bits | KIND_BITS);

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
  readonly errors: ErrorDetails[] = [];
  readonly lists: ListReply[] = [];
  readonly pages: PageReply[] = [];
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
  writeErrors(writer, sparse.errors);
  writeLists(writer, sparse.lists);
  for (const page of sparse.pages) writePage(writer, page, writeReplies);
}

export function readReplies(reader: FrameReader, count: number): Reply[] {
  return repliesOf(reader, readUints(reader, count, 0xff));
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
      return (
        MUTATED |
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
    case 'error':
      sparse.errors.push(reply.error);
      if (reply.version !== undefined) sparse.versions.push(reply.version);
      return (
        ERROR |
        counterBits(reply, sparse) |
        (reply.version === undefined ? 0 : HAS_VERSION) |
        receiptBits(reply, sparse) |
        existedBits(reply.existed)
      );
  }
}

function gatherValue(reply: ValueReply, sparse: SparseColumns): number {
  const { value, encoding, unchanged, behind, expiresAt } = reply;
  gatherReceipt(reply, sparse);
  if (expiresAt !== undefined) sparse.expiries.push(expiresAt);
  const flags = (behind === true ? BEHIND : 0) | (expiresAt === undefined ? 0 : EXPIRES);
  const bits = VALUE | versionBits(reply, sparse) | flags;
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

interface Counts {
  answered: number;
  versions: number;
  values: number;
  expiries: number;
  counters: number;
  errors: number;
  lists: number;
  pages: number;
}

function countBits(bits: readonly number[]): Counts {
  const counts: Counts = {
    answered: 0,
    versions: 0,
    values: 0,
    expiries: 0,
    counters: 0,
    errors: 0,
    lists: 0,
    pages: 0,
  };
  for (const word of bits) {
    const kind = word & KIND_BITS;
    if ((word & ~USED_BITS[kind]!) !== 0)
      throw new CodecError(`the reply's flag bits 0x${word.toString(16)} contradict each other`);
    if (kind === VALUE) countValue(word, counts);
    else if ((word & COUNTER) !== 0) counts.counters += 1;
    const hasResult = kind === VALUE || kind === MUTATED;
    if (hasResult || (word & HAS_RECEIPT) !== 0) counts.answered += 1;
    if ((word & (hasResult ? VERSION_APART : HAS_VERSION)) !== 0) counts.versions += 1;
    if (kind === VALUE && (word & PRESENT) !== 0 && (word & UNCHANGED) === 0) counts.values += 1;
    if (kind === KEYS) counts[(word & PAGE) === 0 ? 'lists' : 'pages'] += 1;
    if (kind === ERROR) counts.errors += 1;
  }
  return counts;
}

function countValue(word: number, counts: Counts): void {
  if ((word & UNCHANGED) !== 0 && (word & MSGPACK) !== 0)
    throw new CodecError('the reply specifies the encoding of a value that is not sent');
  if ((word & EXPIRES) === 0) return;
  if ((word & PRESENT) === 0) throw new CodecError('the reply has an expiry time but no value');
  counts.expiries += 1;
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
  readonly #pages: readonly PageReply[];
  readonly #counters: readonly CounterResult[];
  #counter = 0;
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
    this.#errors = readErrors(reader, counts.errors);
    this.#lists = readLists(reader, counts.lists);
    this.#pages = counts.pages === 0 ? [] : Array.from({ length: counts.pages }, () => readPage(reader, readItems));
  }

  next(bits: number): Reply {
    switch (bits & KIND_BITS) {
      case VALUE:
        return this.#valueReply(bits);
      case MUTATED:
        return this.#withCounter(
          bits,
          (bits & CONTENDED) === 0 ? this.#mutateReply(bits) : { ...this.#mutateReply(bits), contended: true as const },
        );
      case KEYS:
        return (bits & PAGE) === 0 ? this.#lists[this.#list++]! : this.#pages[this.#page++]!;
      default:
        return this.#withCounter(bits, this.#errorReply(bits));
    }
  }

  #withCounter(bits: number, reply: MutateReply | ErrorReply): Reply {
    return (bits & COUNTER) === 0 ? reply : { ...reply, counter: this.#counters[this.#counter++]! };
  }

  #valueReply(bits: number): Reply {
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
