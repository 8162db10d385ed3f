/**
 * Finds and verifies the table blocks that one read of LevelDB uses. A table that has been closed meanwhile is skipped,
 * because it was verified completely.
 */
import { setImmediate as nextIteration } from 'node:timers/promises';
import { BYTE_KEYS, type LevelDatabase } from './level-database.js';
import type { SortedRun } from './level-live-tables.js';
import type { OpenTable, TableLayout } from './level-open-table.js';
import { bloomHash, compareKeys, firstIndexWhere, type Extent } from './level-table-index.js';

/** How long a verification may block the event loop. */
const SYNC_BUDGET_MS = 2;
/** The most that is verified with one read, unless a single block is larger. */
const STEP_BYTES = 120 * 1024;
/** The least size of a full block before compression. */
const BLOCK_BYTES = 4096;
/** Allows for the deleted and overwritten entries that an iterator will pass. */
const SPARE_BLOCKS = 4;

interface PageLimits {
  readonly isReverse: boolean;
  readonly limit: number;
  readonly bytesMax: number;
}

const WHOLE_RANGE: PageLimits = { isReverse: false, limit: Infinity, bytesMax: Infinity };

/** A data block whose Bloom filter matches one of the keys. */
interface MatchingBlock {
  readonly table: OpenTable;
  readonly layout: TableLayout;
  readonly extent: Extent;
  readonly keyIndex: number;
  /** Whether no older block matches that key. */
  readonly isOldest: boolean;
}

export class ReadVerifier {
  #runs: readonly SortedRun[];
  #keys: readonly Buffer[] = [];
  #matches: MatchingBlock[] = [];
  /** The tables whose index has been verified. */
  readonly #layouts = new Map<OpenTable, TableLayout>();
  #yieldAtMs = performance.now() + SYNC_BUDGET_MS;

  constructor(private readonly database: LevelDatabase) {
    this.#runs = database.tables.runs();
  }

  async beforeGets(keys: readonly Buffer[]): Promise<void> {
    this.#keys = keys;
    this.#matches = [];
    for (const [keyIndex, key] of keys.entries()) {
      const compactions = this.database.tables.compactionsVerified(key, key);
      if (compactions !== undefined) await compactions;
      const hash = bloomHash(key);
      for (const run of this.#runs) {
        const table = run[firstTableFrom(run, key)];
        if (table === undefined || compareKeys(key, table.smallest) < 0) continue;
        if (!table.hasLayout) await this.#loadLayout(table);
        if (table.isOpen) this.#addMatches(table, keyIndex, hash);
      }
    }
    for (const { table, extent } of this.#distinctMatches()) {
      const waiting = this.#verifyBlocks(table, [extent]);
      if (waiting !== undefined) await waiting;
    }
  }

  async afterGets(values: readonly (Uint8Array | undefined)[]): Promise<void> {
    const runs = this.database.tables.runs();
    for (const table of this.#layouts.keys()) if (table.isOpen) table.verifiedLayout();
    if (runs !== this.#runs) {
      this.#runs = runs;
      await this.beforeGets(this.#keys);
    } else for (const { table, extent } of this.#distinctMatches()) if (table.isOpen) table.verifyBlocks([extent]);
    // If LevelDB found a value, the oldest filter that matches the key has not hidden it.
    for (const { table, layout, extent, keyIndex, isOldest } of this.#matches)
      if (table.isOpen && !(isOldest && values[keyIndex] !== undefined)) table.verifyFilter(layout, extent.offset);
    this.database.tables.throwIfDamaged();
  }

  /** Verifies the blocks that a page will probably use. */
  beforeRange(from: Buffer, to: Buffer, limits: PageLimits): Promise<void> {
    return this.#verifyRange(from, to, limits, SPARE_BLOCKS);
  }

  /**
   * Verifies the blocks of a forward read from `from` through `to`. The iterator also held the next entry of each run,
   * which a damaged key could have moved into the range.
   */
  async afterRange(from: Buffer, to: Buffer): Promise<void> {
    await this.database.tables.compactionsVerified(from, to);
    await this.#verifyRange(from, to, WHOLE_RANGE, 1);
    this.database.tables.throwIfDamaged();
  }

  #addMatches(table: OpenTable, keyIndex: number, hash: number): void {
    const [key, layout] = [this.#keys[keyIndex]!, this.#layoutOf(table)];
    const first = layout.index.firstBlockFrom(key);
    // The versions of a key can span blocks, with the oldest last.
    for (let block = layout.index.lastBlockThrough(key, first); block >= first; block -= 1) {
      const extent = layout.index.extentOf(block);
      if (layout.filters.mayHold(extent.offset, hash))
        this.#matches.push({ table, layout, extent, keyIndex, isOldest: this.#matches.at(-1)?.keyIndex !== keyIndex });
    }
  }

  /** Neighbouring keys often share a block. */
  #distinctMatches(): MatchingBlock[] {
    return this.#matches.filter(({ table, extent }, at) => {
      const previous = at === 0 ? undefined : this.#matches[at - 1];
      return previous?.table !== table || previous.extent.offset !== extent.offset;
    });
  }

  async #verifyRange(from: Buffer, to: Buffer, limits: PageLimits, spare: number): Promise<void> {
    const { isReverse, bytesMax } = limits;
    for (const run of this.#runs) {
      let entriesLeft = limits.limit;
      // LevelDB also searches the index of a level 0 table that ends before the range.
      const start = Math.min(firstTableFrom(run, isReverse ? to : from), run.length - 1);
      for (let at = start; at >= 0 && at < run.length; at += isReverse ? -1 : 1) {
        const table = run[at]!;
        if (!table.hasLayout) await this.#loadLayout(table);
        if (!table.isOpen) continue;
        const { index, filters } = this.#layoutOf(table);
        const entriesPerBlock = filters.keyCount / index.blockCount;
        const wanted = Math.ceil(Math.max(0, Math.min(entriesLeft / entriesPerBlock, bytesMax / BLOCK_BYTES)));
        const low = index.firstBlockFrom(from);
        const high = index.lastBlockThrough(to, low);
        const first = isReverse ? Math.max(low, high - wanted) - spare : low;
        const last = (isReverse ? high : Math.min(high, low + wanted)) + spare;
        for (const blocks of index.extentsInSteps(first, last, STEP_BYTES)) await this.#verifyBlocks(table, blocks);
        const isBeyond = isReverse ? compareKeys(table.largest, from) < 0 : compareKeys(to, table.smallest) < 0;
        if (isBeyond || wanted === 0 || (isReverse ? first >= 0 : last < index.blockCount)) break;
        entriesLeft -= (high - low + 1) * entriesPerBlock;
      }
    }
  }

  /** Returns a promise if the blocks are read in the thread pool, or if the event loop needs a turn. */
  #verifyBlocks(table: OpenTable, blocks: readonly Extent[]): Promise<void> | undefined {
    const { slowReads } = this.database.tables;
    if (!table.isOpen) return undefined;
    if (slowReads.prefersPool()) return table.verifyBlocksInPool(blocks);
    const startedMs = performance.now();
    const { length } = table.verifyBlocks(blocks);
    const endedMs = performance.now();
    slowReads.record(endedMs - startedMs, length);
    return endedMs > this.#yieldAtMs ? this.#yield() : undefined;
  }

  #layoutOf(table: OpenTable): TableLayout {
    let layout = this.#layouts.get(table);
    if (layout === undefined) this.#layouts.set(table, (layout = table.verifiedLayout()));
    return layout;
  }

  /** Asking for the position of its last key makes LevelDB open a table, unless that is also its first key. */
  async #loadLayout(table: OpenTable): Promise<void> {
    const key = table.largest;
    if (!table.isOpen || table.smallest.equals(key)) return;
    await table.keepLayout(() => {
      // LevelDB searches the index of every table that spans the key.
      for (const other of this.#runs.map((run) => run[firstTableFrom(run, key)]))
        if (other?.isOpen) other.verifyIndex();
      return this.database.approximateSize(key, key, BYTE_KEYS);
    });
  }

  async #yield(): Promise<void> {
    await nextIteration();
    this.#yieldAtMs = performance.now() + SYNC_BUDGET_MS;
  }
}

/** Returns the position of the first table that has `key` or a later key. */
function firstTableFrom(run: SortedRun, key: Buffer): number {
  return firstIndexWhere(run.length, (at) => compareKeys(key, run[at]!.largest) <= 0);
}
