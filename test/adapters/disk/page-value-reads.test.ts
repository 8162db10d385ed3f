/** Counts the reads of value files while a node's store lists flushed and unflushed records. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { mock } from 'node:test';
import test from 'ava';
import { ValueReader } from '../../../src/adapters/disk/value-reader.js';
import { rangeAfterKey, type KeyRange } from '../../../src/core/scan/key-range.js';
import type { HeaderEntry, StoreChange } from '../../../src/ports/store.js';
import { recordOf } from '../../conformance/records.js';
import { EVERYTHING, headers, write } from '../../conformance/store-calls.js';
import { Prng } from '../../sim/plan/prng.js';
import { openedNodeStore } from './opened-node-store.js';

/** In UTF-8 order, in which U+FFFF precedes the emoji, unlike in JavaScript's order. */
const KEYS = ['a', '\uffff', '😀'].flatMap((prefix) => Array.from({ length: 15 }, (_, at) => `${prefix}${10 + at}`));
const VALUE_BYTES = 1_000;

test.serial('the pages of a range read no value twice, whichever keys are unflushed', async (t) => {
  const folder = mkdtempSync(join(tmpdir(), 'fulcrum-page-value-reads-'));
  const open = () => openedNodeStore(folder);
  let store = await open();
  t.teardown(() => store.close().finally(() => rmSync(folder, { recursive: true })));
  const read = mock.method(ValueReader.prototype, 'read');
  t.teardown(() => read.mock.restore());
  const random = new Prng(1, 'page value reads');
  /** The byte that fills each key's value. */
  const model = new Map<string, number>();
  const change = (key: string, fill: number): StoreChange => {
    if (random.chance(0.3)) return (model.delete(key), { key, record: null });
    model.set(key, fill);
    return { key, record: recordOf({ value: new Uint8Array(VALUE_BYTES).fill(fill) }, fill) };
  };

  let readCount = 0;
  for (let round = 1; round <= 40; round += 1) {
    // Closing flushes every change.
    if (round % 2 === 0) store = await store.close().then(open);
    const share = random.pick([0.1, 0.5, 0.9]);
    await write(
      store,
      KEYS.filter(() => random.chance(share)).map((key) => change(key, round)),
    );
    const selected = new Set(KEYS.filter(() => random.chance(0.8)));
    const query = { limit: random.pick([1, 2, 5, 20]), selects: (key: string) => selected.has(key) };
    const reverse = random.chance(0.5);

    read.mock.resetCalls();
    const listed: HeaderEntry[] = [];
    for (let range: KeyRange | null = { ...EVERYTHING, reverse }; range !== null;) {
      const { entries, through } = await headers(store, range, query);
      listed.push(...entries);
      range = through === null ? null : rangeAfterKey(range, through);
    }

    t.deepEqual(
      listed.map(({ key, record }) => [key, record?.state?.value?.[0]]),
      (reverse ? KEYS.toReversed() : KEYS)
        .filter((key) => model.has(key))
        .map((key) => [key, selected.has(key) ? model.get(key) : undefined]),
      `round ${round}`,
    );
    const places = read.mock.calls
      .flatMap((call) => call.arguments[0])
      .flatMap((at) => (at !== undefined && at.recordBytes > 0 ? [`${at.file}:${at.offset}`] : []));
    t.deepEqual(places, [...new Set(places)], `round ${round}`);
    readCount += places.length;
  }
  t.true(readCount > 100);
});
