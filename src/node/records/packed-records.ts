/**
 * Stores small records as bytes in a ring buffer, so that they add no garbage collection work. An update is written in
 * place if it fits. When the buffer is full, the oldest entries are evicted.
 *
 * Entry layout, with sizes in bytes:
 *
 *   commit (8) | size in lines (4) | key hash (4) | key length (4) | record length (4) | key (UTF-16) | record
 */
import { hashText } from '../../core/hash.js';
import type { Ballot } from '../../core/register/ballot.js';
import type { ReplicaRecord } from '../../core/register/register.js';
import type { RecordReadMode, RecordCodec } from '../../ports/codecs.js';
import { OffsetIndex } from './offset-index.js';

const SIZE = 2;
const HASH = 3;
const KEY_LENGTH = 4;
/** A record length of 0 marks a free entry (a hole). */
const RECORD_LENGTH = 5;
const HEAD_WORDS = 6;

/** Entries are padded to 64-byte CPU cache lines, which also lets most records grow. Offsets are counted in lines. */
const LINE_WORDS = 16;
const LINE_BYTES = LINE_WORDS * 4;
/** The ring buffer is allocated lazily, in blocks of this many 64-byte lines. */
const BLOCK_LINES = 2 ** 14;
const RING_LINES_MAX = 2 ** 29;
/**
 * Maximum number of freed entries (holes) of each size that are tracked for reuse. Others are reclaimed when the ring
 * buffer wraps around.
 */
const HOLES_MAX = 16_384;

/** Four typed views of the same buffer. */
interface Block {
  readonly numbers: Float64Array;
  readonly words: Int32Array;
  readonly units: Uint16Array;
  readonly bytes: Uint8Array;
}

export class PackedRecords {
  readonly #blocks: Block[] = [];
  readonly #blockLines: number;
  readonly #ringLines: number;
  readonly #index = new OffsetIndex((place, key) => this.#isAt(place, key));
  /**
   * Ring buffer positions, in 64-byte lines: `#head` is where the next entry goes and `#tail` is the oldest entry. Both
   * only grow, and are taken modulo the buffer size.
   */
  #head = 0;
  #tail = 0;
  /**
   * Positions of freed entries, grouped by entry size. Positions only grow, so one below `#tail` has already been
   * reclaimed and must not be reused.
   */
  readonly #holes: number[][] = [];
  /** Caches the last lookup, because a write usually follows a read of the same key. */
  #lastKey: string | undefined;
  #lastHash = 0;
  #lastOffset = -1;

  /**
   * @param seed - Hash seed, which stops clients from choosing colliding keys.
   * @param leaves - Called just before an entry is evicted, while it is still readable.
   */
  constructor(
    bytesMax: number,
    private readonly codec: RecordCodec,
    private readonly seed: number,
    private readonly leaves: (place: number) => void,
  ) {
    const lines = Math.min(Math.floor(bytesMax / LINE_BYTES), RING_LINES_MAX);
    this.#blockLines = Math.min(BLOCK_LINES, lines);
    this.#ringLines = lines < BLOCK_LINES ? lines : lines - (lines % BLOCK_LINES);
  }

  get bytes(): number {
    return this.#blocks.length * this.#blockLines * LINE_BYTES + this.#index.bytes;
  }

  /** Returns the offset of the key's entry, valid until the next change, or -1 if the key is absent. */
  offsetOf(key: string): number {
    if (key === this.#lastKey) return this.#lastOffset;
    this.#lastKey = key;
    this.#lastHash = hashText(key, this.seed) | 0;
    return (this.#lastOffset = this.#index.find(key, this.#lastHash));
  }

  keyAt(place: number): string {
    const from = (wordAt(place) + HEAD_WORDS) * 2;
    const units = this.#blockOf(place).units.subarray(from, from + this.#word(place, KEY_LENGTH));
    return Reflect.apply(String.fromCharCode, undefined, units) as string;
  }

  recordAt(place: number, reading: RecordReadMode): ReplicaRecord {
    const { words, bytes } = this.#blockOf(place);
    const at = wordAt(place);
    const from = recordStart(at, words[at + KEY_LENGTH]!);
    return this.codec.read(bytes, from, from + words[at + RECORD_LENGTH]!, reading);
  }

  acceptedAt(place: number): Ballot {
    return this.codec.readAccepted(
      this.#blockOf(place).bytes,
      recordStart(wordAt(place), this.#word(place, KEY_LENGTH)),
    );
  }

  commitAt(place: number): number {
    return this.#blockOf(place).numbers[wordAt(place) / 2]!;
  }

  /** Inserts or replaces a record. Returns false, and leaves the key absent, if the record cannot be stored. */
  put(key: string, record: ReplicaRecord, commit: number): boolean {
    const length = this.codec.sizeOf(record);
    const lines = Math.ceil((recordStart(0, key.length) + length) / LINE_BYTES);
    let place = this.offsetOf(key);
    if (place < 0 || this.#word(place, SIZE) < lines) {
      if (place >= 0) this.#vacate(place);
      place = this.#lastOffset = this.#add(key, this.#lastHash, lines);
      if (place < 0) return false;
    }
    const { numbers, words, bytes } = this.#blockOf(place);
    const at = wordAt(place);
    numbers[at / 2] = commit;
    words[at + RECORD_LENGTH] = length;
    this.codec.write(record, bytes, recordStart(at, key.length));
    return true;
  }

  delete(key: string): void {
    const place = this.offsetOf(key);
    if (place >= 0) this.#vacate(place);
    this.#lastOffset = -1;
  }

  /** Yields all keys. The buffer must not be modified during the iteration. */
  *keys(): Generator<string> {
    for (let line = this.#tail; line < this.#head; line += this.#word(line % this.#ringLines, SIZE)) {
      const place = line % this.#ringLines;
      if (this.#word(place, RECORD_LENGTH) > 0) yield this.keyAt(place);
    }
  }

  #blockOf(place: number): Block {
    return this.#blocks[Math.floor(place / BLOCK_LINES)]!;
  }

  #word(place: number, field: number): number {
    return this.#blockOf(place).words[wordAt(place) + field]!;
  }

  #isAt(place: number, key: string): boolean {
    const { words, units } = this.#blockOf(place);
    const at = wordAt(place);
    if (words[at + KEY_LENGTH] !== key.length) return false;
    const from = (at + HEAD_WORDS) * 2;
    for (let i = 0; i < key.length; i += 1) if (units[from + i] !== key.charCodeAt(i)) return false;
    return true;
  }

  /** Allocates an entry for the key. Returns its offset, or -1 on failure. */
  #add(key: string, hash: number, lines: number): number {
    const place = this.#hole(lines) ?? this.#atHead(lines);
    if (place < 0 || !this.#index.add(hash, place)) return -1;
    const { words, units } = this.#blockOf(place);
    const at = wordAt(place);
    words[at + HASH] = hash;
    words[at + KEY_LENGTH] = key.length;
    for (let i = 0; i < key.length; i += 1) units[(at + HEAD_WORDS) * 2 + i] = key.charCodeAt(i);
    return place;
  }

  #vacate(place: number): void {
    this.#index.remove(this.#word(place, HASH), place);
    this.#blockOf(place).words[wordAt(place) + RECORD_LENGTH] = 0;
    const holes = (this.#holes[this.#word(place, SIZE)] ??= []);
    const afterTail = (place - (this.#tail % this.#ringLines) + this.#ringLines) % this.#ringLines;
    if (holes.length < HOLES_MAX) holes.push(this.#tail + afterTail);
  }

  #hole(lines: number): number | undefined {
    const holes = this.#holes[lines] ?? [];
    for (let line = holes.pop(); line !== undefined; line = holes.pop())
      if (line >= this.#tail) return line % this.#ringLines;
    return undefined;
  }

  /**
   * Allocates `lines` 64-byte lines at the head of the ring buffer. If they do not fit in the current block, skips to
   * the next block.
   */
  #atHead(lines: number): number {
    if (lines > this.#blockLines) return -1;
    const rest = this.#blockLines - (this.#head % this.#blockLines);
    if (rest < lines) this.#atHead(rest);
    while (this.#head + lines - this.#tail > this.#ringLines) this.#dropOldest();
    const place = this.#head % this.#ringLines;
    if (place === this.#blocks.length * this.#blockLines) this.#blocks.push(blockOf(this.#blockLines));
    const { words } = this.#blockOf(place);
    words[wordAt(place) + SIZE] = lines;
    words[wordAt(place) + RECORD_LENGTH] = 0;
    this.#head += lines;
    return place;
  }

  #dropOldest(): void {
    const place = this.#tail % this.#ringLines;
    if (this.#word(place, RECORD_LENGTH) > 0) {
      this.leaves(place);
      this.#index.remove(this.#word(place, HASH), place);
    }
    this.#tail += this.#word(place, SIZE);
  }
}

function blockOf(lines: number): Block {
  const buffer = new ArrayBuffer(lines * LINE_BYTES);
  return {
    numbers: new Float64Array(buffer),
    words: new Int32Array(buffer),
    units: new Uint16Array(buffer),
    bytes: new Uint8Array(buffer),
  };
}

/** Returns the index of an entry's first word within its block. */
function wordAt(place: number): number {
  return (place & (BLOCK_LINES - 1)) * LINE_WORDS;
}

/** Returns the byte offset of the record in the entry that starts at word `at`. */
function recordStart(at: number, keyLength: number): number {
  return (at + HEAD_WORDS) * 4 + keyLength * 2;
}
