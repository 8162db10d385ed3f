/**
 * Tracks the tables of an open LevelDB database, and verifies each table that a compaction has replaced. A compaction
 * checks no checksums, and would copy a damaged block into a table with valid ones. Its output is therefore not trusted
 * until its inputs have been verified. A descriptor keeps an input readable after LevelDB deletes it, and a hard link
 * lets the next start verify it if this process ends first.
 */
import { isDiskError, isUnreadable, withRereads } from './disk-errors.js';
import { ManifestFollower, type ManifestEdit } from './level-manifest.js';
import { OpenTable } from './level-open-table.js';
import { compareKeys } from './level-table-index.js';
import { linkTable, removeEmptyUndo, unlinkTable } from './level-table-links.js';
import { SlowReads } from './slow-reads.js';
import { damagedStore, isStoreDamage, type DamagedStore } from './store-failures.js';

/** A table that LevelDB writes and replaces between two looks at the manifest is not verified. */
const POLL_MS = 100;
const LEVELS = 7;

/** Tables whose key ranges do not overlap, in key order. */
export type SortedRun = readonly OpenTable[];

interface UnverifiedCompaction {
  readonly inputs: readonly OpenTable[];
  /** The lowest and highest key of its inputs and outputs. */
  readonly from: Buffer;
  readonly to: Buffer;
}

export class LiveTables {
  readonly slowReads = new SlowReads();
  readonly #tables = new Map<number, OpenTable>();
  /** Oldest first. */
  readonly #unverified: UnverifiedCompaction[] = [];
  #manifest: ManifestFollower | undefined;
  /** Undefined from a change of the tables until all of them are open. */
  #runs: readonly SortedRun[] | undefined;
  #verifying: Promise<void> | undefined;
  #releasing: Promise<unknown> = Promise.resolve();
  #timer: NodeJS.Timeout | undefined;
  #keepsLinks = false;
  #damage: DamagedStore | undefined;

  constructor(private readonly folder: string) {}

  /** Call once LevelDB has opened the database, because it then starts a new manifest. */
  start(): void {
    this.#manifest = new ManifestFollower(this.folder);
    this.#refresh();
    this.#timer = setInterval(() => this.#poll(), POLL_MS).unref();
  }

  /** Call once the store's folder may be changed. */
  keepLinks(): void {
    this.#keepsLinks = true;
    for (const { number } of this.#tables.values()) linkTable(this.folder, number);
  }

  /**
   * Returns the tables that a read which has just ended can have used, oldest run first. LevelDB writes a change to the
   * manifest before it applies it, so the read used only these, or inputs that {@link compactionsVerified} covers.
   */
  runs(): readonly SortedRun[] {
    this.throwIfDamaged();
    return this.#refresh();
  }

  /** Returns a promise if an unverified compaction has touched a key from `from` through `to`. */
  compactionsVerified(from: Buffer, to: Buffer): Promise<void> | undefined {
    const isAffected = this.#unverified.some((one) => compareKeys(from, one.to) <= 0 && compareKeys(to, one.from) >= 0);
    return isAffected ? this.#verifyCompactions() : undefined;
  }

  /** Damage is permanent, because LevelDB may have cached or copied the damaged block. */
  throwIfDamaged(): void {
    if (this.#damage !== undefined) throw this.#damage;
  }

  /** Records `error` if it reports corruption. Returns the store's damage, if it has any. */
  damageAfter(error: unknown): DamagedStore | undefined {
    if (isStoreDamage(error)) this.#damage ??= damagedStore(this.folder, error);
    return this.#damage;
  }

  /** Call after LevelDB has closed. The links remain unless every compaction has been verified. */
  async close(): Promise<void> {
    clearInterval(this.#timer);
    if (this.#manifest === undefined) return;
    const isCurrent = this.#poll();
    await this.#verifyCompactions().catch(() => undefined);
    await this.#releasing;
    this.#keepsLinks &&= isCurrent && this.#damage === undefined && this.#unverified.length === 0;
    this.#manifest.close();
    this.#manifest = undefined;
    this.#release([...this.#tables.values(), ...this.#unverified.flatMap(({ inputs }) => inputs)]);
    await this.#releasing;
    if (this.#keepsLinks) await removeEmptyUndo(this.folder);
  }

  /** Returns false after a failure, which the next poll or read meets again. */
  #poll(): boolean {
    try {
      this.#refresh();
      if (this.#unverified.length > 0) this.#verifyCompactions().catch(() => undefined);
      return true;
    } catch (error) {
      this.damageAfter(error);
      return false;
    }
  }

  #refresh(): readonly SortedRun[] {
    for (let missing: OpenTable | undefined; ;) {
      const edits = this.#manifest!.newEdits();
      // LevelDB deletes a table only after the manifest has dropped it.
      if (missing !== undefined && edits.length === 0) throw new Error(`corruption: ${missing.name} is missing`);
      for (const edit of edits) this.#apply(edit);
      if (this.#runs !== undefined) return this.#runs;
      missing = [...this.#tables.values()].find((table) => !table.isOpen && !this.#open(table));
      if (missing === undefined) return (this.#runs = sortedRuns([...this.#tables.values()]));
    }
  }

  #apply({ added, deleted }: ManifestEdit): void {
    this.#runs = undefined;
    // A table that moves to another level is deleted and added by the same edit.
    const inputs = deleted.flatMap((number) => (added.has(number) ? [] : (this.#tables.get(number) ?? [])));
    for (const { number } of inputs) this.#tables.delete(number);
    const outputs = Array.from(added, ([number, listed]) => {
      const table = this.#tables.get(number) ?? new OpenTable(number, listed);
      table.level = listed.level;
      this.#tables.set(number, table);
      return table;
    });
    if (inputs.length === 0) return;
    const keys = [...inputs, ...outputs].flatMap(({ smallest, largest }) => [smallest, largest]).sort(compareKeys);
    this.#unverified.push({ inputs: inputs.filter(({ isOpen }) => isOpen), from: keys[0]!, to: keys.at(-1)! });
  }

  /** Returns false if the file does not exist. */
  #open(table: OpenTable): boolean {
    try {
      table.open(this.folder);
    } catch (error) {
      if (isDiskError(error, 'missing')) return false;
      throw error;
    }
    if (this.#keepsLinks) linkTable(this.folder, table.number);
    return true;
  }

  /** Resolves once the compactions that are known now have been verified, and rejects if one cannot be. */
  async #verifyCompactions(): Promise<void> {
    for (const last = this.#unverified.at(-1); last !== undefined && this.#unverified.includes(last);)
      await (this.#verifying ??= this.#verifyOldestCompaction().finally(() => (this.#verifying = undefined)));
  }

  async #verifyOldestCompaction(): Promise<void> {
    this.throwIfDamaged();
    const { inputs } = this.#unverified[0]!;
    const buffer = Buffer.allocUnsafeSlow(Math.max(0, ...inputs.map(({ size }) => size)));
    try {
      for (const table of inputs) await withRereads(() => table.verifyFile(buffer));
    } catch (error) {
      throw this.damageAfter(isUnreadable(error) ? damagedStore(this.folder, error) : error) ?? error;
    }
    this.#unverified.shift();
    this.#release(inputs);
  }

  #release(tables: readonly OpenTable[]): void {
    const release = async (table: OpenTable): Promise<void> => {
      await table.close();
      if (this.#keepsLinks) await unlinkTable(this.folder, table.number);
    };
    // The next start removes a link that remains.
    this.#releasing = this.#releasing.then(() => Promise.allSettled(tables.map(release)));
  }
}

/** Each level is one run, except for level 0, whose tables overlap and are numbered in the order of their age. */
function sortedRuns(tables: readonly OpenTable[]): SortedRun[] {
  const levels = Array.from({ length: LEVELS }, (_, level) => tables.filter((table) => table.level === level));
  const runs = levels[0]!.sort((a, b) => a.number - b.number).map((table) => [table]);
  for (const level of levels.slice(1))
    if (level.length > 0)
      runs.unshift(level.sort((a, b) => compareKeys(a.largest, b.largest) || compareKeys(a.smallest, b.smallest)));
  return runs;
}
