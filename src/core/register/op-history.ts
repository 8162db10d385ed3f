/**
 * The history of a busy key: a longer operation window, which is kept in memory only (docs/protocol.md rule 14b). It
 * describes the state of one ballot, and holds every operation after its floor that this state has recorded.
 */
import { HISTORY_LIFETIME_MS } from '../defaults.js';
import type { Ballot, Micros } from './ballot.js';
import {
  isOutcomeOf,
  isWellFormedOutcome,
  OUTCOME_BYTES,
  outcomeAt,
  writeOutcome,
  type OperationId,
  type OutcomeEntry,
} from './outcome-entry.js';
import { readUint64 } from './packed-numbers.js';
import type { State } from './state.js';

/** Knows the outcome of every recorded operation after `floor`. */
export interface OutcomeLookup {
  readonly floor: Micros;
  find(id: OperationId): OutcomeEntry | undefined;
}

/** A history in a message. Its entries are sorted by time. */
export interface EncodedHistory {
  /** Null if the entries are only those that an accept adds to its base. */
  readonly floor: Micros | null;
  readonly bytes: Uint8Array;
}

const SPARE_ENTRIES = 16;

export class OpHistory implements OutcomeLookup {
  // The ballot's fields, because following a reference is a cache miss on every write.
  #time = 0;
  #node = '';
  #incarnation = '';
  #sub = 0;
  #bytes: Uint8Array;
  #capacity: number;
  #start = 0;
  #end: number;

  /** Copies `entries`. */
  constructor(
    ballot: Ballot,
    public floor: Micros,
    entries: Uint8Array,
  ) {
    this.#bytes = withSpareEntries(entries);
    this.#capacity = this.#bytes.length;
    this.#end = entries.length;
    this.ballot = ballot;
  }

  static ofWindow(ballot: Ballot, { window, windowFloor }: State): OpHistory {
    const entries = window.entries().map((entry) => ({ ...entry, counter: window.counterOf(entry) }));
    return new OpHistory(ballot, windowFloor, encodeEntries(entries));
  }

  get ballot(): Ballot {
    return { time: this.#time, node: this.#node, incarnation: this.#incarnation, sub: this.#sub };
  }

  set ballot({ time, node, incarnation, sub }: Ballot) {
    this.#time = time;
    this.#node = node;
    this.#incarnation = incarnation;
    this.#sub = sub;
  }

  isAt({ time, node, incarnation, sub }: Ballot): boolean {
    return this.#sub === sub && this.#time === time && this.#incarnation === incarnation && this.#node === node;
  }

  /** Whether the next entry needs more memory, or there are more than `entriesMax`. */
  isFull(entriesMax: number): boolean {
    return this.#end === this.#capacity || this.#end - this.#start > entriesMax * OUTCOME_BYTES;
  }

  /** A view of the entries, which the next change invalidates. */
  get bytes(): Uint8Array {
    return this.#bytes.subarray(this.#start, this.#end);
  }

  get allocatedBytes(): number {
    return this.#capacity;
  }

  find(id: OperationId): OutcomeEntry | undefined {
    for (let at = this.#offsetAfter(id.time - 1); at < this.#end; at += OUTCOME_BYTES) {
      if (isOutcomeOf(this.#bytes, at, id)) return outcomeAt(this.#bytes, at);
      if (readUint64(this.#bytes, at) > id.time) break;
    }
    return undefined;
  }

  add(entry: OutcomeEntry): void {
    const at = this.#insertSlot(entry.opTime);
    writeOutcome(this.#bytes, at, entry);
  }

  addEncoded(entries: Uint8Array): void {
    for (let from = 0; from < entries.length; from += OUTCOME_BYTES) {
      const at = this.#insertSlot(readUint64(entries, from));
      for (let i = 0; i < OUTCOME_BYTES; i += 1) this.#bytes[at + i] = entries[from + i]!;
    }
  }

  /** Evicts the entries that are too old or too many, which raises the floor. */
  trim(now: Micros, entriesMax: number): void {
    this.floor = Math.max(this.floor, historyCutoff(now));
    for (; this.#start < this.#end; this.#start += OUTCOME_BYTES) {
      const opTime = readUint64(this.#bytes, this.#start);
      if (opTime > this.floor && this.#end - this.#start <= entriesMax * OUTCOME_BYTES) break;
      this.floor = Math.max(this.floor, opTime);
    }
  }

  /** Makes room for an entry of `opTime`, and returns its offset. */
  #insertSlot(opTime: Micros): number {
    if (this.#end === this.#capacity) {
      const { bytes } = this;
      [this.#bytes, this.#start, this.#end] = [withSpareEntries(bytes), 0, bytes.length];
      this.#capacity = this.#bytes.length;
    }
    const at = this.#offsetAfter(opTime);
    if (at < this.#end) this.#bytes.copyWithin(at + OUTCOME_BYTES, at, this.#end);
    this.#end += OUTCOME_BYTES;
    return at;
  }

  /** Returns the offset of the first entry after `time`. */
  #offsetAfter(time: Micros): number {
    let [low, high] = [this.#start / OUTCOME_BYTES, this.#end / OUTCOME_BYTES];
    if (low === high || readUint64(this.#bytes, this.#end - OUTCOME_BYTES) <= time) return this.#end;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (readUint64(this.#bytes, middle * OUTCOME_BYTES) <= time) low = middle + 1;
      else high = middle;
    }
    return low * OUTCOME_BYTES;
  }
}

/** Whether the state's window alone would not cover the lifetime of a history. */
export function needsHistory(state: State, now: Micros): boolean {
  return state.windowFloor > historyCutoff(now);
}

function historyCutoff(now: Micros): Micros {
  return Math.floor(now) - HISTORY_LIFETIME_MS * 1_000;
}

export function encodeEntries(entries: readonly OutcomeEntry[]): Uint8Array {
  const bytes = new Uint8Array(entries.length * OUTCOME_BYTES);
  const sorted = entries.toSorted((a, b) => a.opTime - b.opTime);
  sorted.forEach((entry, index) => writeOutcome(bytes, index * OUTCOME_BYTES, entry));
  return bytes;
}

/** Validates entries from another node. */
export function areSortedEntries(bytes: Uint8Array): boolean {
  if (bytes.length % OUTCOME_BYTES !== 0) return false;
  for (let at = 0; at < bytes.length; at += OUTCOME_BYTES)
    if (!isWellFormedOutcome(bytes, at) || (at > 0 && readUint64(bytes, at) < readUint64(bytes, at - OUTCOME_BYTES)))
      return false;
  return true;
}

function withSpareEntries(entries: Uint8Array): Uint8Array {
  const count = entries.length / OUTCOME_BYTES;
  const bytes = new Uint8Array((count + (count >>> 1) + SPARE_ENTRIES) * OUTCOME_BYTES);
  bytes.set(entries);
  return bytes;
}
