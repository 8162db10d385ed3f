/** Multi-key conformance cases: batches, scans and pages in UTF-8 byte order. Each test uses its own prefix. */
import type { Client, Page, ScanOptions } from '../../../src/index.js';
import { putAll } from '../calls/client-helpers.js';
import type { Cases } from './cases.js';

const QUORUM = { level: 'QUORUM', timeoutMs: 30_000 } as const;
const inBytes = (a: string, b: string): number => Buffer.compare(Buffer.from(a), Buffer.from(b));
const ODD = ['\u{1f600}', '\ufffd', 'é', 'a', 'ab', '\u{10000}', 'a\u{1f600}', 'a\uffff', '\ud7ff', '\ue000', '\u0001'];

async function scanned(db: Client, options: ScanOptions): Promise<string[]> {
  const keys: string[] = [];
  for await (const { key, value } of db.scan({ ...QUORUM, ...options })) {
    if (value !== key) throw new Error(`${key} came with the value of ${String(value)}`);
    keys.push(key);
  }
  return keys;
}

const fill = (db: Client, keys: readonly string[]): Promise<void> =>
  putAll(
    db,
    keys.map((key) => ({ key, value: key })),
    'QUORUM',
  );

export const rangeCalls: Cases = {
  'a scan returns every key in its range once, in forward or reverse byte order': async (t, connect) => {
    const db = await connect(t, { attemptTimeoutMs: 10_000 });
    const prefix = 'order/';
    const keys = [...Array.from({ length: 700 }, (_, index) => String(index)), ...ODD].map((key) => prefix + key);
    keys.sort(inBytes);
    await fill(db, keys);
    t.deepEqual(await scanned(db, { prefix }), keys);
    t.deepEqual(await scanned(db, { prefix, reverse: true }), keys.toReversed());
    const [from, to] = [keys[100]!, keys[300]!];
    t.deepEqual(await scanned(db, { from, to }), keys.slice(100, 300));
    t.deepEqual(await scanned(db, { from, to, reverse: true, limit: 7 }), keys.slice(293, 300).toReversed());
  },

  'page cursors work on another client, and offsets skip deleted keys': async (t, connect) => {
    const [here, there] = [await connect(t, { attemptTimeoutMs: 10_000 }), await connect(t)];
    const prefix = 'page/';
    const keys = Array.from({ length: 120 }, (_, index) => `${prefix}${String(index).padStart(3, '0')}`);
    await fill(here, keys);
    const deleted = keys.filter((_, index) => index % 3 === 0);
    await Promise.all(deleted.map((key) => here.delete(key, QUORUM)));
    const left = keys.filter((_, index) => index % 3 !== 0);
    const found: string[] = [];
    let page: Page = await here.page({ prefix, limit: 9, ...QUORUM });
    for (let turn = 0; ; turn += 1) {
      found.push(...page.items.map(({ key }) => key));
      const { nextCursor: cursor } = page.pagination;
      if (cursor === undefined) break;
      page = await [here, there][turn % 2]!.page({ prefix, limit: 9, cursor, timeoutMs: 30_000 });
    }
    t.deepEqual(found, left);
    const jumped = await there.page({ prefix, limit: 5, offset: 50, ...QUORUM });
    t.deepEqual(
      jumped.items.map(({ key }) => key),
      left.slice(50, 55),
    );
  },

  'a scan returns every undeleted key during concurrent puts and deletes': async (t, connect) => {
    const [db, other] = [await connect(t, { attemptTimeoutMs: 10_000 }), await connect(t)];
    const prefix = 'busy/';
    const kept = Array.from({ length: 150 }, (_, index) => `${prefix}${String(index).padStart(3, '0')}`);
    await fill(db, kept);
    const end = new AbortController();
    const traffic = (async () => {
      for (let turn = 0; !end.signal.aborted; turn += 1) {
        const passing = `${kept[turn % kept.length]!}-passing`;
        await other.put(passing, passing, QUORUM);
        await other.put(kept[(turn * 7) % kept.length]!, kept[(turn * 7) % kept.length]!, QUORUM);
        await other.delete(passing, QUORUM);
      }
    })();
    for (let turn = 0; turn < 4; turn += 1) {
      const found = await scanned(db, { prefix, reverse: turn % 2 === 1 });
      t.deepEqual(
        found.filter((key) => !key.endsWith('-passing')),
        turn % 2 === 1 ? kept.toReversed() : kept,
      );
      t.is(new Set(found).size, found.length);
    }
    end.abort();
    await traffic;
  },

  'a batch returns a result per key, and an invalid entry does not affect the others': async (t, connect) => {
    const db = await connect(t);
    const stored = await db.putMany(
      [
        { key: 'many/a', value: 1 },
        { key: '', value: 2 },
        { key: 'many/c', value: 3 },
      ],
      { ...QUORUM, allSettled: true },
    );
    t.deepEqual(
      stored.map(({ ok, error }) => [ok, error?.code]),
      [
        [true, undefined],
        [false, 'INVALID_ARGUMENT'],
        [true, undefined],
      ],
    );
    const read = await db.getMany(['many/c', 'many/b', 'many/a'], QUORUM);
    t.deepEqual(
      read.map(({ result }) => result.value),
      [3, undefined, 1],
    );
  },
};
