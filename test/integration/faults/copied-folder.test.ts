/** Real nodes, of which one gets back a copy of its folder that was made while it ran, in the ways that people do it. */
import { execFile } from 'node:child_process';
import { readFile, rm, stat, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import test from 'ava';
import { copyRunningFolder } from '../../../chaos/faults/disk-losses.js';
import { waitUntil } from '../../../cluster/processes/wait.js';
import { FOLDER_STAMP_PERIOD_MS } from '../../../src/core/defaults.js';
import { outlives } from './forgetful-node.js';

const identityIn = (folder: string): string => join(folder, 'identity.json');
const copy = (folder: string): Promise<void> => copyRunningFolder(folder, `${folder}.old`);

/** The system's `cp` writes into the files that are there, where Node's makes new ones. */
async function copyBack(folder: string): Promise<void> {
  await promisify(execFile)('cp', ['-a', `${folder}.old/.`, folder]);
}

test.serial('a copy that gets the inodes of its deleted folder brings no old value back', (t) =>
  outlives(t, {
    prepare: copy,
    async inflict(folder) {
      await rm(folder, { recursive: true });
      await copyBack(folder);
      // A file system cannot be told which inode to use again, so the one that it chose is written into the file.
      const file = identityIn(folder);
      const { ino } = await stat(file, { bigint: true });
      await writeFile(file, (await readFile(file, 'utf8')).replace(/(?<="inode": ")\d+/, String(ino)));
    },
  }),
);

test.serial('a copy that is written over its folder brings no old value back', (t) =>
  outlives(t, {
    async prepare(folder) {
      await copy(folder);
      const copied = await readFile(identityIn(`${folder}.old`));
      t.true(
        await waitUntil(async () => !copied.equals(await readFile(identityIn(folder))), 6 * FOLDER_STAMP_PERIOD_MS),
      );
    },
    inflict: copyBack,
  }),
);

test.serial('a copy without its identity brings no old value back', (t) =>
  outlives(t, {
    prepare: copy,
    async inflict(folder) {
      await copyBack(folder);
      await rm(identityIn(folder));
    },
  }),
);
