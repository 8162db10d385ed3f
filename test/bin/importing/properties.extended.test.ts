import test from 'ava';
import { formatLine } from '../../../src/bin/ndjson.js';
import { FulcrumError } from '../../../src/core/errors.js';
import { parseJson } from '../../../src/core/values/json-text.js';
import { fromJson } from '../../../src/core/values/json-value.js';
import { fc } from '../../property-testing.js';
import { read } from './read.js';

const KEEP_LAST = { keepLast: true };
const RUNS = { numRuns: 200 };

const AWKWARD = ['"', '\\', ',', ';', '\t', '\n', '\r', ' ', '[', '}', 'a', 'é', '😀', '\ufeff', '\u2028'];
const text = fc.string({ unit: fc.constantFrom(...AWKWARD) });
const binary = fc
  .uint8Array()
  .chain((array) => fc.constantFrom<unknown>(Buffer.from(array), [array, Buffer.from(array)]));
const value = fc.oneof(text, fc.jsonValue(), binary, fc.date(), fc.bigInt(), fc.constant('\ud800'));
const key = text.map((rest) => `k${rest}`);
const size = fc.integer({ min: 1, max: 40 });

/** Splits the text into small chunks. The padding fills the part that is read at once to detect the format. */
function* split(start: string, padding: string, rest: string, bytes: number): Generator<Buffer> {
  yield Buffer.from(start + padding.repeat(Math.ceil(66_000 / padding.length)));
  const all = Buffer.from(rest);
  for (let at = 0; at < all.length; at += bytes) yield all.subarray(at, at + bytes);
}

test('exported records read back the same as NDJSON and as a JSON array, wherever chunks end', async (t) => {
  await fc.assert(
    fc.property(fc.array(fc.tuple(key, value), { minLength: 1 }), size, async (pairs, bytes) => {
      const lines = pairs.map(([key, value]) => formatLine({ key, value }));
      t.deepEqual((await read(split('', ' ', lines.join(''), bytes), KEEP_LAST)).pairs, pairs);
      t.deepEqual((await read(split('[', ' ', `${lines.join(',')}]`, bytes), KEEP_LAST)).pairs, pairs);
    }),
    RUNS,
  );
});

test('CSV cells read back the same with any delimiter, wherever chunks end', async (t) => {
  const rows = fc.array(fc.tuple(key, text), { minLength: 1 });
  await fc.assert(
    fc.property(rows, fc.constantFrom(',', ';', '\t', '|'), size, async (pairs, delimiter, bytes) => {
      const lines = pairs.map((cells) => cells.map((cell) => `"${cell.replaceAll('"', '""')}"`).join(delimiter));
      const chunks = split(`key${delimiter}value\n`, `${' '.repeat(600)}\n`, lines.join('\r\n'), bytes);
      t.deepEqual((await read(chunks, KEEP_LAST)).pairs, pairs);
    }),
    { numRuns: 30 },
  );
});

test('a damaged JSON array is imported only if it is still JSON, and no damage causes a crash', async (t) => {
  const array = '[{"key":"a","value":["\\"",1]},{"key":"b","value":{"c":null}}]';
  const samples = [array, 'key,value\na,"1"\nb,2\n', '{"header":{"raft_term":1},"kvs":[{"key":"YQ=="}]}'];
  await fc.assert(
    fc.property(fc.constantFrom(...samples), fc.nat(60), fc.nat(2), text, async (sample, at, cut, added) => {
      const damaged = sample.slice(0, at + 2) + added + sample.slice(at + 2 + cut);
      const outcome = await read(damaged).catch((error: unknown) => error);
      if (outcome instanceof Error) t.true(outcome instanceof FulcrumError, damaged);
      else if (sample === array) t.notThrows(() => void JSON.parse(damaged), damaged);
    }),
    { numRuns: 600 },
  );
});

test('brackets inside strings do not count as nesting', async (t) => {
  await fc.assert(
    fc.property(fc.array(text), (texts) => {
      const json = [...texts, '['.repeat(2_000)];
      t.deepEqual(parseJson(JSON.stringify(json)), json);
    }),
    RUNS,
  );
});

test('$date accepts every exported date, and no ambiguous one', async (t) => {
  await fc.assert(
    fc.property(fc.date({ noInvalidDate: true }), (date) => t.deepEqual(fromJson({ $date: date.toISOString() }), date)),
    RUNS,
  );
  for (const $date of ['2024-03-04', '2024-03-04T01:00+01:00', '2024-03-04T01:00:00,0+0100', '2024-03-03T23:00:00-01'])
    t.deepEqual(fromJson({ $date }), new Date(Date.UTC(2024, 2, 4)), $date);
  for (const $date of ['04/03/2024', 'March 4, 2024', '1', '2024-3-4', '2023-02-29', '2024-13', '2024-03-04T25:00Z'])
    t.throws(() => fromJson({ $date }), { message: /ISO 8601/ }, $date);
  t.throws(() => fromJson({ $date: '2024-03-04T10:00:00' }), { message: /time zone/ });
});

test('$date accepts the dates of SQL, HTTP, mail, JavaScript and Unix tools', async (t) => {
  await fc.assert(
    fc.property(fc.integer({ min: 1e8, max: 4e9 }), (seconds) => {
      const date = new Date(seconds * 1_000);
      for (const $date of [date.toUTCString(), date.toString(), date.toISOString().replace('T', ' ')])
        t.deepEqual(fromJson({ $date }), date, $date);
    }),
    RUNS,
  );
  for (const $date of [
    '2024-03-04 10:00:00Z',
    '2024-03-04t10:00:00z',
    '2024-03-04 10:00:00+00',
    '2024-03-04 10:53:28+00:53:28',
    '2024-03-04 10:00:00.000000 UTC',
    '2024-03-04 11:00:00 +0100 CET',
    '2024/03/04 06:30 -03:30',
    'Mon, 4 Mar 2024 05:00:00 EST',
    'Monday, 04-Mar-2024 10:00:00 GMT',
    'March 4, 2024 12:00 PM GMT+0200',
    'Mon Mar  4 10:00:00 UTC 2024',
    'Mon Mar 4 11:00:00 2024 +0100',
  ])
    t.deepEqual(fromJson({ $date }), new Date('2024-03-04T10:00:00Z'), $date);
  for (const $date of [
    '2024-03-04 10:00:00.000123 UTC',
    '30 Feb 2024 10:00 GMT',
    '4 Mat 2024 10:00 GMT',
    '04 Mar 24 10:00 GMT',
    '04 Mar 2024 10:00',
    '2024-03-04 10:00 CST',
    '2024-03-04 10:00+25',
    '2024-03-04 10:61Z',
    '2024-03-04 10:00+00 BC',
    '03/04/2024 10:00Z',
  ])
    t.throws(() => fromJson({ $date }), { code: 'INVALID_ARGUMENT' }, $date);
});

test('a map and a wrapped array read like JSON.parse, wherever chunks end', async (t) => {
  await fc.assert(
    fc.property(
      fc.dictionary(key, fc.oneof(text, fc.array(fc.dictionary(key, fc.integer()))), { minKeys: 1 }),
      key,
      size,
      async (map, records, bytes) => {
        const json = JSON.stringify(map, null, bytes % 2);
        const pairs = Object.entries(JSON.parse(json) as object);
        const fields = split('{', ' ', `"x":[NaN,-Infinity,"NaN"],${json.slice(1)}`, bytes);
        t.deepEqual((await read(fields, { format: 'map' })).pairs, [['x', [NaN, -Infinity, 'NaN']], ...pairs]);
        const wrapper = {
          a: records,
          b: { [records]: [1] },
          [records]: pairs.map(([key, value]: [string, unknown]) => ({ key, value })),
          c: [{}],
        };
        t.deepEqual((await read(split('', ' ', JSON.stringify(wrapper), bytes), { records })).pairs, pairs);
      },
    ),
    { numRuns: 50 },
  );
});

test('TSV without quoting is never misread, and always read with --quoting none', async (t) => {
  const cell = fc.string({ unit: fc.constantFrom('"', 'a', ' '), maxLength: 4 }).filter((each) => !each.includes('""'));
  await fc.assert(
    fc.property(fc.array(cell, { minLength: 1 }), async (cells) => {
      const pairs = cells.map((each, at) => [`k${at}`, each]);
      const tsv = `key\tvalue\n${pairs.map((pair) => pair.join('\t')).join('\n')}`;
      t.deepEqual((await read(tsv, { quoting: 'none' })).pairs, pairs);
      const detected = await read(tsv).catch((error: unknown) => error as Error);
      if (detected instanceof Error) t.regex(detected.message, /--quoting none/);
      else t.deepEqual(detected.pairs, pairs);
    }),
    RUNS,
  );
});
