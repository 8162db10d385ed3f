/**
 * The outcomes that a key keeps outside its window, until their idempotency records have them (docs/protocol.md rule
 * 20f). The entries have the same encoding in memory, on disk and on the wire. Sizes in bytes:
 *
 *   entry: opTime 8 | opIncarnation 8 | recorder 8 | fingerprint 4 | flags 1 | version 22
 *          | counter tag 1 | counter magnitude 8 | idempotency key length 2 | idempotency key
 */
import { IDEMPOTENCY_LIFETIME_MS } from '../defaults.js';
import type { Ballot, Micros } from './ballot.js';
import { COUNTER_FAILURES, type CounterResult } from './counter.js';
import type { WindowEntry } from './op-window.js';
import {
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

/** Asks a key to retain an operation's outcome. */
export interface Retention {
  readonly idempotencyKey: string;
  /** Identifies the process that will store the outcome in the idempotency record, as 16 hexadecimal digits. */
  readonly recorder: string;
}

export interface RetainedOutcome extends WindowEntry, Retention {
  readonly counter: CounterResult | undefined;
}

type OperationId = Pick<Ballot, 'time' | 'incarnation'>;

/** Beyond this size, the oldest entries are evicted. */
export const RETAINED_BYTES_MAX = 256 * 1024;

const INCARNATION_AT = 8;
const RECORDER_AT = 16;
const FINGERPRINT_AT = 24;
const FLAGS_AT = 28;
const VERSION_AT = 29;
const COUNTER_TAG_AT = 51;
const MAGNITUDE_AT = 52;
const KEY_LENGTH_AT = 60;
const KEY_AT = 62;

const APPLIED = 1;
const EXISTED = 2;
const AFTER_LWW = 4;
const COUNTER_TAGS = [undefined, 'positive', 'negative', ...COUNTER_FAILURES] as const;

const NO_BYTES = new Uint8Array(0);
const allocateBytes = slabAllocator(8_192);
const encoder = new TextEncoder();
const decoder = new TextDecoder('utf-8', { ignoreBOM: true });

export class RetainedOutcomes {
  /**
   * @param floor - Every later operation with an idempotency key that the key has decided is in the entries, or its
   * record no longer needs it.
   * @param bytes - The encoded entries, which must not be modified afterwards.
   */
  constructor(
    readonly floor: Micros,
    readonly bytes: Uint8Array = NO_BYTES,
  ) {}

  get isEmpty(): boolean {
    return this.bytes.length === 0;
  }

  /** The operation time of the entry that was added first; Infinity if there is none. */
  get firstOpTime(): Micros {
    return this.isEmpty ? Infinity : readUint64(this.bytes, 0);
  }

  /** Validates entries that were received or read from disk. */
  get isWellFormed(): boolean {
    const { bytes } = this;
    let at = 0;
    for (; at + KEY_AT <= bytes.length; at = nextEntry(bytes, at)) {
      const largest = Math.max(...[0, VERSION_AT, MAGNITUDE_AT].map((offset) => readUint64(bytes, at + offset)));
      if (largest > Number.MAX_SAFE_INTEGER || bytes[at + COUNTER_TAG_AT]! >= COUNTER_TAGS.length) return false;
    }
    return at === bytes.length;
  }

  has(id: OperationId): boolean {
    return this.offsetOf(id) >= 0;
  }

  find(id: OperationId): RetainedOutcome | undefined {
    const at = this.offsetOf(id);
    return at < 0 ? undefined : entryAt(this.bytes, at);
  }

  private offsetOf({ time, incarnation }: OperationId): number {
    const { bytes } = this;
    for (let at = 0; at < bytes.length; at = nextEntry(bytes, at))
      if (readUint64(bytes, at) === time && isIncarnationAt(bytes, at + INCARNATION_AT, packedIncarnation(incarnation)))
        return at;
    return -1;
  }

  entries(): RetainedOutcome[] {
    const { bytes } = this;
    const entries: RetainedOutcome[] = [];
    for (let at = 0; at < bytes.length; at = nextEntry(bytes, at)) entries.push(entryAt(bytes, at));
    return entries;
  }

  /**
   * Returns the ascending indexes of the entries that their records no longer need: those of `recorder` whose time is
   * not in `unrecorded`, and those in `recovered`, which maps operation times to incarnations.
   */
  recordedIndexes(
    recorder: string,
    unrecorded: ReadonlyMap<Micros, unknown>,
    recovered: ReadonlyMap<Micros, string> | undefined,
  ): number[] {
    const { bytes } = this;
    const own = packedIncarnation(recorder);
    const indexes: number[] = [];
    for (let at = 0, index = 0; at < bytes.length; at = nextEntry(bytes, at), index += 1) {
      const opTime = readUint64(bytes, at);
      const isRecovered =
        recovered?.has(opTime) === true && recovered.get(opTime) === incarnationAt(bytes, at + INCARNATION_AT);
      if (isRecovered || (isIncarnationAt(bytes, at + RECORDER_AT, own) && !unrecorded.has(opTime)))
        indexes.push(index);
    }
    return indexes;
  }

  /** Removes the entries at the ascending indexes. The floor stays. */
  without(indexes: readonly number[]): RetainedOutcomes {
    if (indexes.length === 0) return this;
    const { bytes } = this;
    const kept = allocateBytes(bytes.length);
    let [length, from, removed] = [0, 0, 0];
    for (let at = 0, index = 0; at < bytes.length && removed < indexes.length; at = nextEntry(bytes, at), index += 1) {
      if (index !== indexes[removed]) continue;
      if (at > from) kept.set(bytes.subarray(from, at), length);
      length += at - from;
      from = nextEntry(bytes, at);
      removed += 1;
    }
    kept.set(bytes.subarray(from), length);
    length += bytes.length - from;
    return new RetainedOutcomes(this.floor, length === 0 ? NO_BYTES : kept.subarray(0, length));
  }

  /**
   * Adds an entry. Evicts leading entries that exceed the size limit or a record's lifetime, which raises the floor.
   */
  with(entry: RetainedOutcome, now: Micros): RetainedOutcomes {
    const { bytes } = this;
    const entryBytesMax = KEY_AT + 3 * entry.idempotencyKey.length;
    const expired = now - IDEMPOTENCY_LIFETIME_MS * 1_000;
    let { floor } = this;
    let from = 0;
    for (; from < bytes.length; from = nextEntry(bytes, from)) {
      const opTime = readUint64(bytes, from);
      if (opTime > expired && bytes.length - from + entryBytesMax <= RETAINED_BYTES_MAX) break;
      floor = Math.max(floor, opTime);
    }
    const at = bytes.length - from;
    const grown = allocateBytes(at + entryBytesMax);
    grown.set(bytes.subarray(from));
    writeEntry(grown, at, entry);
    return new RetainedOutcomes(floor, grown.subarray(0, nextEntry(grown, at)));
  }
}

function nextEntry(bytes: Uint8Array, at: number): number {
  return at + KEY_AT + readUint16(bytes, at + KEY_LENGTH_AT);
}

function writeEntry(bytes: Uint8Array, at: number, entry: RetainedOutcome): void {
  const { version, counter } = entry;
  writeUint64(bytes, at, entry.opTime);
  putIncarnation(bytes, at + INCARNATION_AT, entry.opIncarnation);
  putIncarnation(bytes, at + RECORDER_AT, entry.recorder);
  writeUint32(bytes, at + FINGERPRINT_AT, entry.fingerprint);
  bytes[at + FLAGS_AT] =
    (entry.applied ? APPLIED : 0) | (entry.existed ? EXISTED : 0) | (entry.afterLww ? AFTER_LWW : 0);
  writeUint64(bytes, at + VERSION_AT, version.time);
  putIncarnation(bytes, at + VERSION_AT + 8, version.incarnation);
  writeUint32(bytes, at + VERSION_AT + 16, version.sub);
  writeUint16(bytes, at + VERSION_AT + 20, version.index);
  const isSum = typeof counter === 'number';
  bytes[at + COUNTER_TAG_AT] = COUNTER_TAGS.indexOf(isSum ? (counter < 0 ? 'negative' : 'positive') : counter);
  writeUint64(bytes, at + MAGNITUDE_AT, isSum ? Math.abs(counter) : 0);
  writeUint16(bytes, at + KEY_LENGTH_AT, encoder.encodeInto(entry.idempotencyKey, bytes.subarray(at + KEY_AT)).written);
}

function entryAt(bytes: Uint8Array, at: number): RetainedOutcome {
  const flags = bytes[at + FLAGS_AT]!;
  const tag = COUNTER_TAGS[bytes[at + COUNTER_TAG_AT]!];
  const magnitude = readUint64(bytes, at + MAGNITUDE_AT);
  return {
    opTime: readUint64(bytes, at),
    opIncarnation: incarnationAt(bytes, at + INCARNATION_AT),
    recorder: incarnationAt(bytes, at + RECORDER_AT),
    fingerprint: readUint32(bytes, at + FINGERPRINT_AT),
    applied: (flags & APPLIED) !== 0,
    existed: (flags & EXISTED) !== 0,
    afterLww: (flags & AFTER_LWW) !== 0,
    version: {
      time: readUint64(bytes, at + VERSION_AT),
      incarnation: incarnationAt(bytes, at + VERSION_AT + 8),
      sub: readUint32(bytes, at + VERSION_AT + 16),
      index: readUint16(bytes, at + VERSION_AT + 20),
    },
    counter: tag === 'positive' ? magnitude : tag === 'negative' ? -magnitude : tag,
    idempotencyKey: decoder.decode(bytes.subarray(at + KEY_AT, nextEntry(bytes, at))),
  };
}
