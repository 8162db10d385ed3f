/** Compares the reads of headers with the reads of whole records. */
import type { RecordHeader, ReplicaRecord } from '../../src/core/register/register.js';
import { compareInScanOrder, isInRange, rangeAfterKey, type KeyRange } from '../../src/core/scan/key-range.js';
import type { HeaderEntry, HeaderQuery, Store } from '../../src/ports/store.js';
import { Prng } from '../sim/plan/prng.js';
import type { Check } from './opened-store.js';
import { ballotAt, INCARNATION, plain, promiseOnly, recordOf, TIME, windowOf } from './records.js';
import { headers, read, readHeaders, write } from './store-calls.js';

const KEYS = Array.from({ length: 30 }, (_, index) => `${['k', 'é', '東'.repeat(100)][index % 3]}${index}`);
const ATTEMPT = { time: TIME, incarnation: INCARNATION, slot: 1, generation: 1 };

/** Returns the fields that a header and its record have in common. */
export function plainHeader(header: RecordHeader | undefined): unknown {
  if (header?.state == null) return header;
  const { version, hasValue, hasPendingWrite, expiresAt, sweepAt, opTimeMax } = header.state;
  const expired = [TIME, TIME + 5].map((now) => header.state!.isExpired(now));
  return { ...header, state: { version, hasValue, hasPendingWrite, expiresAt, sweepAt, opTimeMax, expired } };
}

function drawRecord(random: Prng): ReplicaRecord | null {
  if (random.chance(0.2)) return random.pick([null, promiseOnly]);
  const length = random.pick([-1, 0, 100, 511, 512, 3_000, 20_000]);
  const value = length < 0 ? null : new Uint8Array(length).fill(random.below(256));
  const expiresAt = random.pick([0, TIME + 5]);
  const pending = random.chance(0.5) ? null : ({ value, encoding: 'bytes', expiresAt } as const);
  const lock = { attempt: ATTEMPT, holdMs: 5, recoverAt: TIME + 7, stamp: recordOf().state!.version, write: pending };
  const intent = random.chance(0.2) ? lock : null;
  const record = recordOf({ value, expiresAt, intent, window: windowOf(random.below(4)) }, 1 + random.below(50));
  return random.chance(0.3) ? { ...record, promised: ballotAt(99) } : record;
}

async function allPages(store: Store, range: KeyRange, query: HeaderQuery): Promise<(readonly HeaderEntry[])[]> {
  const { entries, through } = await headers(store, range, query);
  return through === null ? [entries] : [entries, ...(await allPages(store, rangeAfterKey(range, through), query))];
}

export function checkHeaders(check: Check): void {
  check('headers match their records, and only selected keys come with their record', async (t, opened) => {
    const random = new Prng(1, 'headers');
    let { store } = opened;
    for (let round = 0; round < 12; round += 1) {
      // A store with a write-ahead log then has both flushed and unflushed records.
      if (round % 6 === 3) store = await opened.reopen();
      await write(
        store,
        KEYS.filter(() => random.chance(0.4)).map((key) => ({ key, record: drawRecord(random) })),
      );
      const [records, found] = [await read(store, KEYS), await readHeaders(store, KEYS)];
      t.deepEqual(found.map(plainHeader), records.map(plainHeader));
      t.true(found.every((one, at) => (one?.state?.valueLength ?? 0) >= (records[at]?.state?.valueLength ?? 0)));

      const range = { from: random.pick(['', 'k2']), to: random.pick(['', 'é4']), reverse: random.chance(0.5) };
      const selected = new Set(KEYS.filter(() => round % 3 > 0 && random.chance(0.5)));
      const selects = selected.size > 0 ? (key: string) => selected.has(key) : undefined;
      const limit = random.pick([1, 7, 100]);
      const pages = await allPages(store, range, { limit, selects, bytesMax: random.pick([undefined, 1, 4_000]) });
      t.true(pages.every(({ length }) => length <= limit));
      t.deepEqual(
        pages.flat().map(({ key, header, record }) => [key, plainHeader(header), plain(record)]),
        KEYS.filter((key, at) => records[at] && isInRange(key, range))
          .sort((a, b) => compareInScanOrder(range, a, b))
          .map((key) => {
            const record = records[KEYS.indexOf(key)];
            return [key, plainHeader(record), selected.has(key) ? plain(record) : undefined];
          }),
      );
    }
  });
}
