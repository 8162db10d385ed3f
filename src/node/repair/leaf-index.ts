/**
 * Which keys a leaf of the Merkle trees has: beside the records the store lists each key by its place, so that they are
 * found without a scan. That list is one for all trees, and a comparison goes through it once for each of them and each
 * peer. So what was read of it is kept for a while.
 */
import { keyOfPlaceName, leafPrefix, placeName } from '../../core/repair/merkle-tree.js';
import type { Timer } from '../../ports/clock.js';
import type { Store } from '../../ports/store.js';
import type { Tools } from '../requests/tools.js';
import { fewAtOnce } from './few-at-once.js';

export interface LeafIndexParts {
  readonly tools: Pick<Tools, 'clock'> & { readonly replica: Pick<Tools['replica'], 'note' | 'whenWritten'> };
  readonly store: Pick<Store, 'notes'>;
  /** The store cannot be read: without its trees this node could neither learn nor repair. */
  readonly onFatal: (error: Error) => void;
}

/** Neighbouring leaves that are read together: 256 of them. */
interface Row {
  readonly names: Set<string>;
  bytes: number;
  /** Who waits for the store to list it; undefined: it has. */
  waiting: (() => void)[] | undefined;
}

const LEAF_DIGITS = leafPrefix(0).length;
const ROW_DIGITS = LEAF_DIGITS - 2;
const ROWS = 16 ** ROW_DIGITS;
/** Leaves or rows that are looked up together: what requests need of the disk waits for no more. */
const READ_AT_ONCE = 16;
const PAGE_KEYS = 10_000;
/** To look a leaf up takes as long as it takes to read so many keys more. */
const KEYS_A_LOOK = 64;
/** Room for some 250,000 short keys; further rows are read each time. */
export const KEPT_BYTES_MAX = 32 * 1024 * 1024;
const KEY_OVERHEAD_BYTES = 100;
/** Longer than the rests of a node that gives way. */
export const KEPT_MS = 20_000;
const NOTHING = new Uint8Array(0);

export class LeafIndex {
  /** Keys with a record here, roughly: it decides between leaves and rows. */
  size = 0;
  readonly #rows = new Map<string, Row>();
  #bytes = 0;
  #forgetting: Timer | undefined;
  #isStopped = false;

  constructor(private readonly parts: LeafIndexParts) {}

  stop(): void {
    this.#isStopped = true;
    this.#forgetting?.cancel();
  }

  /** A key has got a record, or lost it: that is noted in the record's batch. */
  changed(key: string, isThere: boolean): void {
    const name = placeName(key);
    this.size += isThere ? 1 : -1;
    this.parts.tools.replica.note({ space: 'place', name, bytes: isThere ? NOTHING : null });
    const row = this.#rows.get(rowOf(name));
    if (row !== undefined && isThere) this.#enter(row, name);
  }

  /** `found` is told every key of these leaves that has a durable record, and may be told some that have none any more. */
  keysOf(
    leaves: readonly number[],
    found: (keys: readonly string[], next: () => void) => void,
    done: () => void,
  ): void {
    const wanted = new Set(leaves.map(leafPrefix));
    const rows = new Set(Array.from(wanted, rowOf));
    const areMany = wanted.size * KEYS_A_LOOK > (rows.size * this.size) / ROWS;
    const look = (prefix: string, next: () => void): void => {
      const use = (names: Iterable<string>): void =>
        found([...names].filter((name) => wanted.has(name.slice(0, LEAF_DIGITS))).map(keyOfPlaceName), next);
      if (areMany) this.#row(prefix, use);
      else this.#read(prefix, [], use);
    };
    if (areMany) this.#forgetLater();
    fewAtOnce([...(areMany ? rows : wanted)], READ_AT_ONCE, look, done);
  }

  #row(prefix: string, use: (names: Iterable<string>) => void): void {
    const kept = this.#rows.get(prefix);
    if (kept?.waiting !== undefined) return void kept.waiting.push(() => use(kept.names));
    if (kept !== undefined) return use(kept.names);
    const waiting = [() => use(row.names)];
    const row: Row = { names: new Set(), bytes: 0, waiting };
    this.#rows.set(prefix, row);
    // The row hears of keys that come from now on; earlier ones are listed by the store once they are written.
    this.parts.tools.replica.whenWritten(() =>
      this.#read(prefix, [], (names) => {
        for (const name of names) this.#enter(row, name);
        row.waiting = undefined;
        for (const run of waiting) run();
      }),
    );
  }

  #enter(row: Row, name: string): void {
    row.names.add(name);
    if (this.#rows.get(rowOf(name)) !== row) return;
    const bytes = name.length + KEY_OVERHEAD_BYTES;
    row.bytes += bytes;
    this.#bytes += bytes;
    if (this.#bytes <= KEPT_BYTES_MAX) return;
    // This row, not the oldest: comparisons go through all of them in order, and would never find one.
    this.#rows.delete(rowOf(name));
    this.#bytes -= row.bytes;
  }

  #read(prefix: string, before: readonly string[], done: (names: readonly string[]) => void): void {
    this.parts.store.notes('place', prefix, before.at(-1) ?? '', PAGE_KEYS, (error, notes) => {
      if (this.#isStopped) return;
      if (error !== null) return this.parts.onFatal(error);
      const names = [...before, ...notes.map(({ name }) => name)];
      if (notes.length < PAGE_KEYS) done(names);
      else this.#read(prefix, names, done);
    });
  }

  #forgetLater(): void {
    this.#forgetting?.cancel();
    if (this.#isStopped) return;
    this.#forgetting = this.parts.tools.clock.setTimer(KEPT_MS, () => {
      this.#rows.clear();
      this.#bytes = 0;
    });
  }
}

function rowOf(name: string): string {
  return name.slice(0, ROW_DIGITS);
}
