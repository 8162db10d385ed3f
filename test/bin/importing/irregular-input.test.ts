import test from 'ava';
import type { CellType, ReadOptions } from '../../../src/bin/importing/records.js';
import { fc } from '../../property-testing.js';
import { read } from './read.js';

const NONE = /^$/;
const rows = (...cells: string[]): object[] => cells.map((v, at) => ({ id: String(at + 1), v }));

const CASES: [title: string, text: string, values: unknown[], warnings: RegExp, options?: ReadOptions][] = [
  ['an unclosed quote in TSV is text', 'id\tv\n1\t"a\n2\tb', rows('"a', 'b'), NONE],
  [
    '--quoting csv keeps a TSV cell that looks like rows',
    'id\tv\n1\t"a\n2\tb"',
    rows('a\n2\tb'),
    NONE,
    { quoting: 'csv' },
  ],
  ['a TSV cell can span lines', 'id\tv\n1\t"a\nb"', rows('a\nb'), NONE],
  ['a quote inside a CSV cell is text', 'id,v\n1,3" nail\n2,5"', rows('3" nail', '5"'), NONE],
  ['a quoted name can follow a space', '"v", "id"\n"a, b", "1"', rows('a, b'), NONE],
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

const etcd = (...records: object[]): string =>
  records.map((more) => `${JSON.stringify({ key: 'YQ==', create_revision: 1, mod_revision: 1, ...more })}\n`).join('');
const consul = (more: object): string => JSON.stringify([{ key: 'a', flags: 0, value: 'MQ==', ...more }]);

test('input that would lose or change data is refused, and the option that the error names imports it', async (t) => {
  const limited = `{"header":{"raft_term":1},"kvs":[${etcd({ value: 'MQ==' })}],"more":true}`;
  for (const [text, message, options, value] of [
    [etcd({ value: 'MQ==', lease: 7587 }), /has a lease.*--ignore-fields lease/, { ignoreFields: ['lease'] }, '1'],
    [limited, /more keys.*--ignore-fields more/, { ignoreFields: ['more'] }, '1'],
    [consul({ flags: 42 }), /--ignore-fields "flags"/, { ignoreFields: ['flags'] }, '1'],
    [consul({ namespace: 'shop' }), /--ignore-fields "namespace"/, { ignoreFields: ['namespace'] }, '1'],
    [consul({ value: 'a b' }), /not base64.*--key key/, { key: 'key' }, { key: 'a', flags: 0, value: 'a b' }],
    ['{"key":"a","value":1,"ttl":5}', /"ttl" would be lost.*"ttlMs"/, { ignoreFields: ['ttl'] }, 1],
    ['key,value,note\na,1,x', /--ignore-fields "note"/, { ignoreFields: ['note'] }, '1'],
    ['key,value\na,0\na,1', /Line 3 repeats the key "a".*--keep-last/, { keepLast: true }, '1'],
    ['b,2\nkey,value\na,1', /Line 1 .*may be a record.*--header-row 2/, { headerRow: 2 }, '1'],
    ['key,value\nvalue,key\n1,a', /Rows 1 and 2.*--header-row 2/, { headerRow: 2 }, '1'],
    ['key\tvalue\na\t\\N', /--quoting postgres/, { quoting: 'postgres' }, null],
    ['key\tvalue\na\t"1"', /two ways/, { quoting: 'none' }, '"1"'],
    ['key\tvalue\na\t"1\nb\t2"', /two ways/, { quoting: 'csv' }, '1\nb\t2'],
    ['key,value\na,"1\nb,2"', /two ways/, { quoting: 'csv' }, '1\nb,2'],
  ] as const) {
    await t.throwsAsync(read(text), { code: 'INVALID_ARGUMENT', message }, text);
    t.deepEqual((await read(text, options)).pairs.at(-1), ['a', value], text);
  }
});

test('an etcd record without a value is empty, unless no record has one', async (t) => {
  await t.throwsAsync(read(etcd({}, { key: 'Yg==' })), { message: /--keys-only/ });
  t.deepEqual(Object.fromEntries((await read(etcd({}, { key: 'Yg==', value: 'MQ==' }))).pairs), { a: '', b: '1' });
});

test('a Consul export is decoded to its text or bytes', async (t) => {
  await fc.assert(
    fc.property(
      fc.oneof(
        fc.string({ unit: 'grapheme' }),
        fc.uint8Array().map((rest) => Uint8Array.of(255, ...rest)),
      ),
      async (value) => {
        t.deepEqual((await read(consul({ value: Buffer.from(value).toString('base64') }))).pairs, [['a', value]]);
      },
    ),
  );
});

test('--key takes a nested path, but prefers a field of that name', async (t) => {
  const keyOf = async (text: string): Promise<string> => (await read(text, { key: 'id.code' })).pairs[0]![0];
  t.is(await keyOf('{"id":{"code":"A1"}}'), 'A1');
  t.is(await keyOf('{"id":{"code":"A1"},"id.code":"B2"}'), 'B2');
  await t.throwsAsync(keyOf('{"id":"A1"}'), { message: /has no "id.code"/ });
});

async function cellAs(type: CellType, cell: string): Promise<unknown> {
  return (await read(`key;value\na;${cell}`, { types: new Map([['value', type]]) })).pairs[0]![1];
}

test('a number cell is accepted if JavaScript reads it as a decimal and it has no leading zero', async (t) => {
  const part = (...texts: string[]): fc.Arbitrary<string> => fc.constantFrom('', ...texts);
  const cells = fc.tuple(
    part('-', '+', '--'),
    part('0', '12', '007'),
    part('.', ','),
    part('097', '5'),
    part('e3', 'E-2', 'e'),
  );
  await fc.assert(
    fc.property(
      cells.map((parts) => parts.join('')).filter((cell) => cell !== ''),
      async (cell) => {
        if (Number.isNaN(Number(cell)) || /^[-+]?0\d/.test(cell)) await t.throwsAsync(cellAs('number', cell));
        else t.is(await cellAs('number', cell), Number(cell), cell);
      },
    ),
    { numRuns: 200, examples: [['.097'], ['-.5'], ['+1.5'], ['12.']] },
  );
});

test('a time keeps all its digits, or is refused', async (t) => {
  await fc.assert(
    fc.property(
      fc.stringMatching(/^[019]{1,10}$/),
      fc.constantFrom(1950, 2024),
      fc.boolean(),
      async (digits, year, hasZone) => {
        const cell = `${year}-03-04 10:00:00.${digits}${hasZone ? '+01' : ''}`;
        const exact = `${year}-03-04T10:00:00.${digits.slice(0, 9)}${hasZone ? '+01:00' : 'Z'}`;
        const { length } = digits.replace(/0+$/, '');
        const asDate = cellAs(hasZone ? 'date' : 'utc', cell);
        if (length <= 3) t.deepEqual(await asDate, new Date(exact));
        else await t.throwsAsync(asDate, { message: /whole milliseconds.*instant/ });
        const asInstant = cellAs(hasZone ? 'instant' : 'utc_instant', cell);
        if (length <= 9) t.true(Temporal.Instant.from(exact).equals((await asInstant) as Temporal.Instant));
        else await t.throwsAsync(asInstant, { message: /whole nanoseconds/ });
      },
    ),
  );
});

test('a truncated first line of NDJSON is one invalid record', async (t) => {
  for (const first of ['{"key":', '{"key":"a",', '{"key":"a', '{"key":"a","value":[', '{"key":"a","value":[{},'])
    t.like(await read(`${first}\n{"key":"b","value":1}\n{"key":"c","value":1}\n`, { skipInvalid: true }), {
      stored: 2,
      skipped: 1,
    });
});

test('every record is counted as stored, replaced, skipped or expired', async (t) => {
  const done = await read('key,value,expiresAtMs\na,1,\na,2,\nb,1,\nshort\na,3,\nc,1,5', {
    skipInvalid: true,
    keepLast: true,
  });
  t.like(done, { read: 6, imported: 4, stored: 2, replaced: 2, skipped: 1, expired: 1, exact: true });
});
