/** A file system whose preferred transfer size differs from its block size, as virtiofs does. */
import fs from 'node:fs/promises';
import { syncBuiltinESMExports } from 'node:module';
import { tmpdir } from 'node:os';
import test from 'ava';
import { measureSpace } from '../../../src/adapters/disk/file-system-space.js';

const real = await fs.statfs(tmpdir());

function report(fields: { readonly bsize: number; readonly frsize?: number }): void {
  const { type, blocks, bavail } = real;
  Object.assign(fs, { statfs: () => Promise.resolve({ type, blocks, bavail, ...fields }) });
  syncBuiltinESMExports();
}

test.serial('blocks are counted in frsize', async (t) => {
  report({ bsize: 2 ** 20, frsize: 512 });
  t.deepEqual(await measureSpace(tmpdir()), { freeBytes: real.bavail * 512, capacityBytes: real.blocks * 512 });
});

test.serial('without frsize, bsize is used', async (t) => {
  report({ bsize: 2 ** 17 });
  t.is((await measureSpace(tmpdir())).capacityBytes, real.blocks * 2 ** 17);
});
