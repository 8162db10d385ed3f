import test from 'ava';
import type { ReplicaRecord } from '../../../src/core/register/register.js';
import type { KeyRange } from '../../../src/core/scan/key-range.js';
import { KeyOrderCache } from '../../../src/node/replica/key-order-cache.js';
import { promiseOnly, recordOf, tombstone } from '../../conformance/records.js';
import { listRecords } from '../../sim/cluster/list-records.js';
import { fc } from '../../property-testing.js';

const EVERYTHING: KeyRange = { from: '', to: '', reverse: false };
const LIVE = recordOf({ value: Uint8Array.of(1) });

const keys = fc.string({ unit: fc.constantFrom('a', 'b', '\uffff', '😀'), minLength: 1, maxLength: 2 });
const bounds = fc.oneof(fc.constant(''), keys);
const ranges = fc
  .record({ from: bounds, to: bounds, reverse: fc.boolean() })
  .filter(({ from, to }) => to === '' || Buffer.compare(Buffer.from(from), Buffer.from(to)) < 0);
const limits = fc.integer({ min: 1, max: 8 });
const steps = fc.oneof(
  fc.record({ kind: fc.constant('write'), key: keys, record: fc.constantFrom(LIVE, tombstone, promiseOnly, null) }),
  fc.record({ kind: fc.constant('begin'), range: ranges, limit: limits }),
  fc.record({ kind: fc.constant('end') }),
  fc.record({ kind: fc.constant('ask'), range: ranges, limit: limits }),
);

test('cached keys always equal the keys that have a state, despite writes during a fill and evictions', async (t) => {
  let hits = 0;
  const property = fc.property(fc.array(steps, { minLength: 40, maxLength: 120 }), fc.boolean(), (script, isSmall) => {
    const cache = new KeyOrderCache(isSmall ? 500 : Infinity);
    const records = new Map<string, ReplicaRecord>();
    const fills: (() => void)[] = [];
    for (const step of script) {
      if (step.kind === 'write') {
        const { key, record } = step;
        const overwrites = records.get(key) === LIVE && record === LIVE;
        if (record === null) records.delete(key);
        else records.set(key, record);
        cache.committed({ records: [{ key, record, overwrites }], metadata: [] });
      } else if (step.kind === 'begin') {
        const filled = cache.beginFill(step.range);
        const { entries, through } = listRecords(records, step.range, step.limit);
        const page = { entries: entries.map((entry) => ({ ...entry, header: entry.record })), through };
        fills.push(() => filled(page));
      } else if (step.kind === 'end') fills.shift()?.();
      else {
        const known = cache.keysOf(step.range, step.limit);
        if (known === undefined) continue;
        hits += 1;
        const withState = new Map([...records].filter(([, { state }]) => state !== null));
        const { entries, through } = listRecords(withState, step.range, step.limit);
        t.deepEqual(known, { keys: entries.map(({ key }) => key), more: through !== null });
      }
    }
  });
  await fc.assert(property, { numRuns: 300 });
  t.true(hits > 1_000, `only ${hits} look-ups were answered`);
});

test('a failed read of the store adds nothing to the key order cache', (t) => {
  const cache = new KeyOrderCache(Infinity);
  cache.beginFill(EVERYTHING)(undefined);
  t.is(cache.keysOf(EVERYTHING, 1), undefined);
});

test('the cache forgets its ranges when inserts exceed its memory limit', (t) => {
  const cache = new KeyOrderCache(1_000);
  cache.beginFill(EVERYTHING)({ entries: [], through: null });
  t.deepEqual(cache.keysOf(EVERYTHING, 1), { keys: [], more: false });
  cache.committed({ records: Array.from({ length: 100 }, (_, i) => ({ key: `k${i}`, record: LIVE })), metadata: [] });
  t.is(cache.keysOf(EVERYTHING, 1), undefined);
});
