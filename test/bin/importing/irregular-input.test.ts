import test from 'ava';
import type { ReadOptions } from '../../../src/bin/importing/records.js';
import { read } from './read.js';

const NONE = /^$/;
const rows = (...cells: string[]): object[] => cells.map((v, at) => ({ id: String(at + 1), v }));

const CASES: [title: string, text: string, values: unknown[], warnings: RegExp, options?: ReadOptions][] = [
  [
    'stray quotes in TSV are text',
    'id\tv\r\n1\t"a\r\n2\tb\r\n3\tc"\r\n',
    rows('"a', 'b', 'c"'),
    /line 2.*--quoting csv/,
  ],
  ['an unclosed quote in TSV is text', 'id\tv\n1\t"a\n2\tb', rows('"a', 'b'), /line 2/],
  [
    '--quoting csv keeps a TSV cell that looks like rows',
    'id\tv\n1\t"a\n2\tb"',
    rows('a\n2\tb'),
    NONE,
    { quoting: 'csv' },
  ],
  ['a TSV cell can span lines', 'id\tv\n1\t"a\nb"', rows('a\nb'), NONE],
  ['a CSV cell that looks like rows causes a warning', 'id,v\n1,"a\n2,b"', rows('a\n2,b'), /line 2.*whole rows/],
  ['a quote inside a CSV cell is text', 'id,v\n1,3" nail\n2,5"', rows('3" nail', '5"'), NONE],
  ['a quoted name can follow a space', '"v", "id"\n"a, b", "1"', rows('a, b'), NONE],
  ['a second possible header causes a warning', 'By,id\nid,v', [{ By: 'id', id: 'v' }], /--header-row 2/],
  ['--header-row selects the header', 'By,id\nid,v\n1,a', rows('a'), /^Line 1 is above.*$/, { headerRow: 2 }],
  [
    'padded floats lose nothing',
    '{"id":1,"v":[0.10000000000000001,1.5000000000000000]}',
    [{ id: 1, v: [0.1, 1.5] }],
    NONE,
  ],
  ['objects can share field names', '{"v":[{"id":1},{"id":2}],"id":3}', [{ v: [{ id: 1 }, { id: 2 }], id: 3 }], NONE],
  [
    'a long integer that prints like a float is exact',
    '{"id":1234567890123456800}',
    [{ id: 1234567890123456800n }],
    /bigint/,
  ],
  ['objects can span lines', '{"id":"1",\n"v":"a"}\n{"id":"2"\n,"v":"b"}', rows('a', 'b'), NONE],
  [
    'a foreign "$" field is stored as written',
    '{"id":1,"v":{"$set":{"a":1}}}',
    [{ id: 1, v: { $set: { a: 1 } } }],
    /as written/,
  ],
  ['a valid tag is converted', '{"id":1,"v":{"$set":[1]}}', [{ id: 1, v: new Set([1]) }], /type tag/],
  [
    'MongoDB IDs and dates are read',
    '{"id":{"$oid":"ab"},"v":{"$date":{"$numberLong":"-5"}}}',
    [{ id: { $oid: 'ab' }, v: new Date(-5) }],
    NONE,
  ],
];

for (const [title, text, values, warnings, options] of CASES)
  test(title, async (t) => {
    const done = await read(text, { key: 'id', ...options });
    t.deepEqual(
      done.pairs.map(([, value]) => value),
      values,
    );
    t.regex(done.warnings, warnings);
  });

test('input that cannot be read safely is refused with a remedy', async (t) => {
  for (const [text, options, message] of [
    ['key,value\na,"1\nb,"2\n', {}, /Line 2.*misplaced.*--quoting none/],
    ['key,value\na, "1"\n', {}, /misplaced/],
    ['key,value,\na,1,5\n', {}, /column 3.*no name/],
    ['{"key":"a","value":{"$set":1}}', {}, /must hold a list/],
    ['{"id":1,"v":1000000000.000000001}', { key: 'id' }, /Line 1.*value\.v: .*would come back.*as text/],
    ['[{"id":1,"v":1e-999}]', { key: 'id' }, /Record 1.*would come back as 0/],
    ['{"id":1,"v":{},"\\u0076":2}', { key: 'id' }, /repeats the field "v"/],
    ['{"a":1}', {}, /--format map/],
    ['{"a":[]}', { records: 'b' }, /no top-level field "b"/],
    ['[1]', { format: 'map' }, /needs an object/],
    ['{"a":1 "b":2}', { format: 'map' }, /not JSON/],
    ['{"a":1}', { format: 'map', key: 'a' }, /--key applies/],
    ['{"a":1}', { quoting: 'none' }, /--quoting applies/],
  ] as const)
    await t.throwsAsync(read(text, options), { code: 'INVALID_ARGUMENT', message });
});

test('a truncated first line of NDJSON is one invalid record', async (t) => {
  for (const first of ['{"key":', '{"key":"a",', '{"key":"a', '{"key":"a","value":[', '{"key":"a","value":[{},'])
    t.like(await read(`${first}\n{"key":"b","value":1}\n{"key":"c","value":1}\n`, { skipInvalid: true }), {
      stored: 2,
      skipped: 1,
    });
});

test('every record is counted as stored, replaced, skipped or expired', async (t) => {
  const done = await read('key,value,expiresAtMs\na,1,\na,2,\nb,1,\nshort\na,3,\nc,1,5', { skipInvalid: true });
  t.like(done, { read: 6, imported: 4, stored: 2, replaced: 2, skipped: 1, expired: 1, exact: true });
});
