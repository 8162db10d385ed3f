/** Makes the write-ahead log and its checkpoints wait for disk space instead of failing. */
import type { Store, StoreBatch } from '../../ports/store.js';
import type { Segment, WalDisk } from '../../ports/wal-disk.js';
import type { FreeSpace } from './free-space.js';
import { bytesToReopen } from './level-orphan-tables.js';
import { isDiskFull, writeFailure } from './store-failures.js';

const NO_SPACE = 'no space left on device';
/** A segment file grows in steps of this size. */
const SEGMENT_STEP_BYTES = 1024 * 1024;
/** Covers a record's ballots, its pointer and its entry in the expiry index. */
const RECORD_OVERHEAD_BYTES = 256;

/** Repeats an append that found the disk full. It writes the same bytes to the same place, so it can do no harm. */
export function walWaitingForSpace(disk: WalDisk, space: FreeSpace): WalDisk {
  const waiting = (segment: Segment): Segment => ({
    read: () => segment.read(),
    eraseIfAbove: (bytesMax) => segment.eraseIfAbove?.(bytesMax),
    write: (at, bytes, done) => {
      const attempt = (failures: number): void =>
        segment.write(at, bytes, (error) => {
          if (error === null) space.logged(bytes.length);
          if (error === null || !isDiskFull(error)) return done(error);
          void waitForSpaceToRetry(space, bytes.length + SEGMENT_STEP_BYTES, failures).then((hasRoom) =>
            hasRoom ? attempt(failures + 1) : done(error),
          );
        });
      attempt(0);
    },
  });
  return { ...disk, segments: disk.segments.map(waiting), add: () => waiting(disk.add()) };
}

/** A quota or a lack of inodes fails writes although bytes are free, so repeated failures are spaced out. */
async function waitForSpaceToRetry(space: FreeSpace, bytes: number, failures: number): Promise<boolean> {
  if (failures > 0) {
    await space.makeRoom(Infinity);
    if (!(await space.pause())) return false;
  }
  return space.waitFor(bytes);
}

/**
 * Starts a write only if it fits, because LevelDB rejects all writes after a failed one. The wait is outside the
 * store's queue, so garbage collection goes on. Writes must not overlap.
 */
export function storeWaitingForSpace(store: Store, space: FreeSpace, folder: string): Store {
  const noSpace = (): Error => writeFailure(folder, new Error(NO_SPACE));
  return {
    get files() {
      return store.files;
    },
    get mayBeDamaged() {
      return store.mayBeDamaged;
    },
    read: (...asked) => store.read(...asked),
    readHeaders: (...asked) => store.readHeaders(...asked),
    headers: (...asked) => store.headers(...asked),
    scan: (...asked) => store.scan(...asked),
    metadata: (...asked) => store.metadata(...asked),
    expiring: (...asked) => store.expiring(...asked),
    close: () => store.close(),
    write: (batch, done) =>
      void space.waitFor(estimateBatchBytes(batch)).then((fits) => (fits ? store.write(batch, done) : done(noSpace()))),
    // If space is short, skip the removal instead of delaying it, because a delayed removal could delete a later
    // write's expiry entry. The expiry sweeper retries skipped removals.
    forgetExpiries: (expiries, done) => {
      if (space.mustShrinkFile) void space.makeRoom(SEGMENT_STEP_BYTES).then(() => done(null));
      else store.forgetExpiries(expiries, done);
    },
  };
}

/** Rejects unless the store in `folder` can be reopened. A folder that cannot be read is left to that attempt. */
export async function requireSpaceToReopen(space: FreeSpace, folder: string): Promise<void> {
  const bytes = await bytesToReopen(folder).catch(() => 0);
  if ((await space.makeRoom(bytes)) < bytes) throw new Error(NO_SPACE);
}

function estimateBatchBytes({ records, metadata }: StoreBatch): number {
  let bytes = 0;
  for (const { key, record } of records) bytes += 3 * key.length + (record?.state?.size ?? 0) + RECORD_OVERHEAD_BYTES;
  for (const entry of metadata) bytes += entry.name.length + (entry.bytes?.length ?? 0);
  return bytes;
}

/** Repeats `open` while it fails on a full disk, each time after more space has become free. */
export async function openWhenSpaceIsFree<T>(space: FreeSpace, open: () => Promise<T>, onWait: () => void): Promise<T> {
  await space.makeRoom(SEGMENT_STEP_BYTES);
  for (let failures = 0; ; failures += 1) {
    try {
      return await open();
    } catch (error) {
      if (!isDiskFull(error)) throw error;
      const before = await space.makeRoom(0);
      const after = await space.makeRoom(Infinity);
      if (after > before && failures === 0) continue;
      // The disk has enough free space, so the cause is a quota or a limit on the number of files. Fail, because the
      // node cannot detect when such a limit is lifted.
      if (space.isAmple) throw error;
      onWait();
      if (!(await space.waitFor(after + SEGMENT_STEP_BYTES))) throw error;
    }
  }
}
