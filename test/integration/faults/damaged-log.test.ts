/** A node loses writes from its log that only one other node has, and starts while that one is down. */
import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { crc32 } from 'node:zlib';
import test from 'ava';
import { startChaosCluster } from '../../../chaos/index.js';
import { readinessAt } from '../../../cluster/processes/readiness.js';
import { waitUntil } from '../../../cluster/processes/wait.js';
import { entriesIn } from '../../../src/core/log/entry.js';
import { incarnationAt } from '../../../src/core/register/packed-numbers.js';
import { FulcrumError } from '../../../src/index.js';
import { putAll, until, untilAnswered } from '../calls/calls-through.js';

const KEYS = Array.from({ length: 40 }, (_, index) => `key/${index}`);
const LAST_KEY = KEYS.at(-1)!;
/** Twice as long as a node waits for a silent one. */
const DECIDES_WITHIN_MS = 4_000;

/** `ends`: where each entry ends, up to that of the last write. */
type Damage = (log: Buffer, ends: readonly number[]) => Buffer;

const flipped = (log: Buffer, at: number): Buffer => log.fill(log[at]! ^ 0xff, at, at + 1);
/** As if the node had died right after the last write. */
const untilLastWrite = (log: Buffer, ends: readonly number[]): Buffer => log.fill(0, ends.at(-1));

const DAMAGES: Readonly<Record<string, Damage>> = {
  'the last tenth of its entries cut off': (log, ends) => log.subarray(0, ends[Math.floor(ends.length * 0.9) - 1]),
  'a byte flipped in the middle': (log, ends) => flipped(log, ends[Math.floor(ends.length / 2)]! - 1),
  'the first byte of its last entry flipped': (log, ends) => flipped(untilLastWrite(log, ends), ends.at(-2)!),
};

for (const [title, damage] of Object.entries(DAMAGES))
  test.serial(`a log with ${title} brings no old value back, and its node is whole again by itself`, async (t) => {
    t.timeout(300_000);
    await using cluster = await startChaosCluster({ toxiproxy: 'embedded' });
    const client = await cluster.connect();
    await putAll(
      client,
      KEYS.map((key) => ({ key, value: 'old' })),
      'ALL',
    );
    await cluster.kill('n1');
    for (const key of KEYS) await untilAnswered(() => client.put(key, `new ${key}`, { level: 'QUORUM' }));
    await Promise.all([cluster.kill('n2'), cluster.kill('n3')]);

    const n3 = cluster.nodes[2]!;
    const file = join(n3.folder, 'log', '001.log');
    const log = await readFile(file);
    const entries = entriesIn(log, incarnationAt(log, 0), (bytes) => crc32(bytes));
    const last = entries.findIndex(({ payload }) => Buffer.from(payload).includes(`new ${LAST_KEY}`));
    const ends = entries.slice(0, last + 1).map(({ end }) => end);
    await writeFile(file, damage(log, ends));

    await Promise.all([cluster.processes.start('n1'), cluster.processes.start('n3')]);
    // Without a word from n2 it decides by its own disk.
    const isReady = async (): Promise<boolean> => (await readinessAt(n3.http))?.ready === true;
    const hasVoted = await waitUntil(isReady, DECIDES_WITHIN_MS);
    // What told of the damage has to be there for the next process, too.
    await cluster.kill('n3');
    await cluster.processes.start('n3');
    const hasVotedThen = await waitUntil(isReady, DECIDES_WITHIN_MS);
    const read = await client.get(LAST_KEY, { level: 'QUORUM' }).catch((error: unknown) => error);
    t.true(read instanceof FulcrumError, `nobody who runs has the last write, and yet: ${JSON.stringify(read)}`);
    t.deepEqual([hasVoted, hasVotedThen], [false, false]);

    await cluster.restart('n2');
    await until(isReady);
    await untilAnswered(() => client.put('all', 'are back', { level: 'ALL' }));
    await cluster.kill('n2');
    for (const key of KEYS) {
      const { value, receipt } = await untilAnswered(() => client.get(key, { level: 'QUORUM' }));
      t.deepEqual([value, receipt.guarantee], [`new ${key}`, 'linearizable']);
    }
  });
