/** The immutable value and metadata of a key under one accepted ballot (docs/protocol.md, "Terms and symbols"). */
import type { Micros, ProcessId } from './ballot.js';
import { OpWindow } from './op-window.js';
import { NO_VERSION, sameVersion, type Version } from './version.js';
import { pendingBytes, sameIntent, type Intent } from './intent.js';
import type { RetainedOutcomes } from './retained-outcomes.js';

/** Tells clients how to decode a value. Nodes treat values as opaque bytes. */
export type ValueEncoding = 'bytes' | 'msgpack';

export interface StateFields {
  readonly version: Version;
  /** Null for a tombstone. */
  readonly value: Uint8Array | null;
  readonly encoding: ValueEncoding;
  /** 0 if the value never expires. */
  readonly expiresAt: Micros;
  /** The process that may write the key without a prepare round (rule 6). */
  readonly owner: ProcessId | null;
  /**
   * True if written without reading the previous state, so the deduplication history of earlier operations is missing
   * (rule 7a).
   */
  readonly blind: boolean;
  /** True if the value was written by last-writer-wins, so reads of it cannot be reported as linearizable (rule 12). */
  readonly lww: boolean;
  readonly window: OpWindow;
  /**
   * Operations at or before this time may have been evicted from the deduplication window, so their retries may go
   * unrecognized.
   */
  readonly windowFloor: Micros;
  /**
   * The outcomes of writes with an idempotency key that are kept outside the deduplication window, or null. Any copy of
   * a state may omit them; only the answers to retries are then lost (rule 20i).
   */
  readonly retained?: RetainedOutcomes | null;
  /** The lock of a transaction, if the key has one. */
  readonly intent?: Intent | null;
  /**
   * True if the disk has lost the value, the pending value and the window. The other fields are still known (rule 28).
   */
  readonly isDamaged?: boolean;
}

/** A key's encoded state, with the byte offsets of its deduplication window and value. */
interface PackedState {
  readonly bytes: Uint8Array;
  readonly windowAt: number;
  readonly windowEnd: number;
  /** The offset of the value, which extends to the end of `bytes`; -1 for a tombstone. */
  readonly valueAt: number;
}

type StateMetadata = Omit<StateFields, 'value' | 'window'>;

const CONTENT_LOST_MESSAGE = 'the content of a damaged record was read';

export class State implements StateFields {
  readonly version: Version;
  readonly encoding: ValueEncoding;
  readonly expiresAt: Micros;
  readonly owner: ProcessId | null;
  readonly blind: boolean;
  readonly lww: boolean;
  readonly windowFloor: Micros;
  readonly retained: RetainedOutcomes | null;
  readonly intent: Intent | null;
  /** A damaged state throws when its value or window is read, so that it can never pass for an empty one. */
  readonly isDamaged: boolean;
  // Once the state is encoded, `#value` and `#window` are cleared and their getters return views into the encoded
  // bytes.
  #value: Uint8Array | null = null;
  #window: OpWindow | null = null;
  #packed: Uint8Array | null = null;
  #windowAt = 0;
  #windowEnd = 0;
  #valueAt = -1;

  constructor(fields: StateFields);
  constructor(head: StateMetadata, packed: PackedState);
  constructor(fields: StateMetadata & Partial<StateFields>, packed?: PackedState) {
    this.version = fields.version;
    this.encoding = fields.encoding;
    this.expiresAt = fields.expiresAt;
    this.owner = fields.owner;
    this.blind = fields.blind;
    this.lww = fields.lww;
    this.windowFloor = fields.windowFloor;
    this.retained = fields.retained ?? null;
    this.intent = fields.intent ?? null;
    this.isDamaged = fields.isDamaged === true;
    if (packed !== undefined) this.keepPacked(packed);
    else {
      this.#value = fields.value!;
      this.#window = fields.window!;
    }
  }

  get value(): Uint8Array | null {
    if (this.isDamaged) throw new Error(CONTENT_LOST_MESSAGE);
    if (this.#value === null && this.#valueAt >= 0) this.#value = this.#packed!.subarray(this.#valueAt);
    return this.#value;
  }

  get window(): OpWindow {
    if (this.isDamaged) throw new Error(CONTENT_LOST_MESSAGE);
    return this.#window ?? new OpWindow(this.#packed!.subarray(this.#windowAt, this.#windowEnd));
  }

  get hasValue(): boolean {
    return this.#packed === null ? this.#value !== null : this.#valueAt >= 0;
  }

  /** The value's length in bytes; 0 for a tombstone. */
  get valueLength(): number {
    if (this.#packed === null) return this.#value?.length ?? 0;
    return this.#valueAt < 0 ? 0 : this.#packed.length - this.#valueAt;
  }

  /** The combined size of the value, any pending value, the window and the retained outcomes, in bytes. */
  get size(): number {
    const pending = this.intent === null ? 0 : pendingBytes(this.intent);
    const retained = this.retained === null ? 0 : this.retained.bytes.length;
    return pending + retained + this.valueLength + (this.#window?.bytes.length ?? this.#windowEnd - this.#windowAt);
  }

  /** The cached encoding, so that a state is encoded only once for both storage and the network. */
  get packed(): Uint8Array | null {
    return this.#packed;
  }

  /**
   * Stores the state's encoded bytes. The `value` and `window` getters then read from them, which avoids a second copy.
   */
  keepPacked({ bytes, windowAt, windowEnd, valueAt }: PackedState): void {
    this.#packed = bytes;
    this.#windowAt = windowAt;
    this.#windowEnd = windowEnd;
    this.#valueAt = valueAt;
    this.#value = null;
    this.#window = null;
  }

  /** Returns a copy with the given fields replaced. */
  with(changes: Partial<StateFields>): State {
    const { version, value, encoding, expiresAt, owner, blind, lww, window, windowFloor, intent } = this;
    return new State({
      version,
      value,
      encoding,
      expiresAt,
      owner,
      blind,
      lww,
      window,
      windowFloor,
      retained: this.retained,
      intent,
      ...changes,
    });
  }

  /** Returns the state of a key with no record. Operations up to `floor` may have been garbage collected. */
  static absent(floor: Micros): State {
    return new State({
      version: NO_VERSION,
      value: null,
      encoding: 'bytes',
      expiresAt: 0,
      owner: null,
      blind: false,
      lww: false,
      window: OpWindow.EMPTY,
      windowFloor: floor,
    });
  }

  /** An upper bound on the time of every operation applied to this state, including evicted ones. */
  get opTimeMax(): Micros {
    return this.isDamaged ? this.windowFloor : Math.max(this.windowFloor, this.window.latest);
  }

  /** Whether a transaction may have committed a write that this state does not show yet. */
  get hasPendingWrite(): boolean {
    return this.intent !== null && this.intent.write !== null;
  }

  /** When the sweeper must recover the intent or expire the value; 0 for never. Stores index this time. */
  get sweepAt(): Micros {
    return this.intent === null ? this.expiresAt : this.intent.recoverAt;
  }

  isExpired(now: Micros): boolean {
    return this.hasValue && this.expiresAt > 0 && this.expiresAt <= now;
  }
}

/** Deep equality, used to check that one ballot never carries two states (rule 5). */
export function sameState(a: State, b: State): boolean {
  return (
    a === b ||
    (sameVersion(a.version, b.version) &&
      a.expiresAt === b.expiresAt &&
      a.encoding === b.encoding &&
      a.blind === b.blind &&
      a.lww === b.lww &&
      a.windowFloor === b.windowFloor &&
      sameOwner(a.owner, b.owner) &&
      sameIntent(a.intent, b.intent) &&
      retainedOutcomesAgree(a.retained, b.retained) &&
      sameBytes(a.value, b.value) &&
      sameBytes(a.window.bytes, b.window.bytes))
  );
}

function retainedOutcomesAgree(a: RetainedOutcomes | null, b: RetainedOutcomes | null): boolean {
  return a === null || b === null || (a.floor === b.floor && sameBytes(a.bytes, b.bytes));
}

/** Returns a record or message whose state has no retained outcomes (rule 20i). */
export function withoutRetained<T extends { readonly state?: State | null }>(holder: T): T {
  return holder.state?.retained == null ? holder : { ...holder, state: holder.state.with({ retained: null }) };
}

function sameOwner(a: ProcessId | null, b: ProcessId | null): boolean {
  return a?.node === b?.node && a?.incarnation === b?.incarnation;
}

export function sameBytes(a: Uint8Array | null, b: Uint8Array | null): boolean {
  if (a === b) return true;
  if (a === null || b === null || a.length !== b.length) return false;
  for (let i = 0; i < a.length; i += 1) if (a[i] !== b[i]) return false;
  return true;
}
