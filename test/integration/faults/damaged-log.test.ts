/** Restarts a node whose write-ahead log (WAL) has lost acknowledged writes. */
import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { crc32 } from 'node:zlib';
import test from 'ava';
import { entriesIn } from '../../../src/core/log/entry.js';
import { incarnationAt } from '../../../src/core/register/packed-numbers.js';
import { LAST_VALUE, assertRecoversFrom } from './data-loss-scenario.js';

/** Corrupts a WAL file. `ends` holds the end offset of each entry, up to the last write. */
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
  const file = join(folder, 'log', '001.log');
  const log = await readFile(file);
  const entries = entriesIn(log, incarnationAt(log, 0), (bytes) => crc32(bytes));
  const last = entries.findIndex(({ payload }) => Buffer.from(payload).includes(LAST_VALUE));
  const ends = entries.slice(0, last + 1).map(({ end }) => end);
  await writeFile(file, damage(log, ends));
}

for (const [title, damage] of Object.entries(DAMAGES))
  test.serial(`a node recovers without stale reads from a WAL with ${title}`, (t) =>
    assertRecoversFrom(t, { damage: (folder) => damageLog(folder, damage) }),
  );
