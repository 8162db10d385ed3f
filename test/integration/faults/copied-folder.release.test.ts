/**
 * Restores a node from a stale copy of its data folder, taken while the node was running. The tests run concurrently,
 * because they mostly wait for the nodes' timers.
 */
import { execFile } from 'node:child_process';
import { readFile, rm, stat, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import test from 'ava';
import { copyRunningFolder } from '../../../chaos/faults/disk-losses.js';
import { assertRecoversFrom } from './data-loss-scenario.js';
import { until } from '../../until.js';

const identityIn = (folder: string): string => join(folder, 'identity.json');
const copy = (folder: string): Promise<void> => copyRunningFolder(folder, `${folder}.old`);

/** Uses the system `cp`, which overwrites files in place. Node's `cp` would create new inodes. */
async function copyBack(folder: string): Promise<void> {
  await promisify(execFile)('cp', ['-a', `${folder}.old/.`, folder]);
}

test('a restored folder that reuses the original inodes causes no stale reads', (t) =>
  assertRecoversFrom(t, {
    prepare: copy,
    async damage(folder) {
      await rm(folder, { recursive: true });
      await copyBack(folder);
      // Inode reuse cannot be forced, so simulate it by writing the new inode into the identity file.
      const file = identityIn(folder);
      const { ino } = await stat(file, { bigint: true });
      await writeFile(file, (await readFile(file, 'utf8')).replace(/(?<="inode": ")\d+/, String(ino)));
    },
  }));

test('overwriting a data folder with an old copy causes no stale reads', (t) =>
  assertRecoversFrom(t, {
    async prepare(folder) {
      await copy(folder);
      const copied = await readFile(identityIn(`${folder}.old`));
      await until(
        async () => !copied.equals(await readFile(identityIn(folder))),
        'the node rewrites its identity file',
      );
    },
    damage: copyBack,
  }));

test('a restored folder without an identity file causes no stale reads', (t) =>
  assertRecoversFrom(t, {
    prepare: copy,
    async damage(folder) {
      await copyBack(folder);
      await rm(identityIn(folder));
    },
  }));
