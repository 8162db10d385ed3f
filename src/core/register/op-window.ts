/**
 * The operation window: a key's most recent operations and their outcomes, used to deduplicate retries
 * (docs/protocol.md rules 7, 13 and 14).
 *
 * The encoding is the same in memory, on disk and on the wire. A window can be larger than its value, so entries refer
 * to two shared tables, ordered by first use: processes (which created the operation) and origins (the time and
 * incarnation of a version). Sizes in bytes:
 *
 *   window: process count 1 | origin count 1 | processes | origins | entries, oldest first
 *   process: incarnation 8
 *   origin: time 8 | incarnation 8
 *   entry: opTime 8 | fingerprint 4 | flags 1 | process index 1 | origin index 1 | sub 4 | index 2
 *
 * The empty window is zero bytes long.
 *
 * The result of an increment is stored in a second entry, directly after the increment's own and with the same opTime
 * and version (rule 26). A result entry has no flags, and uses two fields differently:
 *
 *   incarnation: marker 4 | tag 1 | high bits of the magnitude 3
 *   fingerprint: low 32 bits of the magnitude
 */
import type { Micros } from './ballot.js';
import { COUNTER_FAILURES, type CounterResult } from './counter.js';
import type { OperationId, OutcomeEntry, WindowEntry } from './outcome-entry.js';
import {
  INCARNATION_BYTES,
  incarnationAt,
  isIncarnationAt,
  packedIncarnation,
  putIncarnation,
  readUint16,
  readUint32,
  readUint64,
  writeUint16,
  writeUint32,
  writeUint64,
} from './packed-numbers.js';
import { slabAllocator } from './slab-allocator.js';
import { sameVersion, type Version } from './version.js';

interface AppendResult {
  readonly window: OpWindow;
  /** The largest opTime among the evicted entries; 0 if none was evicted. */
  forgotten: Micros;
}

const HEAD_BYTES = 2;
const TIME_BYTES = 8;
const ORIGIN_BYTES = TIME_BYTES + INCARNATION_BYTES;

const FINGERPRINT_AT = 8;
const FLAGS_AT = 12;
const PROCESS_AT = 13;
const ORIGIN_AT = 14;
const SUB_AT = 15;
const INDEX_AT = 19;
const ENTRY_BYTES = 21;

const APPLIED = 1;
const EXISTED = 2;
const AFTER_LWW = 4;
const KNOWN_FLAGS = APPLIED | EXISTED | AFTER_LWW;

const RESULT_MARKER = 0xffff_ffff;
const RESULT_MARKER_BYTES = 4;
const RESULT_TAGS = ['positive', 'negative', ...COUNTER_FAILURES] as const;
const UINT32_RANGE = 2 ** 32;
const UINT24_RANGE = 2 ** 24;
const SMALL_POSITIVE_RESULT = resultIncarnation(0);

/**
 * The maximum entries in a deduplication window. Entries refer to lookup tables by one-byte indexes, which limits their
 * number.
 */
export const WINDOW_ENTRIES_MAX = 127;

const allocateBytes = slabAllocator(2_048);

export class OpWindow {
  static get EMPTY(): OpWindow {
    return EMPTY;
  }

  /** Decodes a deduplication window from untrusted bytes. Returns undefined if they are malformed. */
  static fromBytes(bytes: Uint8Array): OpWindow | undefined {
    return isWindow(bytes) ? new OpWindow(bytes) : undefined;
  }

  /** @param bytes - a valid encoded window, which must not be modified afterwards */
  constructor(readonly bytes: Uint8Array) {}

  /** The number of stored entries. An increment has two. */
  get size(): number {
    return (this.bytes.length - firstEntryOffset(this.bytes)) / ENTRY_BYTES;
  }

  /** Returns the operation's recorded outcome, or undefined if it was never recorded or has been evicted. */
  find({ time, incarnation }: OperationId): WindowEntry | undefined {
    const at = offsetOf(this.bytes, time, incarnation);
    return at < 0 ? undefined : entryAt(this.bytes, at);
  }

  /** Returns the result that was recorded with an operation of this window, or undefined if it is not an increment. */
  counterOf({ opTime, opIncarnation }: WindowEntry): CounterResult | undefined {
    const { bytes } = this;
    const next = offsetOf(bytes, opTime, opIncarnation) + ENTRY_BYTES;
    return next < bytes.length && readUint64(bytes, next) === opTime ? resultAt(bytes, next) : undefined;
  }

  outcomeOf(id: OperationId): OutcomeEntry | undefined {
    const entry = this.find(id);
    return entry && { ...entry, counter: this.counterOf(entry) };
  }

  /** Whether any recorded operation created or observed this version. */
  names(version: Version): boolean {
    const { bytes } = this;
    for (let at = firstEntryOffset(bytes); at < bytes.length; at += ENTRY_BYTES) {
      if (readUint32(bytes, at + SUB_AT) !== version.sub) continue;
      if (readUint64(bytes, originOffset(bytes, bytes[at + ORIGIN_AT]!)) !== version.time) continue;
      if (sameVersion(versionAt(bytes, at), version)) return true;
    }
    return false;
  }

  /** The timestamp of the newest recorded operation; 0 if there is none. */
  get latest(): Micros {
    const { bytes } = this;
    let latest = 0;
    for (let at = firstEntryOffset(bytes); at < bytes.length; at += ENTRY_BYTES)
      latest = Math.max(latest, readUint64(bytes, at));
    return latest;
  }

  /** Whether an operation later than `id` was applied. One after `until` counts only if it is from the same process. */
  hasAppliedAfter({ time, incarnation }: OperationId, until: Micros): boolean {
    const { bytes } = this;
    for (let at = firstEntryOffset(bytes); at < bytes.length; at += ENTRY_BYTES) {
      const opTime = readUint64(bytes, at);
      if (opTime <= time || (bytes[at + FLAGS_AT]! & APPLIED) === 0) continue;
      if (opTime <= until || entryAt(bytes, at).opIncarnation === incarnation) return true;
    }
    return false;
  }

  /** Returns the recorded operations, in the order in which they were added. */
  entries(): WindowEntry[] {
    const { bytes } = this;
    const entries: WindowEntry[] = [];
    for (let at = firstEntryOffset(bytes); at < bytes.length; at += ENTRY_BYTES)
      if (resultAt(bytes, at) === undefined) entries.push(entryAt(bytes, at));
    return entries;
  }

  /** Returns every version that the window records, including that of a result whose increment was evicted. */
  versions(): Version[] {
    const { bytes, size } = this;
    return Array.from({ length: size }, (_, i) => versionAt(bytes, firstEntryOffset(bytes) + i * ENTRY_BYTES));
  }

  /**
   * Returns a new window with `entry` added. Evicts entries at or before `expired`, then the oldest ones until `limit`
   * remain. The caller must raise its windowFloor to `forgotten`.
   *
   * @param limit - at most 127
   */
  append(entry: WindowEntry, limit: number, expired: Micros): AppendResult {
    const { bytes } = this;
    let count = 0;
    let forgotten = 0;
    for (let at = firstEntryOffset(bytes); at < bytes.length; at += ENTRY_BYTES) {
      const opTime = readUint64(bytes, at);
      keptEntryOffsets[count] = at;
      keptEntryTimes[count] = opTime;
      if (opTime > expired) count += 1;
      else forgotten = Math.max(forgotten, opTime);
    }
    for (; count > 0 && count >= Math.min(limit, WINDOW_ENTRIES_MAX); count -= 1)
      forgotten = Math.max(forgotten, dropOldest(count));
    return { window: new OpWindow(encodeWindow(bytes, count, entry)), forgotten };
  }

  /** Like {@link append}, but also records the increment's result. The window has space for `limit` increments. */
  appendIncrement(entry: WindowEntry, result: CounterResult, limit: number, expired: Micros): AppendResult {
    // The first append leaves space for the second.
    const first = this.append(entry, 2 * limit - 1, expired);
    const second = first.window.append(resultEntry(entry, result), 2 * limit, 0);
    second.forgotten = Math.max(first.forgotten, second.forgotten);
    return second;
  }
}

const EMPTY = new OpWindow(new Uint8Array(0));

// Scratch arrays for `append`, which runs on every write: the offsets and times of the retained entries.
const keptEntryOffsets = new Int32Array(WINDOW_ENTRIES_MAX);
const keptEntryTimes = new Float64Array(WINDOW_ENTRIES_MAX);

/** Evicts the oldest of the first `count` retained entries and returns its time. */
function dropOldest(count: number): Micros {
  let oldest = 0;
  for (let i = 1; i < count; i += 1) if (keptEntryTimes[i]! < keptEntryTimes[oldest]!) oldest = i;
  const time = keptEntryTimes[oldest]!;
  for (let i = oldest + 1; i < count; i += 1) {
    keptEntryOffsets[i - 1] = keptEntryOffsets[i]!;
    keptEntryTimes[i - 1] = keptEntryTimes[i]!;
  }
  return time;
}

/** Compacts one of a deduplication window's lookup tables, keeping only the rows that its entries still refer to. */
class LookupTableCompactor {
  /** The old index of each retained row. */
  readonly kept = new Uint8Array(WINDOW_ENTRIES_MAX);
  count = 0;

  /** For each old index, the new one plus 1, or 0 if the row is not retained. */
  readonly #positions = new Uint8Array(256);

  clear(): void {
    while (this.count > 0) this.#positions[this.kept[--this.count]!] = 0;
  }

  /** Whether all rows keep their index, so that entries need no renumbering. */
  get isInPlace(): boolean {
    return this.#isRunFrom(0);
  }

  /** Retains the row at index `old` and returns its new index. */
  keep(old: number): number {
    if (this.#positions[old] === 0) {
      this.kept[this.count] = old;
      this.#positions[old] = ++this.count;
    }
    return this.#positions[old]! - 1;
  }

  /** Copies the retained rows. Writes at ONE add an origin each, and these usually form one run. */
  copyRows(old: Uint8Array, from: number, bytes: Uint8Array, to: number, rowBytes: number): void {
    const { kept, count } = this;
    const first = from + kept[0]! * rowBytes;
    if (count > 4 && this.#isRunFrom(kept[0]!)) bytes.set(old.subarray(first, first + count * rowBytes), to);
    else for (let i = 0; i < count; i += 1) copy(old, from + kept[i]! * rowBytes, bytes, to + i * rowBytes, rowBytes);
  }

  #isRunFrom(first: number): boolean {
    for (let index = 0; index < this.count; index += 1) if (this.kept[index] !== first + index) return false;
    return true;
  }
}

const processes = new LookupTableCompactor();
const origins = new LookupTableCompactor();

/** Encodes a new deduplication window from the `count` retained entries of `old` plus `entry`. */
function encodeWindow(old: Uint8Array, count: number, entry: WindowEntry): Uint8Array {
  processes.clear();
  origins.clear();
  for (let i = 0; i < count && (processes.count < old[0]! || origins.count < old[1]!); i += 1) {
    processes.keep(old[keptEntryOffsets[i]! + PROCESS_AT]!);
    origins.keep(old[keptEntryOffsets[i]! + ORIGIN_AT]!);
  }
  const process = indexOfProcess(old, entry.opIncarnation);
  const origin = indexOfOrigin(old, entry.version);
  const processCount = Math.max(processes.count, process + 1);
  const originCount = Math.max(origins.count, origin + 1);
  const first = processOffset(processCount) + originCount * ORIGIN_BYTES;
  const bytes = allocateBytes(first + (count + 1) * ENTRY_BYTES);
  bytes[0] = processCount;
  bytes[1] = originCount;
  processes.copyRows(old, processOffset(0), bytes, processOffset(0), INCARNATION_BYTES);
  origins.copyRows(old, originOffset(old, 0), bytes, originOffset(bytes, 0), ORIGIN_BYTES);
  copyEntries(old, count, bytes, first);
  writeEntry(bytes, entry, process, origin);
  return bytes;
}

function indexOfProcess(old: Uint8Array, incarnation: string): number {
  const packed = packedIncarnation(incarnation);
  let index = 0;
  while (index < processes.count && !isIncarnationAt(old, processOffset(processes.kept[index]!), packed)) index += 1;
  return index;
}

function indexOfOrigin(old: Uint8Array, { time, incarnation }: Version): number {
  for (let index = 0; index < origins.count; index += 1) {
    const at = originOffset(old, origins.kept[index]!);
    if (readUint64(old, at) === time && isIncarnationAt(old, at + TIME_BYTES, packedIncarnation(incarnation)))
      return index;
  }
  return origins.count;
}

/** Copies the retained entries. They are usually a suffix of the old window, which is copied in one call. */
function copyEntries(old: Uint8Array, count: number, bytes: Uint8Array, first: number): void {
  const areLast = count > 2 && keptEntryOffsets[0] === old.length - count * ENTRY_BYTES;
  if (areLast) bytes.set(old.subarray(keptEntryOffsets[0]), first);
  else for (let i = 0; i < count; i += 1) copy(old, keptEntryOffsets[i]!, bytes, first + i * ENTRY_BYTES, ENTRY_BYTES);
  if (processes.isInPlace && origins.isInPlace) return;
  for (let i = 0, at = first; i < count; i += 1, at += ENTRY_BYTES) {
    bytes[at + PROCESS_AT] = processes.keep(bytes[at + PROCESS_AT]!);
    bytes[at + ORIGIN_AT] = origins.keep(bytes[at + ORIGIN_AT]!);
  }
}

function copy(from: Uint8Array, at: number, bytes: Uint8Array, to: number, length: number): void {
  for (let i = 0; i < length; i += 1) bytes[to + i] = from[at + i]!;
}

/**
 * Encodes `entry` at the end of `bytes`, and fills in the two lookup table rows (`process`, `origin`) that it refers
 * to.
 */
function writeEntry(bytes: Uint8Array, entry: WindowEntry, process: number, origin: number): void {
  const { version } = entry;
  const at = bytes.length - ENTRY_BYTES;
  putIncarnation(bytes, processOffset(process), entry.opIncarnation);
  writeUint64(bytes, originOffset(bytes, origin), version.time);
  putIncarnation(bytes, originOffset(bytes, origin) + TIME_BYTES, version.incarnation);
  writeUint64(bytes, at, entry.opTime);
  writeUint32(bytes, at + FINGERPRINT_AT, entry.fingerprint);
  bytes[at + FLAGS_AT] =
    (entry.applied ? APPLIED : 0) | (entry.existed ? EXISTED : 0) | (entry.afterLww ? AFTER_LWW : 0);
  bytes[at + PROCESS_AT] = process;
  bytes[at + ORIGIN_AT] = origin;
  writeUint32(bytes, at + SUB_AT, version.sub);
  writeUint16(bytes, at + INDEX_AT, version.index);
}

function entryAt(bytes: Uint8Array, at: number): WindowEntry {
  const flags = bytes[at + FLAGS_AT]!;
  return {
    opTime: readUint64(bytes, at),
    opIncarnation: incarnationAt(bytes, processOffset(bytes[at + PROCESS_AT]!)),
    fingerprint: readUint32(bytes, at + FINGERPRINT_AT),
    applied: (flags & APPLIED) !== 0,
    existed: (flags & EXISTED) !== 0,
    afterLww: (flags & AFTER_LWW) !== 0,
    version: versionAt(bytes, at),
  };
}

/** Returns the offset of an operation's entry, or -1 if it has none. */
function offsetOf(bytes: Uint8Array, time: Micros, incarnation: string): number {
  const lastByte = time & 0xff;
  for (let at = bytes.length - ENTRY_BYTES, first = firstEntryOffset(bytes); at >= first; at -= ENTRY_BYTES) {
    if (bytes[at + TIME_BYTES - 1] !== lastByte || readUint64(bytes, at) !== time) continue;
    if (isIncarnationAt(bytes, processOffset(bytes[at + PROCESS_AT]!), packedIncarnation(incarnation))) return at;
  }
  return -1;
}

/** Encodes the result of an increment in the fields of an entry. */
function resultEntry({ opTime, version }: WindowEntry, result: CounterResult): WindowEntry {
  const magnitude = typeof result === 'number' ? Math.abs(result) : 0;
  const tag = typeof result === 'number' ? (result < 0 ? 'negative' : 'positive') : result;
  const high = RESULT_TAGS.indexOf(tag) * UINT24_RANGE + Math.floor(magnitude / UINT32_RANGE);
  const opIncarnation = high === 0 ? SMALL_POSITIVE_RESULT : resultIncarnation(high);
  return {
    opTime,
    opIncarnation,
    fingerprint: magnitude % UINT32_RANGE,
    applied: false,
    existed: false,
    afterLww: false,
    version,
  };
}

function resultIncarnation(high: number): string {
  return RESULT_MARKER.toString(16) + high.toString(16).padStart(8, '0');
}

/** Decodes the result of an increment. Returns undefined if the entry at `at` is an operation. */
function resultAt(bytes: Uint8Array, at: number): CounterResult | undefined {
  const process = processOffset(bytes[at + PROCESS_AT]!);
  if (bytes[at + FLAGS_AT] !== 0 || readUint32(bytes, process) !== RESULT_MARKER) return undefined;
  const high = readUint32(bytes, process + RESULT_MARKER_BYTES);
  const tag = RESULT_TAGS[Math.floor(high / UINT24_RANGE)];
  const magnitude = (high % UINT24_RANGE) * UINT32_RANGE + readUint32(bytes, at + FINGERPRINT_AT);
  if (tag === 'positive') return magnitude;
  return tag === 'negative' ? -magnitude : tag;
}

function versionAt(bytes: Uint8Array, at: number): Version {
  const origin = originOffset(bytes, bytes[at + ORIGIN_AT]!);
  return {
    time: readUint64(bytes, origin),
    incarnation: incarnationAt(bytes, origin + TIME_BYTES),
    sub: readUint32(bytes, at + SUB_AT),
    index: readUint16(bytes, at + INDEX_AT),
  };
}

/** Whether the bytes are a valid deduplication window: checks the length, flags, table indexes and timestamps. */
function isWindow(bytes: Uint8Array): boolean {
  if (bytes.length === 0) return true;
  if (bytes.length < HEAD_BYTES) return false;
  const [processCount, originCount, first] = [bytes[0]!, bytes[1]!, firstEntryOffset(bytes)];
  const entries = (bytes.length - first) / ENTRY_BYTES;
  if (!Number.isInteger(entries) || entries < 1 || entries > WINDOW_ENTRIES_MAX) return false;
  if (processCount > entries || originCount > entries) return false;
  for (let at = originOffset(bytes, 0); at < first; at += ORIGIN_BYTES) {
    if (readUint64(bytes, at) > Number.MAX_SAFE_INTEGER) return false;
  }
  for (let at = first; at < bytes.length; at += ENTRY_BYTES) {
    if (readUint64(bytes, at) > Number.MAX_SAFE_INTEGER) return false;
    if (bytes[at + PROCESS_AT]! >= processCount || bytes[at + ORIGIN_AT]! >= originCount) return false;
    if ((bytes[at + FLAGS_AT]! & ~KNOWN_FLAGS) !== 0) return false;
  }
  return true;
}

function processOffset(index: number): number {
  return HEAD_BYTES + index * INCARNATION_BYTES;
}

function originOffset(bytes: Uint8Array, index: number): number {
  return processOffset(bytes[0]!) + index * ORIGIN_BYTES;
}

function firstEntryOffset(bytes: Uint8Array): number {
  return bytes.length === 0 ? 0 : originOffset(bytes, bytes[1]!);
}
