import { statSync } from 'node:fs';
import { mkdtemp, readdir, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import test, { type ExecutionContext } from 'ava';
import { FreeSpace } from '../../../src/adapters/disk/free-space.js';
import { walWaitingForSpace } from '../../../src/adapters/disk/disk-full-retry.js';
import { openLogFiles } from '../../../src/adapters/disk/wal-files.js';
import { WriteAheadLog } from '../../../src/node/log/write-ahead-log.js';
import type { Segment } from '../../../src/ports/wal-disk.js';
import { until } from '../../until.js';

const MEBIBYTE = 2 ** 20;

async function newFolder(t: ExecutionContext): Promise<string> {
  const folder = await mkdtemp(join(tmpdir(), 'fulcrum-space-'));
  t.teardown(() => rm(folder, { recursive: true, force: true }));
  return folder;
}

/** A disk of 100 MiB that holds the real reserve file, and `disk.usedBytes` of other files. */
async function started(t: ExecutionContext, capacityBytes = 100 * MEBIBYTE, usedBytes = 0, reserveBytes?: number) {
  const folder = await newFolder(t);
  const disk = { usedBytes, storedBytes: 0 };
  const fileBytes = (): number => statSync(join(folder, 'reserve'), { throwIfNoEntry: false })?.size ?? 0;
  const measure = async () => ({ capacityBytes, freeBytes: Math.max(0, capacityBytes - disk.usedBytes - fileBytes()) });
  const complaints: string[] = [];
  const complain = (_: unknown, message: string): void => void complaints.push(message);
  const log = { debug: ignore, info: ignore, warn: complain, error: complain };
  const space = new FreeSpace({ folder, log, measure, reserveBytes, periodMs: 2 });
  t.teardown(() => space.stop());
  space.start({ unflushedBytes: () => 0, storedBytes: () => disk.storedBytes });
  return { space, disk, fileBytes, complaints };
}

function ignore(): void {
  // These tests discard log output.
}

test('the reserve file is given up in parts when another program takes the disk, and grows back', async (t) => {
  const { space, disk, fileBytes } = await started(t);
  await until(() => fileBytes() === 4 * MEBIBYTE);
  disk.usedBytes = 96 * MEBIBYTE;
  await until(() => space.level === 'critical');
  t.is(fileBytes(), 4 * MEBIBYTE);
  t.true(await space.waitFor(MEBIBYTE));
  t.true(fileBytes() > MEBIBYTE && fileBytes() < 3 * MEBIBYTE);
  const waiting = space.waitFor(10 * MEBIBYTE);
  await until(() => fileBytes() === 0);
  disk.usedBytes = 0;
  t.true(await waiting);
  await until(() => space.level === 'ok' && fileBytes() === 4 * MEBIBYTE);
});

for (const freeMiB of [900, 150])
  test(`a node with little data works quietly with ${freeMiB} MiB free of 20 GiB, until its data grows`, async (t) => {
    const { space, disk, fileBytes, complaints } = await started(t, 20_480 * MEBIBYTE, (20_480 - freeMiB) * MEBIBYTE);
    await until(() => fileBytes() === 4 * MEBIBYTE);
    t.deepEqual([space.level, complaints], ['ok', []]);
    t.false(space.isAmple, 'a start that finds this disk full waits for space');
    const { segmentBytes, writeBufferBytesMax } = space.fileSizes;
    t.true(4 * segmentBytes + writeBufferBytesMax < space.stats!.reserveBytes, 'the logs fit in the reserve');
    disk.storedBytes = freeMiB * MEBIBYTE;
    await until(() => space.level === 'full');
  });

test('a configured reserve replaces the default, and limits the file sizes', async (t) => {
  const { space, disk, fileBytes } = await started(t, 20_480 * MEBIBYTE, 0, 16 * MEBIBYTE);
  await until(() => fileBytes() === 4 * MEBIBYTE);
  t.deepEqual(new Set(Object.values(space.fileSizes)), new Set([MEBIBYTE]));
  disk.usedBytes = (20_480 - 17) * MEBIBYTE;
  await until(() => space.level === 'low');
  disk.usedBytes = (20_480 - 15) * MEBIBYTE;
  await until(() => space.level === 'full');
  t.is(space.stats!.reserveBytes, 16 * MEBIBYTE);
});

test('a file system that reports no size is never full', async (t) => {
  const { space, fileBytes } = await started(t, 0);
  t.true(await space.waitFor(2 ** 40));
  t.deepEqual([space.level, space.stats, fileBytes()], ['ok', undefined, 0]);
});

test('an append that finds the disk full is repeated until it succeeds or the node stops', async (t) => {
  const { space } = await started(t);
  const failures = ['ENOSPC: no space left on device', 'ENOSPC: no space left on device'];
  const real: Segment = {
    read: () => new Uint8Array(),
    write: (_at, _bytes, done) => setImmediate(done, failures.length === 0 ? null : new Error(failures.pop())),
  };
  const segment = walWaitingForSpace({ segments: [], add: () => real, checksum: () => 0, close: ignore }, space).add();
  const append = (): Promise<void> => promisify(segment.write.bind(segment))(0, new Uint8Array(1));
  await append();
  failures.push('EIO: i/o error');
  await t.throwsAsync(append(), { message: /EIO/ });
  failures.push('ENOSPC: no space left on device', 'ENOSPC: no space left on device');
  await space.stop();
  await t.throwsAsync(append(), { message: /ENOSPC/ });
});

test('a log with smaller segments returns the space of long ones after a checkpoint, and still recovers', async (t) => {
  const folder = await newFolder(t);
  const open = async (position: number) =>
    WriteAheadLog.open(
      { disk: await openLogFiles(folder), segmentBytes: MEBIBYTE },
      { id: 'c0ffee00c0ffee00', position },
    );
  const largest = async (): Promise<number> =>
    Math.max(...(await readdir(folder)).map((name) => statSync(join(folder, name)).size));
  const [log] = await open(0);
  const append = promisify(log.append.bind(log));
  // This entry ends far from the end of its file. A preallocation in progress would defer the erasure.
  await append(new Uint8Array(5 * MEBIBYTE + 1));
  await append(new Uint8Array(100));
  log.release(1);
  t.true((await largest()) > 5 * MEBIBYTE, 'the entry at the checkpoint stays');
  log.release(2);
  t.true((await largest()) <= MEBIBYTE);
  await append(new Uint8Array(100));
  log.close();
  const [reopened, payloads] = await open(2);
  t.deepEqual([reopened.end, payloads.length], ['intact', 1]);
  reopened.close();
});
