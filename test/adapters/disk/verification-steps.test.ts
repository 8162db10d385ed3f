/** Reads wait while the inputs of a compaction are verified, so a busy event loop must not stretch that work. */
import { randomBytes } from 'node:crypto';
import { mkdtemp, readdir, readFile, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import test from 'ava';
import { openLevelDatabase } from '../../../src/adapters/disk/level-database.js';
import { isIntactInSteps } from '../../../src/adapters/disk/level-table-check.js';

const MEBIBYTES = 8;
let table: Buffer;

test.before(async () => {
  const folder = await mkdtemp(join(tmpdir(), 'fulcrum-steps-'));
  const opened = await openLevelDatabase(folder, {});
  await opened.confirm();
  for (let key = 0; key < 16 * MEBIBYTES; key += 1) await opened.database.put(`k${key}`, randomBytes(64 * 1024));
  await opened.database.compactRange(Buffer.from('a'), Buffer.from('z'), { keyEncoding: 'buffer' });
  await opened.close();
  table = await readFile(
    join(
      folder,
      (await readdir(folder)).find((name) => name.endsWith('.ldb'))!,
    ),
  );
  await rm(folder, { recursive: true });
});

/** Uses a clock that advances by 1 ms with each reading, and by `busyMs` in each iteration of the event loop. */
async function verify(bytes: Buffer, busyMs: number, isAwaited: boolean) {
  let [nowMs, iterations] = [0, 0];
  const work = () => {
    nowMs += busyMs;
    iterations += 1;
    next = setImmediate(work);
  };
  let next = setImmediate(work);
  performance.now = () => (nowMs += 1);
  const isIntact = await isIntactInSteps(bytes, { isAwaited });
  Reflect.deleteProperty(performance, 'now');
  clearImmediate(next);
  return { isIntact, iterations };
}

test.serial(
  'a verification that reads wait for lets the event loop run, but is not stretched by its load',
  async (t) => {
    const idle = await verify(table, 0, true);
    t.true(idle.isIntact && idle.iterations >= MEBIBYTES / 2, `${idle.iterations} iterations`);
    for (const busyMs of [4, 8, 16, 1_000]) {
      const { isIntact, iterations } = await verify(table, busyMs, true);
      const otherWorkMs = (iterations - 1) * busyMs;
      // The clock is read at most twice per MiB for the verification's own steps.
      t.true(isIntact && otherWorkMs <= 2 * MEBIBYTES, `${iterations} iterations of ${busyMs} ms`);
    }
  },
);

test.serial('a scrub keeps to short steps on a busy event loop', async (t) => {
  t.deepEqual(await verify(table, 1_000, false), await verify(table, 0, false));
});

test.serial('a flipped bit is found however long the steps are', async (t) => {
  for (let at = 1_000; at < MEBIBYTES << 20; at += 700_001) {
    const damaged = Buffer.from(table);
    damaged[at]! ^= 1;
    for (const busyMs of [0, 4, 1_000]) t.false((await verify(damaged, busyMs, true)).isIntact);
  }
});
