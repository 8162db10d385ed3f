/** Restarts a node whose write-ahead log (WAL) has lost acknowledged writes. */
import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { crc32 } from 'node:zlib';
import test from 'ava';
import { entriesIn } from '../../../src/core/log/entry.js';
import { incarnationAt } from '../../../src/core/register/packed-numbers.js';
import { FIRST_VALUE, LAST_VALUE, assertRecoversFrom } from './data-loss-scenario.js';
import { restoreStore, saveStore } from './store-copy.js';

/** Corrupts a WAL file. `ends` holds the end offset of each entry, from the first new write to the last. */
type Damage = (log: Buffer, ends: readonly number[]) => Buffer;

const flipped = (log: Buffer, at: number): Buffer => log.fill(log[at]! ^ 0xff, at, at + 1);
/** Zeroes the WAL after the last write, as if the node had crashed at that point. */
const untilLastWrite = (log: Buffer, ends: readonly number[]): Buffer => log.fill(0, ends.at(-1));

const DAMAGES: Readonly<Record<string, Damage>> = {
  'the last tenth of its entries cut off': (log, ends) => log.subarray(0, ends[Math.floor(ends.length * 0.9) - 1]),
  'a byte flipped in the middle': (log, ends) => flipped(log, ends[Math.floor(ends.length / 2)]! - 1),
  'the first byte of its last entry flipped': (log, ends) => flipped(untilLastWrite(log, ends), ends.at(-2)!),
};

async function damageLog(folder: string, damage: Damage): Promise<void> {
  await restoreStore(folder);
  const file = join(folder, 'log', '001.log');
  const log = await readFile(file);
  const entries = entriesIn(log, incarnationAt(log, 0), (bytes) => crc32(bytes));
  const indexOf = (value: string): number => entries.findIndex(({ payload }) => Buffer.from(payload).includes(value));
  const ends = entries.slice(indexOf(FIRST_VALUE), indexOf(LAST_VALUE) + 1).map(({ end }) => end);
  await writeFile(file, damage(log, ends));
}

// The tests run concurrently, because they mostly wait for the nodes' timers.
for (const [title, damage] of Object.entries(DAMAGES))
  test(`a node recovers without stale reads from a WAL with ${title}`, (t) =>
    assertRecoversFrom(t, {
      prepare: (_, cluster) => saveStore(cluster, 'n3'),
      damage: (folder) => damageLog(folder, damage),
    }));
