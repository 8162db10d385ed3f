/**
 * Brings a store of any earlier release to the current format while it opens. Format 2 has no write-ahead log (WAL),
 * format 3 no value files, and format 4 no headers in its pointers. A store of any format may have an old tombstone
 * index.
 *
 * A migration that is killed at any point loses nothing. Each write is atomic, changes no record, and leaves a valid
 * store of format 5, in which the next start finds the remaining work. A migration never appends to the WAL, whose
 * position must still show the peers whether this node has lost data (docs/protocol.md rule 2).
 */
import type { ReplicaRecord } from '../../../core/register/register.js';
import type { Log } from '../../../ports/log.js';
import { FORMAT, FORMAT_KEY, formatOf, type LevelDatabase } from '../level-database.js';
import { readValues } from '../level-verified-reads.js';
import type { LevelChange, MakeChanges } from '../level-writer.js';
import { StoppedMigration } from '../store-failures.js';
import type { ValueFiles } from '../value-files.js';
import { OldPointers } from './old-pointers.js';
import { hasOldTombstoneIndex, tombstoneIndexMoves } from './old-tombstone-index.js';

/** Present while a store of format 5 may still have pointers of format 4. */
const OLD_POINTERS_KEY = 'mold-pointers';

export interface MigrationOptions {
  readonly log?: Pick<Log, 'info'> | undefined;
  /** Receives a text that changes with each step, such as "4096 records migrated". */
  readonly onProgress?: ((progress: string) => void) | undefined;
  /** Ends the migration after its current step, with a {@link StoppedMigration}. */
  readonly signal?: AbortSignal | undefined;
}

interface MigrationDeps extends MigrationOptions {
  readonly folder: string;
  readonly database: LevelDatabase;
  readonly values: ValueFiles;
  readonly write: (make: MakeChanges) => Promise<void>;
}

type ReadRecords = (keys: readonly string[]) => Promise<(ReplicaRecord | undefined)[]>;

export interface Migration {
  /** Whether a value file has damage that loses no ballots. */
  readonly foundDamage: boolean;
  /** Reads records before {@link run}, for the replay of the WAL. `readCurrent` reads those in the current format. */
  read(keys: readonly string[], readCurrent: ReadRecords): ReturnType<ReadRecords>;
  /** No other write may run meanwhile. */
  run(): Promise<void>;
}

/**
 * Returns undefined for a store that is new or current. Throws if a record cannot be migrated because it is damaged.
 * Writes nothing.
 */
export async function prepareMigration(deps: MigrationDeps): Promise<Migration | undefined> {
  const { folder, database, values, write, log, onProgress, signal } = deps;
  const from = formatOf(database) ?? FORMAT;
  const hasOldPointers =
    from === FORMAT ? (await readValues(database, [OLD_POINTERS_KEY]))[0] !== undefined : values.files.size > 0;
  if (from === FORMAT && !hasOldPointers && !(await hasOldTombstoneIndex(database))) return undefined;

  const report = (progress: string): void => {
    if (signal?.aborted === true) throw new StoppedMigration(folder);
    onProgress?.(progress);
  };
  const oldPointers = new OldPointers({ database, values, write, report });
  return {
    foundDamage: hasOldPointers && (await oldPointers.verify()),
    read: async (keys, readCurrent) => {
      const old = await oldPointers.read(keys);
      const current = (await readCurrent(keys.filter((key) => !old.has(key)))).values();
      return keys.map((key) => old.get(key) ?? current.next().value);
    },
    run: async () => {
      log?.info({ from, to: FORMAT }, 'Migrating the store of an earlier release');
      const marker: LevelChange[] = hasOldPointers ? [{ key: OLD_POINTERS_KEY, value: new Uint8Array(0) }] : [];
      await write(() => [{ key: FORMAT_KEY, value: Buffer.from(FORMAT) }, ...marker]);
      if (hasOldPointers) {
        await oldPointers.addHeaders();
        await write(() => [{ key: OLD_POINTERS_KEY, value: null }]);
      }
      for await (const { changes, moved } of tombstoneIndexMoves(database)) {
        await write(() => changes);
        report(`${moved} tombstones indexed`);
      }
      log?.info({}, 'The store is migrated');
    },
  };
}
