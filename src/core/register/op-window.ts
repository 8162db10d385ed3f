/**
 * The last K operations applied to a register, kept inside its state so that a retry is answered from the
 * record instead of being applied twice (PROTOCOL.md rules 7, 13 and 14).
 *
 * A window is the same bytes in memory, on disk and in a frame. It can outweigh a small value, and its operations come from
 * few clients and mostly follow each other under one owner: what they share is there once, in the order of its first use.
 *
 *   processes 1 | origins 1 | each process: incarnation 8 | each origin: time 8, incarnation 8 | entries, oldest first
 *
 * An entry is: opTime 8 | fingerprint 4 | flags 1 | its process 1 | the origin of its version 1 | sub 4 | index 2.
 * Nothing at all is the empty window.
 */
import type { Ballot, Micros } from './ballot.js';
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
import { slabAllocator } from './small-bytes.js';
import { sameVersion, type Version } from './version.js';

/** What an operation did when it was applied; the answer every retry gets. */
export interface WindowEntry {
  readonly opTime: number;
  readonly opIncarnation: string;
  /** Hash of the payload: the same operation id with another payload is OP_MISMATCH. */
  readonly fingerprint: number;
  /** False: a condition failed, and that too is an outcome that must not change on a retry. */
  readonly applied: boolean;
  /** Whether the key had a value before. */
  readonly existed: boolean;
  /** Served on a weak state: its answer vouches for `quorum` only, on a retry too (rule 12). */
  readonly weak: boolean;
  /** The version created, or the one that failed the comparison. */
  readonly version: Version;
}

interface Appended {
  readonly window: OpWindow;
  /** The largest opTime that had to be forgotten, 0 if none was. */
  readonly forgotten: Micros;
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
const WEAK = 4;
const KNOWN_FLAGS = APPLIED | EXISTED | WEAK;

/** Each entry may have a process and an origin of its own, and their places are bytes. */
export const WINDOW_ENTRIES_MAX = 127;

const allocateBytes = slabAllocator(2_048);

export class OpWindow {
  static get EMPTY(): OpWindow {
    return EMPTY;
  }

  /** A window from bytes that may come from anywhere; undefined if they are not one. */
  static fromBytes(bytes: Uint8Array): OpWindow | undefined {
    return isWindow(bytes) ? new OpWindow(bytes) : undefined;
  }

  /** `bytes`: known to be a window, and not to be changed. */
  constructor(readonly bytes: Uint8Array) {}

  get size(): number {
    return (this.bytes.length - firstEntry(this.bytes)) / ENTRY_BYTES;
  }

  /** What became of an operation, if it is still remembered. */
  find({ time, incarnation }: Pick<Ballot, 'time' | 'incarnation'>): WindowEntry | undefined {
    const { bytes } = this;
    const lastByte = time & 0xff;
    for (let at = bytes.length - ENTRY_BYTES, first = firstEntry(bytes); at >= first; at -= ENTRY_BYTES) {
      if (bytes[at + TIME_BYTES - 1] !== lastByte || readUint64(bytes, at) !== time) continue;
      if (isIncarnationAt(bytes, processAt(bytes[at + PROCESS_AT]!), packedIncarnation(incarnation)))
        return entryAt(bytes, at);
    }
    return undefined;
  }

  /** Whether a remembered operation created this version, or found it there. */
  names(version: Version): boolean {
    const { bytes } = this;
    for (let at = firstEntry(bytes); at < bytes.length; at += ENTRY_BYTES) {
      if (readUint32(bytes, at + SUB_AT) !== version.sub) continue;
      if (readUint64(bytes, originAt(bytes, bytes[at + ORIGIN_AT]!)) !== version.time) continue;
      if (sameVersion(versionAt(bytes, at), version)) return true;
    }
    return false;
  }

  /** The largest time of a remembered operation, 0 if there is none. */
  get latest(): Micros {
    const { bytes } = this;
    let latest = 0;
    for (let at = firstEntry(bytes); at < bytes.length; at += ENTRY_BYTES)
      latest = Math.max(latest, readUint64(bytes, at));
    return latest;
  }

  entries(): WindowEntry[] {
    const { bytes, size } = this;
    return Array.from({ length: size }, (_, i) => entryAt(bytes, firstEntry(bytes) + i * ENTRY_BYTES));
  }

  /**
   * This window with one more entry. Entries older than `expired` leave, then the oldest ones until at
   * most `limit` are left; the caller raises its windowFloor to `forgotten`.
   *
   * @param limit - at most 127
   */
  append(entry: WindowEntry, limit: number, expired: Micros): Appended {
    const { bytes } = this;
    let count = 0;
    let forgotten = 0;
    for (let at = firstEntry(bytes); at < bytes.length; at += ENTRY_BYTES) {
      const opTime = readUint64(bytes, at);
      staying[count] = at;
      times[count] = opTime;
      if (opTime > expired) count += 1;
      else forgotten = Math.max(forgotten, opTime);
    }
    for (; count > 0 && count >= Math.min(limit, WINDOW_ENTRIES_MAX); count -= 1)
      forgotten = Math.max(forgotten, dropOldest(count));
    return { window: new OpWindow(windowOf(bytes, count, entry)), forgotten };
  }
}

const EMPTY = new OpWindow(new Uint8Array(0));

// What `append` works with, which every replica does for every write: where the entries begin that stay, and their times.
const staying = new Int32Array(WINDOW_ENTRIES_MAX);
const times = new Float64Array(WINDOW_ENTRIES_MAX);

/** Takes the oldest of so many out of those that stay, and gives its time. */
function dropOldest(count: number): Micros {
  let oldest = 0;
  for (let i = 1; i < count; i += 1) if (times[i]! < times[oldest]!) oldest = i;
  const time = times[oldest]!;
  for (let i = oldest + 1; i < count; i += 1) {
    staying[i - 1] = staying[i]!;
    times[i - 1] = times[i]!;
  }
  return time;
}

/** The processes, or the origins, of the window that is being made: those of the old one that are still used, then a new one. */
class Table {
  /** Their places in the old window. */
  readonly kept = new Uint8Array(WINDOW_ENTRIES_MAX);
  count = 0;

  /** Whether each is where it was, so that entries name it as before. */
  get isInPlace(): boolean {
    for (let place = 0; place < this.count; place += 1) if (this.kept[place] !== place) return false;
    return true;
  }

  /** The new place of what was at this one. */
  keep(old: number): number {
    for (let place = 0; place < this.count; place += 1) if (this.kept[place] === old) return place;
    this.kept[this.count] = old;
    return this.count++;
  }
}

const processes = new Table();
const origins = new Table();

/** The `count` entries of `old` that stay, and one more. */
function windowOf(old: Uint8Array, count: number, entry: WindowEntry): Uint8Array {
  processes.count = origins.count = 0;
  for (let i = 0; i < count && (processes.count < old[0]! || origins.count < old[1]!); i += 1) {
    processes.keep(old[staying[i]! + PROCESS_AT]!);
    origins.keep(old[staying[i]! + ORIGIN_AT]!);
  }
  const process = placeOfProcess(old, entry.opIncarnation);
  const origin = placeOfOrigin(old, entry.version);
  const processCount = Math.max(processes.count, process + 1);
  const originCount = Math.max(origins.count, origin + 1);
  const first = processAt(processCount) + originCount * ORIGIN_BYTES;
  const bytes = allocateBytes(first + (count + 1) * ENTRY_BYTES);
  bytes[0] = processCount;
  bytes[1] = originCount;
  for (let place = 0; place < processes.count; place += 1)
    if (place !== process) copy(old, processAt(processes.kept[place]!), bytes, processAt(place), INCARNATION_BYTES);
  for (let place = 0; place < origins.count; place += 1)
    if (place !== origin) copy(old, originAt(old, origins.kept[place]!), bytes, originAt(bytes, place), ORIGIN_BYTES);
  copyEntries(old, count, bytes, first);
  writeEntry(bytes, entry, process, origin);
  return bytes;
}

function placeOfProcess(old: Uint8Array, incarnation: string): number {
  const packed = packedIncarnation(incarnation);
  let place = 0;
  while (place < processes.count && !isIncarnationAt(old, processAt(processes.kept[place]!), packed)) place += 1;
  return place;
}

function placeOfOrigin(old: Uint8Array, { time, incarnation }: Version): number {
  for (let place = 0; place < origins.count; place += 1) {
    const at = originAt(old, origins.kept[place]!);
    if (readUint64(old, at) === time && isIncarnationAt(old, at + TIME_BYTES, packedIncarnation(incarnation)))
      return place;
  }
  return origins.count;
}

/** Mostly those stay that came last, which are copied as one. */
function copyEntries(old: Uint8Array, count: number, bytes: Uint8Array, first: number): void {
  const areLast = count > 2 && staying[0] === old.length - count * ENTRY_BYTES;
  if (areLast) bytes.set(old.subarray(staying[0]), first);
  else for (let i = 0; i < count; i += 1) copy(old, staying[i]!, bytes, first + i * ENTRY_BYTES, ENTRY_BYTES);
  if (processes.isInPlace && origins.isInPlace) return;
  for (let i = 0, at = first; i < count; i += 1, at += ENTRY_BYTES) {
    bytes[at + PROCESS_AT] = processes.keep(bytes[at + PROCESS_AT]!);
    bytes[at + ORIGIN_AT] = origins.keep(bytes[at + ORIGIN_AT]!);
  }
}

function copy(from: Uint8Array, at: number, bytes: Uint8Array, to: number, length: number): void {
  for (let i = 0; i < length; i += 1) bytes[to + i] = from[at + i]!;
}

/** Writes the last entry, its process and its origin. */
function writeEntry(bytes: Uint8Array, entry: WindowEntry, process: number, origin: number): void {
  const { version } = entry;
  const at = bytes.length - ENTRY_BYTES;
  putIncarnation(bytes, processAt(process), entry.opIncarnation);
  writeUint64(bytes, originAt(bytes, origin), version.time);
  putIncarnation(bytes, originAt(bytes, origin) + TIME_BYTES, version.incarnation);
  writeUint64(bytes, at, entry.opTime);
  writeUint32(bytes, at + FINGERPRINT_AT, entry.fingerprint);
  bytes[at + FLAGS_AT] = (entry.applied ? APPLIED : 0) | (entry.existed ? EXISTED : 0) | (entry.weak ? WEAK : 0);
  bytes[at + PROCESS_AT] = process;
  bytes[at + ORIGIN_AT] = origin;
  writeUint32(bytes, at + SUB_AT, version.sub);
  writeUint16(bytes, at + INDEX_AT, version.index);
}

function entryAt(bytes: Uint8Array, at: number): WindowEntry {
  const flags = bytes[at + FLAGS_AT]!;
  return {
    opTime: readUint64(bytes, at),
    opIncarnation: incarnationAt(bytes, processAt(bytes[at + PROCESS_AT]!)),
    fingerprint: readUint32(bytes, at + FINGERPRINT_AT),
    applied: (flags & APPLIED) !== 0,
    existed: (flags & EXISTED) !== 0,
    weak: (flags & WEAK) !== 0,
    version: versionAt(bytes, at),
  };
}

function versionAt(bytes: Uint8Array, at: number): Version {
  const origin = originAt(bytes, bytes[at + ORIGIN_AT]!);
  return {
    time: readUint64(bytes, origin),
    incarnation: incarnationAt(bytes, origin + TIME_BYTES),
    sub: readUint32(bytes, at + SUB_AT),
    index: readUint16(bytes, at + INDEX_AT),
  };
}

/** Whether no place leads out of its table, and every time is exact. */
function isWindow(bytes: Uint8Array): boolean {
  if (bytes.length === 0) return true;
  if (bytes.length < HEAD_BYTES) return false;
  const [processCount, originCount, first] = [bytes[0]!, bytes[1]!, firstEntry(bytes)];
  const entries = (bytes.length - first) / ENTRY_BYTES;
  if (!Number.isInteger(entries) || entries < 1 || entries > WINDOW_ENTRIES_MAX) return false;
  if (processCount > entries || originCount > entries) return false;
  for (let at = originAt(bytes, 0); at < first; at += ORIGIN_BYTES) {
    if (readUint64(bytes, at) > Number.MAX_SAFE_INTEGER) return false;
  }
  for (let at = first; at < bytes.length; at += ENTRY_BYTES) {
    if (readUint64(bytes, at) > Number.MAX_SAFE_INTEGER) return false;
    if (bytes[at + PROCESS_AT]! >= processCount || bytes[at + ORIGIN_AT]! >= originCount) return false;
    if ((bytes[at + FLAGS_AT]! & ~KNOWN_FLAGS) !== 0) return false;
  }
  return true;
}

function processAt(place: number): number {
  return HEAD_BYTES + place * INCARNATION_BYTES;
}

function originAt(bytes: Uint8Array, place: number): number {
  return processAt(bytes[0]!) + place * ORIGIN_BYTES;
}

function firstEntry(bytes: Uint8Array): number {
  return bytes.length === 0 ? 0 : originAt(bytes, bytes[1]!);
}
