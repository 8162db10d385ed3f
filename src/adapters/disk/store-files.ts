/** Checks the files of an open store for damage that a read of its records would not reveal. */
import { readFile, stat } from 'node:fs/promises';
import { join } from 'node:path';
import type { Done, FileCheck, StoreFiles } from '../../ports/store.js';
import { isDiskError, isUnreadable, withRereads } from './disk-errors.js';
import type { LevelDatabase } from './level-database.js';
import { tablesInUse } from './level-orphan-tables.js';
import { fileName } from './level-manifest.js';
import { isIntactInSteps } from './level-table-check.js';
import { isStoreDamage, readFailure } from './store-failures.js';
import type { ValueFiles } from './value-files.js';

const NOTHING_READ: FileCheck = { bytes: 0 };

interface StoreFilesDeps {
  readonly folder: string;
  readonly database: LevelDatabase;
  readonly values: ValueFiles;
  /** Moves a value file's live entries to the newest file, and then forgets the file. */
  readonly rewrite: (id: number) => Promise<unknown>;
}

export class LevelStoreFiles implements StoreFiles {
  constructor(private readonly deps: StoreFilesDeps) {}

  list(): string[] {
    const { database, values } = this.deps;
    const valueFiles = Array.from(values.files.keys(), (id) => values.nameOf(id));
    return [...(database.status === 'open' ? this.#tables() : []), ...valueFiles];
  }

  check(name: string, done: Done<FileCheck>): void {
    const checking = name.endsWith('.ldb') ? this.#checkTable(name) : this.#checkValueFile(Number.parseInt(name, 10));
    checking.then(
      (check) => done(null, check),
      (error: unknown) => done(readFailure(this.deps.folder, error), NOTHING_READ),
    );
  }

  isDamage(error: Error): boolean {
    return isStoreDamage(error);
  }

  #tables(): string[] {
    return tablesInUse(this.deps.database).map((number) => fileName(number, 'ldb'));
  }

  /**
   * Verifies a table file. Damage is reported only after two failed reads, because a damaged table makes the node give
   * up its whole store.
   */
  async #checkTable(name: string): Promise<FileCheck> {
    const first = await this.#readTable(name);
    if (first.damage === undefined) return first;
    const second = await this.#readTable(name);
    if (second.isMissing !== true) return second;
    // A compaction deletes a table only after it has left the list. If the table was damaged, so is its copy.
    return first.isMissing === true && !this.#tables().includes(name) ? NOTHING_READ : first;
  }

  async #readTable(name: string): Promise<FileCheck & { readonly isMissing?: boolean }> {
    try {
      const table = await withRereads(() => readFile(join(this.deps.folder, name)));
      const bytes = table.length;
      return (await isIntactInSteps(table)) ? { bytes } : { bytes, damage: `${name} does not match its checksums` };
    } catch (error) {
      if (isDiskError(error, 'missing')) return { bytes: 0, damage: `${name} is missing`, isMissing: true };
      if (isUnreadable(error)) return { bytes: 0, damage: `${name} cannot be read`, cause: error };
      throw error;
    }
  }

  /**
   * Rewrites a value file that was deleted or replaced on disk. Its data is still readable through the open descriptor,
   * but would be lost at the next restart.
   */
  async #checkValueFile(id: number): Promise<FileCheck> {
    const { values, rewrite } = this.deps;
    const named = await stat(values.pathOf(id), { bigint: true }).catch((error: unknown) => {
      if (!isDiskError(error, 'missing', 'corrupt')) throw error;
    });
    // The collector forgets a handle before it closes it and deletes the file.
    const held = await values.handleOf(id)?.stat({ bigint: true });
    const file = values.files.get(id);
    if (file === undefined || held === undefined) return NOTHING_READ;
    if (named?.ino === held.ino && named.dev === held.dev) return NOTHING_READ;
    await rewrite(id);
    return { bytes: file.bytes, wasRewritten: true };
  }
}
