/**
 * Stores small records as bytes in a ring buffer, so that they add no garbage collection work. An update is written in
 * place if it fits. When the buffer is full, the oldest entries are evicted.
 *
 * Entry layout, with sizes in bytes:
 *
 *   commit (8) | size in lines (4) | key hash (4) | key length (4) | record length (4) | key (UTF-16) | record
 */
import { hashText } from '../../core/util/hash.js';
import type { Ballot } from '../../core/register/ballot.js';
import type { ReplicaRecord } from '../../core/register/register.js';
import type { RecordReadMode, RecordCodec } from '../../ports/codecs.js';
import { OffsetIndex } from './offset-index.js';

const ENTRY_SIZE_FIELD = 2;
const KEY_HASH_FIELD = 3;
const KEY_LENGTH_FIELD = 4;
/** A record length of 0 marks a free entry (a hole). */
const RECORD_LENGTH_FIELD = 5;
const HEADER_WORDS = 6;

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
  readonly #index = new OffsetIndex((offset, key) => this.#hasKeyAt(offset, key));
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
    private readonly leaves: (offset: number) => void,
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

  keyAt(offset: number): string {
    const from = (wordAt(offset) + HEADER_WORDS) * 2;
    const units = this.#blockOf(offset).units.subarray(from, from + this.#readHeaderField(offset, KEY_LENGTH_FIELD));
    return Reflect.apply(String.fromCharCode, undefined, units) as string;
  }

  recordAt(offset: number, reading: RecordReadMode): ReplicaRecord {
    const { words, bytes } = this.#blockOf(offset);
    const at = wordAt(offset);
    const from = recordStart(at, words[at + KEY_LENGTH_FIELD]!);
    return this.codec.read(bytes, from, from + words[at + RECORD_LENGTH_FIELD]!, reading);
  }

  acceptedAt(offset: number): Ballot {
    return this.codec.readAccepted(
      this.#blockOf(offset).bytes,
      recordStart(wordAt(offset), this.#readHeaderField(offset, KEY_LENGTH_FIELD)),
    );
  }

  commitAt(offset: number): number {
    return this.#blockOf(offset).numbers[wordAt(offset) / 2]!;
  }

  /** Inserts or replaces a record. Returns false, and leaves the key absent, if the record cannot be stored. */
  put(key: string, record: ReplicaRecord, commit: number): boolean {
    const length = this.codec.sizeOf(record);
    const lines = Math.ceil((recordStart(0, key.length) + length) / LINE_BYTES);
    let offset = this.offsetOf(key);
    if (offset < 0 || this.#readHeaderField(offset, ENTRY_SIZE_FIELD) < lines) {
      if (offset >= 0) this.#freeEntry(offset);
      offset = this.#lastOffset = this.#add(key, this.#lastHash, lines);
      if (offset < 0) return false;
    }
    const { numbers, words, bytes } = this.#blockOf(offset);
    const at = wordAt(offset);
    numbers[at / 2] = commit;
    words[at + RECORD_LENGTH_FIELD] = length;
    this.codec.write(record, bytes, recordStart(at, key.length));
    return true;
  }

  delete(key: string): void {
    const offset = this.offsetOf(key);
    if (offset >= 0) this.#freeEntry(offset);
    this.#lastOffset = -1;
  }

  /** Yields all keys. The buffer must not be modified during the iteration. */
  *keys(): Generator<string> {
    for (
      let line = this.#tail;
      line < this.#head;
      line += this.#readHeaderField(line % this.#ringLines, ENTRY_SIZE_FIELD)
    ) {
      const offset = line % this.#ringLines;
      if (this.#readHeaderField(offset, RECORD_LENGTH_FIELD) > 0) yield this.keyAt(offset);
    }
  }

  #blockOf(offset: number): Block {
    return this.#blocks[Math.floor(offset / BLOCK_LINES)]!;
  }

  #readHeaderField(offset: number, field: number): number {
    return this.#blockOf(offset).words[wordAt(offset) + field]!;
  }

  #hasKeyAt(offset: number, key: string): boolean {
    const { words, units } = this.#blockOf(offset);
    const at = wordAt(offset);
    if (words[at + KEY_LENGTH_FIELD] !== key.length) return false;
    const from = (at + HEADER_WORDS) * 2;
    for (let i = 0; i < key.length; i += 1) if (units[from + i] !== key.charCodeAt(i)) return false;
    return true;
  }

  /** Allocates an entry for the key. Returns its offset, or -1 on failure. */
  #add(key: string, hash: number, lines: number): number {
    const offset = this.#takeFreeEntry(lines) ?? this.#allocateAtHead(lines);
    if (offset < 0 || !this.#index.add(hash, offset)) return -1;
    const { words, units } = this.#blockOf(offset);
    const at = wordAt(offset);
    words[at + KEY_HASH_FIELD] = hash;
    words[at + KEY_LENGTH_FIELD] = key.length;
    for (let i = 0; i < key.length; i += 1) units[(at + HEADER_WORDS) * 2 + i] = key.charCodeAt(i);
    return offset;
  }

  #freeEntry(offset: number): void {
    this.#index.remove(this.#readHeaderField(offset, KEY_HASH_FIELD), offset);
    this.#blockOf(offset).words[wordAt(offset) + RECORD_LENGTH_FIELD] = 0;
    const holes = (this.#holes[this.#readHeaderField(offset, ENTRY_SIZE_FIELD)] ??= []);
    const afterTail = (offset - (this.#tail % this.#ringLines) + this.#ringLines) % this.#ringLines;
    if (holes.length < HOLES_MAX) holes.push(this.#tail + afterTail);
  }

  #takeFreeEntry(lines: number): number | undefined {
    const holes = this.#holes[lines] ?? [];
    for (let line = holes.pop(); line !== undefined; line = holes.pop())
      if (line >= this.#tail) return line % this.#ringLines;
    return undefined;
  }

  /**
   * Allocates `lines` 64-byte lines at the head of the ring buffer. If they do not fit in the current block, skips to
   * the next block.
   */
  #allocateAtHead(lines: number): number {
    if (lines > this.#blockLines) return -1;
    const rest = this.#blockLines - (this.#head % this.#blockLines);
    if (rest < lines) this.#allocateAtHead(rest);
    while (this.#head + lines - this.#tail > this.#ringLines) this.#dropOldest();
    const offset = this.#head % this.#ringLines;
    if (offset === this.#blocks.length * this.#blockLines) this.#blocks.push(allocateBlock(this.#blockLines));
    const { words } = this.#blockOf(offset);
    words[wordAt(offset) + ENTRY_SIZE_FIELD] = lines;
    words[wordAt(offset) + RECORD_LENGTH_FIELD] = 0;
    this.#head += lines;
    return offset;
  }

  #dropOldest(): void {
    const offset = this.#tail % this.#ringLines;
    if (this.#readHeaderField(offset, RECORD_LENGTH_FIELD) > 0) {
      this.leaves(offset);
      this.#index.remove(this.#readHeaderField(offset, KEY_HASH_FIELD), offset);
    }
    this.#tail += this.#readHeaderField(offset, ENTRY_SIZE_FIELD);
  }
}

function allocateBlock(lines: number): Block {
  const buffer = new ArrayBuffer(lines * LINE_BYTES);
  return {
    numbers: new Float64Array(buffer),
    words: new Int32Array(buffer),
    units: new Uint16Array(buffer),
    bytes: new Uint8Array(buffer),
  };
}

/** Returns the index of an entry's first word within its block. */
function wordAt(offset: number): number {
  return (offset & (BLOCK_LINES - 1)) * LINE_WORDS;
}

/** Returns the byte offset of the record in the entry that starts at word `at`. */
function recordStart(at: number, keyLength: number): number {
  return (at + HEADER_WORDS) * 4 + keyLength * 2;
}
