import test from 'ava';
import { measureSpace } from '../../src/adapters/disk/file-system-space.js';
import { defaultWriteBufferBytes } from '../../src/adapters/system/machine-memory.js';
import { NodeDisk } from '../../src/bin/node-process/node-disk.js';
import { StartupReporter } from '../../src/bin/node-process/startup-reporter.js';

test('any three consecutive nodes have different write buffers, of at least three quarters of the full size', (t) => {
  const ignore = (): void => undefined;
  const log = { debug: ignore, info: ignore, warn: ignore, error: ignore };
  const disk = new NodeDisk('unused', log, measureSpace, new StartupReporter({ monotonicMs: () => 0 }, log));
  const shareOf = (index: number): number =>
    disk.storeOptions(index).tuning!.writeBufferBytes! / defaultWriteBufferBytes();
  for (let first = 0; first < 7; first += 1) t.is(new Set([first, first + 1, first + 2].map(shareOf)).size, 3);
  for (let index = -1; index < 9; index += 1) t.true(shareOf(index) > 0.74 && shareOf(index) <= 1);
});
