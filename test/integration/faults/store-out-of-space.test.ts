/**
 * A store whose own writes get ENOSPC. Its write-ahead log is on another disk, so that LevelDB meets the error first.
 */
import { randomBytes } from 'node:crypto';
import { mkdtemp, rm, symlink } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import test, { type ExecutionContext } from 'ava';
import { measureSpace } from '../../../src/adapters/disk/file-system-space.js';
import { FreeSpace } from '../../../src/adapters/disk/free-space.js';
import { openedNodeStore } from '../../adapters/disk/opened-node-store.js';
import { textOf, textRecord } from '../../conformance/records.js';
import { read, write } from '../../conformance/store-calls.js';
import { until } from '../../until.js';
import { CAN_MOUNT, MEBIBYTE, smallDisk } from './small-disk.js';

const withMounts = CAN_MOUNT ? test : test.skip;
const ignore = (): void => undefined;

async function survives(t: ExecutionContext, valueBytes: number, leftBytes: number): Promise<void> {
  const disk = await smallDisk(t, 32);
  const folder = await mkdtemp(join(tmpdir(), 'fulcrum-enospc-'));
  t.teardown(() => rm(folder, { recursive: true, force: true }));
  await symlink(disk.root, join(folder, 'store'));
  const log = { debug: ignore, info: ignore, warn: ignore, error: ignore };
  // Without a measurement, the store learns of the full disk only from its writes.
  const space = leftBytes === 0 ? undefined : new FreeSpace({ folder: disk.root, log, measure: measureSpace });
  const fatal: Error[] = [];
  const store = await openedNodeStore(folder, {
    space,
    segmentBytes: 32 * 1024,
    tuning: { writeBufferBytes: 64 * 1024, tableBytes: MEBIBYTE },
    probePeriodMs: 10,
    onFatal: (error) => fatal.push(error),
  });
  const written = new Map<string, string>();
  const writeSome = async (): Promise<void> => {
    const entries = Array.from({ length: 32_768 / valueBytes }, () => ({
      key: randomBytes(8).toString('hex'),
      text: randomBytes(valueBytes).toString('base64'),
    }));
    await write(
      store,
      entries.map(({ key, text }) => ({ key, record: textRecord(text) })),
    );
    for (const { key, text } of entries) written.set(key, text);
  };
  while ((await disk.freeBytes()) > 26 * MEBIBYTE) await writeSome();
  await disk.fill(leftBytes);
  let hasStalled = false;
  const writing = (async (): Promise<void> => {
    while (!(hasStalled ||= store.stall !== undefined)) await writeSome();
  })();
  t.regex(await until(() => store.stall), /no space left on device/i);
  hasStalled = true;
  await disk.unfill();
  await writing;
  await writeSome();
  await until(() => store.stall === undefined);
  await store.close();
  t.deepEqual(fatal, []);
  const reopened = await openedNodeStore(folder);
  t.deepEqual((await read(reopened, [...written.keys()])).map(textOf), [...written.values()]);
  await reopened.close();
}

withMounts('a checkpoint that gets ENOSPC in a value file is repeated once there is space', survives, 4_096, 0);
withMounts('a checkpoint that gets ENOSPC in LevelDB is repeated once there is space', survives, 256, 0);
withMounts('the store recovers from a background compaction that runs out of space', survives, 256, 2 * MEBIBYTE);
