/**
 * Frees disk space in a node's `damaged-…` folders while the disk is nearly full (docs/protocol.md rule 29e). It erases
 * only redundant records, one file at a time. The rest keeps its offsets, so `salvage` sees an erased part as damage.
 */
import { readdir, readFile, rm, truncate } from 'node:fs/promises';
import { join } from 'node:path';
import { setImmediate as nextIteration } from 'node:timers/promises';
import { DAMAGED_FOLDER_PREFIX } from '../../adapters/disk/data-folder.js';
import type { FreeSpace } from '../../adapters/disk/free-space.js';
import { replaceWithSparseFile } from '../../adapters/disk/sparse-file.js';
import { messageOf } from '../../core/errors.js';
import { forEachLimited } from '../../core/util/for-each-limited.js';
import type { Redundancy, RedundancyCheck } from '../../node/repair/redundancy-check.js';
import type { Log } from '../../ports/log.js';
import { recordFilesOf, type Extent, type RecordFile } from '../salvage/record-extents.js';

interface PrunerDeps {
  /** The node's data folder. */
  readonly folder: string;
  readonly log: Log;
  readonly space: Pick<FreeSpace, 'stats' | 'pause' | 'makeRoom'>;
  readonly check: RedundancyCheck;
}

interface RedundantParts {
  readonly extents: Pick<Extent, 'start' | 'end'>[];
  isAll: boolean;
}

/** Pruning starts below this multiple of the reserve, so that it can keep ahead of a bulk copy. */
const START_BELOW_RESERVES = 1.5;
/** Limits the checks that run together, each of which may fetch a value. */
const BATCH = { records: 512, bytes: 4 * 1024 * 1024 };
/** This many of the largest values fit in a link's queue. */
const CONCURRENCY_AFTER_FAILURE = 16;
/** A pass that did not free enough is repeated after this many periods. */
const REST_PERIODS = 60;
const TEMPORARY_FILE = 'pruning.tmp';

export class DamagedFolderPruner {
  readonly #deps: PrunerDeps;
  #writing: Promise<unknown> = Promise.resolve();
  #isStopped = false;

  constructor(deps: PrunerDeps) {
    this.#deps = deps;
    void this.#run();
  }

  /** Resolves once no file is being changed. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    await this.#writing.catch(() => undefined);
  }

  async #run(): Promise<void> {
    const { folder, log } = this.#deps;
    for (let hasWarned = false; await this.#untilSpaceIsShort();) {
      const entries = await readdir(folder, { withFileTypes: true }).catch(() => []);
      const names = entries.filter((entry) => entry.isDirectory() && entry.name.startsWith(DAMAGED_FOLDER_PREFIX));
      // The names sort by time.
      const folders = names.map(({ name }) => join(folder, name)).sort();
      for (const aside of folders)
        await this.#pruneFolder(aside).catch((error: unknown) => this.#logKept(aside, error));
      if (folders.length > 0 && !hasWarned && (await this.#untilSpaceIsShort())) {
        hasWarned = true;
        log.warn(
          { folders },
          'The disk is nearly full, and the rest of the damaged data is unreadable or may be the last copy; move these folders to another disk',
        );
      }
      for (let period = 0; period < REST_PERIODS; period += 1) if (!(await this.#pause())) return;
    }
  }

  async #pruneFolder(aside: string): Promise<void> {
    const temporary = join(aside, TEMPORARY_FILE);
    if (!(await this.#untilSpaceIsShort())) return;
    await (this.#writing = rm(temporary, { force: true }));
    this.#deps.log.info({ aside }, 'The disk is nearly full; erasing the damaged data that other replicas have');
    for await (const file of recordFilesOf(aside)) {
      if (!(await this.#untilSpaceIsShort())) return;
      await this.#pruneFile(file, temporary).catch((error: unknown) => this.#logKept(file.path, error));
    }
  }

  /** Changes nothing if any part of the file cannot be read. */
  async #pruneFile(file: RecordFile, temporary: string): Promise<void> {
    const content = await readFile(file.path);
    let redundant = await this.#findRedundant(file, content, BATCH.records);
    // Start again if a replica did not answer, because the earlier answers may no longer hold.
    while (redundant === undefined) {
      if (!(await this.#pause()) || !(await this.#untilSpaceIsShort())) return;
      redundant = await this.#findRedundant(file, content, CONCURRENCY_AFTER_FAILURE);
    }
    const { extents, isAll } = redundant;
    if (extents.length === 0) return;
    for (const { start, end } of extents) content.fill(0, start, end);
    const keptBytes = isAll ? 0 : extents.reduce((left, { start, end }) => left - (end - start), content.length);
    const freeBytes = await this.#deps.space.makeRoom(keptBytes);
    if (freeBytes < keptBytes || this.#isStopped) return;
    // An empty table stays, because `salvage` notices a missing one only if LevelDB's manifest is intact.
    await (this.#writing = isAll ? truncate(file.path) : replaceWithSparseFile(file.path, content, temporary));
    // Measure again, so that no further file is pruned without need.
    await this.#deps.space.makeRoom(0);
  }

  /** Returns undefined if a replica did not answer. */
  async #findRedundant(file: RecordFile, content: Buffer, concurrency: number): Promise<RedundantParts | undefined> {
    const found: RedundantParts = { extents: [], isAll: true };
    for await (const batch of inBatches(file.extentsOf(content))) {
      const needed = await this.#findNeeded(batch, concurrency);
      if (needed === undefined) return undefined;
      found.isAll &&= needed.size === 0;
      for (const extent of batch) if (!needed.has(extent)) found.extents.push({ start: extent.start, end: extent.end });
    }
    return found;
  }

  async #findNeeded(extents: readonly Extent[], concurrency: number): Promise<Set<Extent> | undefined> {
    const needed = new Set(extents.filter(({ records }) => records === undefined));
    const checks = extents.flatMap((extent) => (extent.records ?? []).map((record) => ({ extent, record })));
    const largest = checks.reduce((bytes, { record }) => Math.max(bytes, record.bytes), 1);
    const answers = new Set<Redundancy>();
    const check = ({ extent, record }: (typeof checks)[number], next: () => void): void => {
      if (answers.has('unknown') || this.#isStopped) return next();
      this.#deps.check(record, (answer) => {
        answers.add(answer);
        if (answer !== 'redundant') needed.add(extent);
        next();
      });
    };
    const fitting = Math.min(concurrency, Math.ceil(BATCH.bytes / largest));
    await new Promise<void>((resolve) => forEachLimited(checks, fitting, check, resolve));
    // Checks that this node can answer from its cache never leave the current event loop iteration.
    await nextIteration();
    return answers.has('unknown') || this.#isStopped ? undefined : needed;
  }

  /** Resolves with false if the node stops first. */
  async #untilSpaceIsShort(): Promise<boolean> {
    do {
      const { stats } = this.#deps.space;
      if (stats !== undefined && stats.freeBytes < START_BELOW_RESERVES * stats.reserveBytes) return !this.#isStopped;
    } while (await this.#pause());
    return false;
  }

  async #pause(): Promise<boolean> {
    return (await this.#deps.space.pause(false)) && !this.#isStopped;
  }

  #logKept(path: string, error: unknown): void {
    this.#deps.log.debug({ path, reason: messageOf(error) }, 'Damaged data was left as it is');
  }
}

async function* inBatches(extents: ReturnType<RecordFile['extentsOf']>): AsyncGenerator<Extent[]> {
  const batch: Extent[] = [];
  let records = 0;
  for await (const extent of extents) {
    batch.push(extent);
    records += extent.records?.length ?? 0;
    if (records < BATCH.records && extent.end - batch[0]!.start < BATCH.bytes) continue;
    yield batch.splice(0);
    records = 0;
  }
  yield batch;
}
