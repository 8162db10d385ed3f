/**
 * The outcomes that a key keeps outside its window, until their idempotency records have them (docs/protocol.md rule
 * 20f). The entries have the same encoding in memory, on disk and on the wire. Sizes in bytes:
 *
 *   entry: outcome 60 | idempotency key length 2 | idempotency key
 */
import { IDEMPOTENCY_LIFETIME_MS } from '../defaults.js';
import type { Micros } from './ballot.js';
import {
  isOutcomeOf,
  isWellFormedOutcome,
  OUTCOME_BYTES,
  outcomeAt,
  RECORDER_AT,
  writeOutcome,
  type OperationId,
  type OutcomeEntry,
} from './outcome-entry.js';
import {
  incarnationAt,
  isIncarnationAt,
  packedIncarnation,
  putIncarnation,
  readUint16,
  readUint64,
  writeUint16,
} from './packed-numbers.js';
import { slabAllocator } from './slab-allocator.js';

/** Asks a key to retain an operation's outcome. */
export interface Retention {
  readonly idempotencyKey: string;
  /** Identifies the process that will store the outcome in the idempotency record, as 16 hexadecimal digits. */
  readonly recorder: string;
}

export interface RetainedOutcome extends OutcomeEntry, Retention {}

/** Beyond this size, the oldest entries are evicted. */
export const RETAINED_BYTES_MAX = 256 * 1024;

const KEY_LENGTH_AT = OUTCOME_BYTES;
const KEY_AT = KEY_LENGTH_AT + 2;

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
    for (; at + KEY_AT <= bytes.length; at = nextEntry(bytes, at)) if (!isWellFormedOutcome(bytes, at)) return false;
    return at === bytes.length;
  }

  has(id: OperationId): boolean {
    return this.offsetOf(id) >= 0;
  }

  find(id: OperationId): RetainedOutcome | undefined {
    const at = this.offsetOf(id);
    return at < 0 ? undefined : entryAt(this.bytes, at);
  }

  private offsetOf(id: OperationId): number {
    const { bytes } = this;
    for (let at = 0; at < bytes.length; at = nextEntry(bytes, at)) if (isOutcomeOf(bytes, at, id)) return at;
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
        recovered?.has(opTime) === true && recovered.get(opTime) === outcomeAt(bytes, at).opIncarnation;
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
  writeOutcome(bytes, at, entry);
  putIncarnation(bytes, at + RECORDER_AT, entry.recorder);
  writeUint16(bytes, at + KEY_LENGTH_AT, encoder.encodeInto(entry.idempotencyKey, bytes.subarray(at + KEY_AT)).written);
}

function entryAt(bytes: Uint8Array, at: number): RetainedOutcome {
  return {
    ...outcomeAt(bytes, at),
    recorder: incarnationAt(bytes, at + RECORDER_AT),
    idempotencyKey: decoder.decode(bytes.subarray(at + KEY_AT, nextEntry(bytes, at))),
  };
}
