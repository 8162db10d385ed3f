import test from 'ava';
import { CHANGE_HISTORY_BYTES_MAX, WATCH_HEARTBEAT_MS } from '../../../src/core/defaults.js';
import { NO_BALLOT } from '../../../src/core/register/ballot.js';
import { emptyRecord } from '../../../src/core/register/register.js';
import { isInRange } from '../../../src/core/scan/key-range.js';
import { versionOf } from '../../../src/core/register/version.js';
import { ChangeHistory, entryBytes } from '../../../src/core/watch/change-history.js';
import { KEY_EVENT_NAMES } from '../../../src/core/watch/key-events.js';
import { ChangeLog } from '../../../src/node/watch/change-log.js';
import type { ChangePage, ChangeSubscription } from '../../../src/ports/changes.js';
import { FakeClock } from '../../client/fake-clock.js';
import { fc } from '../../property-testing.js';

const PROCESS = { node: 'n1', incarnation: '00000000000000aa' };
let writes = 0;

const ballot = (time: number) => ({ time, node: 'n1', incarnation: '00000000000000aa', sub: 0 });

function changed(log: ChangeLog, keys: readonly string[]): void {
  const records = keys.map((key) => {
    writes += 1;
    return { key, record: { ...emptyRecord(NO_BALLOT), accepted: ballot(writes) } };
  });
  log.took({ records, metadata: [] });
}

interface Reader {
  readonly pages: ChangePage[];
  readonly ended: string[];
  following: ChangeSubscription;
}

/** Creates a watcher. `takes` decides whether it accepts more pages or applies backpressure. */
function reader(log: ChangeLog, from = '', since?: ChangePage, takes = (): boolean => true): Reader {
  const pages: ChangePage[] = [];
  const ended: string[] = [];
  const following = log.follow({
    ranges: [{ from, to: '' }],
    since,
    take: (page) => {
      pages.push(page);
      return takes();
    },
    end: (reason) => void ended.push(reason),
  });
  return { pages, ended, following };
}

const keysOf = ({ pages }: Reader): string[] => pages.flatMap(({ changes }) => changes.map(({ key }) => key));

test('the change history returns only the latest change of a frequently written key', (t) => {
  const history = new ChangeHistory(3 * entryBytes('even'));
  for (let time = 1; time <= 5_000; time += 1) history.add(time % 2 === 0 ? 'even' : 'odd', ballot(time));
  const told = history.after(0, 10, () => true);
  t.deepEqual(
    told.changes.map(({ key, accepted }) => [key, accepted.time]),
    [
      ['odd', 4_999],
      ['even', 5_000],
    ],
  );
  t.is(told.position, 5_000);
  t.false(history.add('even', ballot(5_000)), 'a duplicate change');
  history.add('b', ballot(6_000));
  t.true(history.reaches(0));
  history.add('c', ballot(6_001));
  t.false(history.reaches(4_998), 'the change history drops its oldest entries when it is full');
  t.true(history.reaches(4_999));
});

test('the change history stays within its memory budget, whatever the keys and events', async (t) => {
  const bytesMax = 10_000;
  const key = fc.tuple(fc.nat(30), fc.constantFrom(1, 100, 1_000)).map(([id, length]) => `${id}`.padEnd(length));
  const change = fc.record({ key, names: fc.subarray([...KEY_EVENT_NAMES]) });
  await fc.assert(
    fc.property(fc.array(change, { maxLength: 100, size: 'max' }), (changes) => {
      const history = new ChangeHistory(bytesMax);
      return changes.every(({ key, names }, at) => {
        history.add(
          key,
          ballot(at),
          false,
          names.map((name) => ({ name, version: versionOf(ballot(at), 0) })),
        );
        const kept = history.after(0, Infinity, () => true).changes.reduce((sum, one) => sum + entryBytes(one.key), 0);
        return kept <= Math.min(bytesMax, history.bytes) && history.bytes <= 1.25 * bytesMax;
      });
    }),
  );
  t.pass();
});

test('watchers of the same ranges receive the same page from a single read', async (t) => {
  const clock = new FakeClock();
  const log = new ChangeLog(PROCESS, clock);
  const readers = Array.from({ length: 10_000 }, () => reader(log, 'b'));
  changed(log, ['a', 'b', 'c']);
  await clock.pass(10);
  const last = readers.map(({ pages }) => pages.at(-1));
  t.deepEqual(keysOf(readers[0]!), ['b', 'c']);
  t.is(new Set(last).size, 1);
});

test('each watcher receives the changes in its ranges that were made while it watched, once', async (t) => {
  const key = fc.constantFrom('a', 'ab', 'b', 'c', 'd');
  const bounds = fc.uniqueArray(key, { minLength: 2, maxLength: 4 }).map((keys) => keys.toSorted());
  const step = fc.oneof(fc.record({ key }), fc.record({ bounds }), fc.record({ stop: fc.nat(3) }));
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 30 }), async (steps) => {
      const clock = new FakeClock();
      const log = new ChangeLog(PROCESS, clock);
      const open: { isIn: (key: string) => boolean; got: string[]; expected: string[]; stop: () => void }[] = [];
      const all: typeof open = [];
      for (const [at, one] of steps.entries()) {
        if ('key' in one) {
          // Unique keys, because the history merges the changes of one key.
          const written = `${one.key}/${at}`;
          changed(log, [written]);
          for (const { isIn, expected } of open) if (isIn(written)) expected.push(written);
        } else if ('bounds' in one) {
          const ranges = one.bounds.flatMap((from, index) =>
            index % 2 === 0 ? { from, to: one.bounds[index + 1] ?? '' } : [],
          );
          const got: string[] = [];
          const take = ({ changes }: ChangePage): boolean => got.push(...changes.map((change) => change.key)) >= 0;
          const following = log.follow({ ranges, since: undefined, take, end: () => undefined });
          const isIn = (written: string): boolean => ranges.some((range) => isInRange(written, range));
          open.push({ isIn, got, expected: [], stop: () => following.stop() });
          all.push(open.at(-1)!);
        } else {
          await clock.pass(10);
          open.splice(one.stop, 1)[0]?.stop();
        }
      }
      await clock.pass(10);
      for (const { got, expected } of all) t.deepEqual(got, expected);
    }),
  );
});

test('many idle watchers share a fixed number of heartbeats, unless their positions near eviction', async (t) => {
  const clock = new FakeClock();
  const log = new ChangeLog(PROCESS, clock, (100 * entryBytes('a')) / CHANGE_HISTORY_BYTES_MAX);
  const readers = Array.from({ length: 3_000 }, (_, index) => reader(log, `z${index}`));
  const withHeartbeats = (count: number): number => readers.filter(({ pages }) => pages.length === 1 + count).length;
  await clock.pass(WATCH_HEARTBEAT_MS + 1);
  t.is(withHeartbeats(1), 1_000);
  await clock.pass(2 * WATCH_HEARTBEAT_MS);
  t.is(withHeartbeats(1), 3_000);
  changed(
    log,
    Array.from({ length: 50 }, () => 'a'),
  );
  await clock.pass(WATCH_HEARTBEAT_MS);
  t.is(withHeartbeats(2), 3_000);
});

test('a watcher that applies backpressure receives nothing until it resumes from its position', async (t) => {
  const clock = new FakeClock();
  const log = new ChangeLog(PROCESS, clock);
  let isFree = true;
  const slow = reader(log, '', undefined, () => isFree);
  isFree = false;
  changed(log, ['a']);
  await clock.pass(10);
  changed(log, ['b']);
  await clock.pass(10);
  t.deepEqual(keysOf(slow), ['a']);
  isFree = true;
  slow.following.resume();
  t.deepEqual(keysOf(slow), ['a', 'b']);
  slow.following.stop();
  changed(log, ['c']);
  await clock.pass(10);
  t.deepEqual(keysOf(slow), ['a', 'b']);
});

test('a watcher that falls behind the history is closed, and an idle one gets its resume position', async (t) => {
  const clock = new FakeClock();
  const keys = 100;
  const log = new ChangeLog(PROCESS, clock, (keys * entryBytes('key')) / CHANGE_HISTORY_BYTES_MAX);
  const quiet = reader(log, 'z');
  let isFree = true;
  const slow = reader(log, '', undefined, () => isFree);
  isFree = false;
  changed(log, ['first']);
  await clock.pass(10);
  changed(
    log,
    Array.from({ length: keys + 2 }, (_, index) => `key/${index}`),
  );
  isFree = true;
  slow.following.resume();
  t.regex(slow.ended[0]!, /fell behind the retained change history/);
  await clock.pass(WATCH_HEARTBEAT_MS);
  t.like(quiet.pages.at(-1), { changes: [], position: keys + 3 });
  const again = reader(log, 'z', quiet.pages.at(-1));
  t.is(again.pages[0]!.position, keys + 3);
  t.is(reader(log, 'z', quiet.pages[0]).pages[0]!.position, keys + 3, 'the position is no longer in the history');
  log.stop();
  t.regex(again.ended[0]!, /stopping/);
});

test('a watcher that joins while all others on its key range apply backpressure receives later changes', async (t) => {
  const clock = new FakeClock();
  const log = new ChangeLog(PROCESS, clock);
  let hasCapacity = true;
  reader(log, '', undefined, () => hasCapacity);
  hasCapacity = false;
  changed(log, ['before']);
  const late = reader(log);
  changed(log, ['after']);
  await clock.pass(WATCH_HEARTBEAT_MS);
  t.deepEqual(keysOf(late), ['after']);
});
