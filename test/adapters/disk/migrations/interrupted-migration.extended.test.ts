/**
 * A migration that is killed at any point loses nothing. It leaves the write-ahead log and the value files as they
 * were, its format entry stays true, and the next start finds every record with its ballots, and every tombstone.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { cpSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import test from 'ava';
import { openWhenSpaceIsFree } from '../../../../src/adapters/disk/disk-full-retry.js';
import { measureSpace } from '../../../../src/adapters/disk/file-system-space.js';
import { FreeSpace } from '../../../../src/adapters/disk/free-space.js';
import { LevelWriter } from '../../../../src/adapters/disk/level-writer.js';
import { scratchFolder } from '../../../bin/salvage/salvage-fixture.js';
import { CAN_MOUNT, smallDisk } from '../../../integration/faults/small-disk.js';
import { SEED } from '../../../property-testing.js';
import { Prng } from '../../../sim/plan/prng.js';
import { filesOf } from '../start-fixture.js';
import { checkFormatIsTrue, checkMigrates, generateStore, start } from './generated-store.js';

const PROGRAM = fileURLToPath(new URL('./killed-migration-process.js', import.meta.url));
const withMounts = CAN_MOUNT ? test.serial : test.serial.skip;
const ignore = (): void => undefined;

function walAndValuesOf(folder: string): [string, string][] {
  return Object.entries(filesOf(folder)).filter(([path]) => /^log\/|\.val$/.test(path));
}

/** Starts on the folder, and lets only that many writes reach LevelDB. Returns false if the migration needs no more. */
async function isInterrupted(folder: string, writes: number): Promise<boolean> {
  const commit = Reflect.get(LevelWriter.prototype, 'commit');
  let [left, isMigrated] = [writes, false];
  LevelWriter.prototype.commit = function (): Promise<void> {
    return isMigrated || left-- > 0 ? commit.call(this) : Promise.reject(new Error('interrupted'));
  };
  const info = (_fields: object, message: string): void => void (isMigrated = message === 'The store is migrated');
  try {
    await (await start(folder, { migration: { log: { info } } })).close();
    return false;
  } catch (error) {
    if (left < 0) return true;
    throw error;
  } finally {
    LevelWriter.prototype.commit = commit;
  }
}

for (const format of [2, 3, 4, 5])
  test.serial(`a migration from format ${format} that is interrupted at any write loses nothing`, async (t) => {
    const root = scratchFolder(t);
    for (const seed of [SEED, SEED + 1]) {
      const original = join(root, String(seed));
      const records = await generateStore(original, format, new Prng(seed, `format ${format}`));
      let writes = 0;
      for (let wasInterrupted = true; wasInterrupted; writes += 1) {
        const folder = `${original}-${writes}`;
        cpSync(original, folder, { recursive: true });
        wasInterrupted = await isInterrupted(folder, writes);
        if (wasInterrupted) t.deepEqual(walAndValuesOf(folder), walAndValuesOf(original));
        await t.notThrowsAsync(checkFormatIsTrue(folder), `seed ${seed}, ${writes} writes`);
        await t.notThrowsAsync(checkMigrates(folder, records), `seed ${seed}, ${writes} writes`);
      }
      t.true(writes > (format < 4 ? 3 : 5), `${writes} writes`);
    }
  });

test.serial('a migration that gets SIGKILL in start after start ends, and loses nothing', async (t) => {
  const [folder, random] = [join(scratchFolder(t), 'n1'), new Prng(SEED, 'kills')];
  const records = await generateStore(folder, 4, random);
  const before = walAndValuesOf(folder);
  let kills = 0;
  for (; ; kills += 1) {
    // The first write of each start sets the format, so the second is the first that makes progress.
    const killAt = random.chance(0.2) ? '1' : '2';
    const child = spawn(process.execPath, [PROGRAM, folder, killAt, random.pick(['during', 'after'])], {
      stdio: 'inherit',
    });
    t.teardown(() => void child.kill('SIGKILL'));
    const [code, signal] = (await once(child, 'exit')) as [number | null, string | null];
    if (code === 0) break;
    t.is(signal, 'SIGKILL');
    if (signal !== 'SIGKILL') return;
    t.deepEqual(walAndValuesOf(folder), before);
    // Opening LevelDB here would repair what the next start must meet.
    const copy = `${folder}-${kills}`;
    cpSync(folder, copy, { recursive: true });
    await t.notThrowsAsync(checkFormatIsTrue(copy));
  }
  t.true(kills >= 5, `${kills} kills`);
  await t.notThrowsAsync(checkMigrates(folder, records));
});

withMounts('a migration that fills the disk waits for space, and loses nothing', async (t) => {
  const [original, disk] = [scratchFolder(t), await smallDisk(t, 32)];
  const records = await generateStore(original, 4, new Prng(SEED, 'full disk'));
  const folder = join(disk.root, 'n1');
  cpSync(original, folder, { recursive: true });
  const log = { debug: ignore, info: ignore, warn: ignore, error: ignore };
  const space = new FreeSpace({ folder, log, measure: measureSpace, periodMs: 10 });
  const commit = Reflect.get(LevelWriter.prototype, 'commit');
  t.teardown(() => void Object.assign(LevelWriter.prototype, { commit }));
  let [writes, waits] = [0, 0];
  LevelWriter.prototype.commit = async function (): Promise<void> {
    if ((writes += 1) === 3) await disk.fill();
    return commit.call(this);
  };
  const onWait = (): void => {
    if ((waits += 1) === 1) void disk.unfill();
  };
  await (await openWhenSpaceIsFree(space, () => start(folder, { space }), onWait)).close();
  t.true(waits > 0);
  await t.notThrowsAsync(checkMigrates(folder, records));
});
