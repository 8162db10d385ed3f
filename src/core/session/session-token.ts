/**
 * The session token format: the last seen state of each key. Keys are stored as hashes, so a token neither contains
 * them nor grows with their length. Sizes in bytes:
 *
 *   token: format version 1 | process count 2 | processes | key count 4 | keys | MAC 16
 *   process: name length 1 | name, UTF-8 | incarnation 8
 *   key: hash 8 | time 8 | process index 2 | sub 4 | flags 1 | version 22, if flagged
 */
import { isWellFormedBallot, type Ballot, type ProcessId } from '../register/ballot.js';
import type { SeenState } from './seen-state.js';
import { hashText } from '../util/hash.js';
import { NO_VERSION, sameVersion, versionOf, type Version } from '../register/version.js';

export const SESSION_TOKEN_VERSION = 1;

/** The state of a key as a session last saw it. */
export interface SeenKeyState extends SeenState {
  /** True if the key had no value. */
  readonly absent: boolean;
}

/** A 53-bit hash of a key. At worst, a collision causes a needless wait. */
export type KeyHash = number;

const ABSENT = 1;
const HAS_NO_VERSION = 2;
const EXPLICIT_VERSION = 4;
const KNOWN_FLAGS = ABSENT | HAS_NO_VERSION | EXPLICIT_VERSION;
const VERSION_BYTES = 22;
const KEY_ENTRY_BYTES = 23;
const SECOND_SEED = 0x5e55;

export function hashOfKey(key: string): KeyHash {
  return hashText(key) * 2 ** 21 + (hashText(key, SECOND_SEED) >>> 11);
}

/** Encodes a session token without its MAC. */
export function encodeSeenStates(seenStates: ReadonlyMap<KeyHash, SeenKeyState>): Uint8Array {
  const processes = [...new Map(seenStates.values().map(({ accepted }) => [processName(accepted), accepted])).values()];
  const indexes = new Map(processes.map((process, index) => [processName(process), index]));
  const names = processes.map(({ node }) => new TextEncoder().encode(node));
  const head = names.reduce((bytes, name) => bytes + 1 + name.length + 8, 1 + 2);
  const apart = [...seenStates.values()].filter((seenState) => (flagsOf(seenState) & EXPLICIT_VERSION) !== 0).length;
  const bytes = new Uint8Array(head + 4 + seenStates.size * KEY_ENTRY_BYTES + apart * VERSION_BYTES);
  const out = new BinaryCursor(bytes);
  out.uint8(SESSION_TOKEN_VERSION);
  out.uint16(processes.length);
  for (const [index, { incarnation }] of processes.entries()) {
    out.uint8(names[index]!.length);
    out.bytes(names[index]!);
    out.incarnation(incarnation);
  }
  out.uint32(seenStates.size);
  for (const [hash, seenState] of seenStates)
    writeSeenState(out, hash, seenState, indexes.get(processName(seenState.accepted))!);
  return bytes;
}

/** Decodes a token whose MAC has been verified. Returns undefined if it is malformed. */
export function decodeSeenStates(encoded: Uint8Array): Map<KeyHash, SeenKeyState> | undefined {
  try {
    const from = new BinaryCursor(encoded);
    from.takeUint8();
    const processes: ProcessId[] = [];
    for (let left = from.takeUint16(); left > 0; left -= 1) {
      const node = new TextDecoder('utf-8', { fatal: true }).decode(from.take(from.takeUint8()));
      processes.push({ node, incarnation: from.takeIncarnation() });
    }
    const seenStates = new Map<KeyHash, SeenKeyState>();
    for (let left = from.takeUint32(); left > 0; left -= 1) {
      const [hash, seenState] = readSeenState(from, processes);
      // A node closes the connection if a frame has a malformed ballot or version.
      const { accepted, version } = seenState;
      if (!isWellFormedBallot(accepted) || !Number.isSafeInteger(version.time) || version.time < 0) return undefined;
      seenStates.set(hash, seenState);
    }
    return from.isAtEnd ? seenStates : undefined;
  } catch {
    return undefined;
  }
}

function processName({ node, incarnation }: ProcessId): string {
  return incarnation + node;
}

function flagsOf({ accepted, version, absent }: SeenKeyState): number {
  const flags = absent ? ABSENT : 0;
  if (sameVersion(version, NO_VERSION)) return flags | HAS_NO_VERSION;
  return sameVersion(version, versionOf(accepted, 0)) ? flags : flags | EXPLICIT_VERSION;
}

function writeSeenState(out: BinaryCursor, hash: KeyHash, seenState: SeenKeyState, process: number): void {
  const { accepted, version } = seenState;
  out.float64(hash);
  out.float64(accepted.time);
  out.uint16(process);
  out.uint32(accepted.sub);
  const flags = flagsOf(seenState);
  out.uint8(flags);
  if ((flags & EXPLICIT_VERSION) === 0) return;
  out.float64(version.time);
  out.incarnation(version.incarnation);
  out.uint32(version.sub);
  out.uint16(version.index);
}

function readSeenState(from: BinaryCursor, processes: readonly ProcessId[]): [KeyHash, SeenKeyState] {
  const hash = from.takeFloat64();
  const time = from.takeFloat64();
  const { node, incarnation } = processes[from.takeUint16()] ?? { node: '', incarnation: '' };
  const accepted = { time, node, incarnation, sub: from.takeUint32() };
  const flags = from.takeUint8();
  if ((flags & ~KNOWN_FLAGS) !== 0) throw new RangeError('the session token has unknown flags');
  return [hash, { accepted, version: readVersion(from, flags, accepted), absent: (flags & ABSENT) !== 0 }];
}

function readVersion(from: BinaryCursor, flags: number, accepted: Ballot): Version {
  if ((flags & HAS_NO_VERSION) !== 0) return NO_VERSION;
  if ((flags & EXPLICIT_VERSION) === 0) return versionOf(accepted, 0);
  const time = from.takeFloat64();
  return { time, incarnation: from.takeIncarnation(), sub: from.takeUint32(), index: from.takeUint16() };
}

/** A sequential binary reader and writer. Reading past the end throws a RangeError. */
class BinaryCursor {
  readonly #bytes: Uint8Array;
  readonly #view: DataView;
  #offset = 0;

  constructor(bytes: Uint8Array) {
    this.#bytes = bytes;
    this.#view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  }

  get isAtEnd(): boolean {
    return this.#offset === this.#bytes.length;
  }

  uint8(value: number): void {
    this.#view.setUint8(this.#advance(1), value);
  }

  uint16(value: number): void {
    this.#view.setUint16(this.#advance(2), value);
  }

  uint32(value: number): void {
    this.#view.setUint32(this.#advance(4), value);
  }

  float64(value: number): void {
    this.#view.setFloat64(this.#advance(8), value);
  }

  bytes(value: Uint8Array): void {
    this.#bytes.set(value, this.#advance(value.length));
  }

  incarnation(text: string): void {
    this.uint32(parseInt(text.slice(0, 8), 16));
    this.uint32(parseInt(text.slice(8), 16));
  }

  take(length: number): Uint8Array {
    const at = this.#advance(length);
    if (this.#offset > this.#bytes.length) throw new RangeError('the session token is truncated');
    return this.#bytes.subarray(at, this.#offset);
  }

  takeUint8(): number {
    return this.#view.getUint8(this.#advance(1));
  }

  takeUint16(): number {
    return this.#view.getUint16(this.#advance(2));
  }

  takeUint32(): number {
    return this.#view.getUint32(this.#advance(4));
  }

  takeFloat64(): number {
    return this.#view.getFloat64(this.#advance(8));
  }

  takeIncarnation(): string {
    const hex = (word: number): string => word.toString(16).padStart(8, '0');
    return hex(this.takeUint32()) + hex(this.takeUint32());
  }

  #advance(bytes: number): number {
    const at = this.#offset;
    this.#offset += bytes;
    return at;
  }
}
