import { gzipSync } from 'node:zlib';
import test from 'ava';
import { read } from './read.js';

const PAIRS = [
  ['a', '007'],
  ['é', 'x, "y"'],
];
const RECORDS = PAIRS.map(([key, value]) => ({ key, value }));
const NDJSON = RECORDS.map((record) => `${JSON.stringify(record)}\n`).join('');
const CSV = 'key,value\na,007\né,"x, ""y"""\n';
const base64 = (text: string): string => Buffer.from(text).toString('base64');
const KVS = PAIRS.map(([key, value]) => ({
  key: base64(key!),
  create_revision: 2,
  mod_revision: 2,
  version: 1,
  value: base64(value!),
}));
const ETCD = `{"header":{"cluster_id":14841639068965178418,"raft_term":2},"kvs":${JSON.stringify(KVS)},"count":2}`;

for (const [name, text] of Object.entries({
  NDJSON,
  'a JSON array': JSON.stringify(RECORDS, null, 2),
  'indented objects': RECORDS.map((record) => JSON.stringify(record, null, 2)).join('\n'),
  CSV,
  'CSV with semicolons, a title and blank rows': 'Report;\n\n Key ;VALUE;\n;;\na;007;\n\né;"x, ""y""";',
  'CSV with a space after each comma': 'key, value\na, 007\né, "x, ""y"""',
  TSV: 'key\tvalue\na\t007\né\tx, "y"\n',
  'an etcd response': ETCD,
  'etcd records': KVS.map((record) => JSON.stringify(record)).join('\n'),
})) {
  test(`${name}: every encoding, line end and compression gives the same pairs`, async (t) => {
    for (const ending of ['\n', '\r\n', '\r']) {
      const lines = text.replaceAll('\n', ending);
      const marked = `\ufeff${lines}`;
      const utf16 = Buffer.from(marked, 'utf16le');
      for (const bytes of [lines, marked, utf16, Buffer.from(utf16).swap16(), gzipSync(lines), gzipSync(utf16)])
        t.deepEqual((await read(bytes)).pairs, PAIRS);
      const unmarked = Buffer.from(lines, 'utf16le');
      t.deepEqual((await read(unmarked, { encoding: 'utf-16le' })).pairs, PAIRS);
      for (const bytes of [unmarked, Buffer.from(unmarked).swap16(), gzipSync(unmarked)])
        await t.throwsAsync(read(bytes), { message: /UTF-16 without a byte order mark.*--encoding/ });
    }
  });
}

test('expiry is imported, and an expired record is counted but not stored', async (t) => {
  const expiresAtMs = Date.now() + 3_600_000;
  const lines = [{ ttlMs: 500 }, { expiresAtMs }, { expiresAtMs: 1 }, { ttlMs: 0 }, {}];
  const { ttls, expired } = await read(JSON.stringify(lines.map((more, key) => ({ key, value: 1, ...more }))));
  t.deepEqual([ttls[0], ttls[2], ttls[3], expired], [500, undefined, undefined, 1]);
  t.true(ttls[1]! <= 3_600_000 && ttls[1]! >= expiresAtMs - Date.now());
  t.deepEqual((await read('key,value,ttlMs\na,1,500\nb,2,\n')).ttls, [500, undefined]);
});

test("an expiry time is converted by the cluster's time", async (t) => {
  t.deepEqual((await read('{"key":"a","value":1,"expiresAtMs":5000}', { nowMs: () => 1_000 })).ttls, [4_000]);
});

test('a line that is not a record causes a warning', async (t) => {
  const warnings = async (text: string): Promise<string> => (await read(text)).warnings;
  t.is(await warnings(NDJSON), '');
  t.regex(await warnings('Title\nkey,value\na,1\nkey,value\nb,2'), /Line 1 .*Line 4/s);
  t.regex(await warnings('key,value\na ,1\nTotal,1'), /line 2 has spaces.*Line 3 looks like a row of totals/s);
  t.regex(await warnings(''), /empty/);
});

test('--key stores whole records, and --types converts only the named columns', async (t) => {
  t.deepEqual((await read('{"id":7,"ttlMs":1}', { key: 'id', prefix: 'u/' })).pairs, [['u/7', { id: 7, ttlMs: 1 }]]);
  const types = new Map([
    ['n', 'number'],
    ['ok', 'boolean'],
    ['on', 'date'],
    ['doc', 'json'],
  ] as const);
  t.deepEqual((await read('id,n,ok,on,doc\n01,1.5,TRUE,2024-03-04,[1]\n02,,,,', { key: 'id', types })).pairs, [
    ['01', { id: '01', n: 1.5, ok: true, on: new Date('2024-03-04'), doc: [1] }],
    ['02', { id: '02', n: null, ok: null, on: null, doc: null }],
  ]);
  await t.throwsAsync(read('id;n;ok;on;doc\n1;1,5;;;', { key: 'id', types }), { message: /Line 2.*"n" holds "1,5"/ });
});

test('a legacy encoding is refused until it is named, even with --skip-invalid', async (t) => {
  for (const [encoding, cell, text] of [
    ['windows-1252', '\x93Ren\xe9\x94 \x80', '“René” €'],
    ['windows-1251', '\xec\xe8\xf0', 'мир'],
    ['shift_jis', '\x95\x5c', '表'],
    // Node's own decoder returns other characters for these two.
    ['euc-kr', '\x8c\x63', '똠'],
    ['big5', '\xfe\xfe', '秔'],
  ] as const)
    for (const content of [
      `key,value\na,${cell}\n`,
      `\n{"key":"a","value":"${cell}"}`,
      `[\n{"key":"a","value":"${cell}"}]`,
    ]) {
      const bytes = Buffer.from(content, 'latin1');
      const message = /line 2: it is not valid UTF-8.*--encoding/;
      await t.throwsAsync(read(bytes, { skipInvalid: true }), { code: 'INVALID_ARGUMENT', message });
      t.deepEqual((await read(bytes, { encoding })).pairs, [['a', text]]);
    }
});

test('text that is invalid in the named encoding is refused', async (t) => {
  const bytes = Buffer.from('key,value\na,\x95\n', 'latin1');
  await t.throwsAsync(read(bytes, { encoding: 'shift_jis' }), { message: /line 2.*not valid SHIFT_JIS.*--encoding/ });
});

test('UTF-16 that a shell appended to a UTF-8 file is refused', async (t) => {
  const bytes = Buffer.concat([Buffer.from(CSV), Buffer.from('b,2\r\n', 'utf16le')]);
  await t.throwsAsync(read(bytes), { message: /line 4.*UTF-16 without a byte order mark/ });
});

test('escapes of PostgreSQL that are not UTF-8 are refused', async (t) => {
  await t.throwsAsync(read('key\tvalue\na\t\\351\n', { quoting: 'postgres' }), {
    message: /Line 2.*escapes are not UTF-8/,
  });
});

test('unusable input is refused with its cause', async (t) => {
  for (const [input, message] of [
    [Buffer.from('REDIS0011\xfa\x09redis-ver', 'latin1'), /RDB file.*copy --from/],
    [gzipSync(NDJSON).subarray(0, -6), /gzip data is damaged/],
    ['// users\n[{"key":"a","value":1}]', /not JSON \(Unexpected "\/"\)/],
    ['[]', /nothing to import/],
    ['key,value\n', /nothing to import/],
    ['{"key":"a","value":1,"expiresAtMs":1700000000}', /nothing to import.*1 expired/],
    ['{"key":"a","value":1,"ttlMs":"5"}', /"ttlMs" must be/],
    ['{"id":"u1"}', /only "id".*--key/],
    ['id,name\n1,Ada', /"id", "name".*--key/],
    ['key,value,value\na,1,2', /Two columns/],
    ['key,value\na,"1\n2"\nb,1,5', /Line 4.*has 3/],
    ['key,value\na,1\nb,"2\nc,3', /Line 3.*never closed/],
    ['[{"key":"a","value":1},', /record 2.*ends early/],
    ['[{"key":"a","value":1} {"key":"b","value":1}]', /record 2.*not JSON/],
    ['[{"key":"a","value":1e999}]', /Record 1.*would come back/],
  ] as const)
    await t.throwsAsync(read(input), { code: 'INVALID_ARGUMENT', message });
  await t.throwsAsync(read('{"key":\n', { skipInvalid: true }), { message: /nothing to import.*1 invalid/ });
  t.is((await read('')).imported, 0);
});

test('--skip-invalid continues after a bad record in every format', async (t) => {
  for (const text of [`junk\n${NDJSON}`, JSON.stringify([{}, 5, ...RECORDS]), CSV.replace('\n', '\nshort\n')])
    t.deepEqual((await read(text, { skipInvalid: true })).pairs, PAIRS);
});

test('every reader refuses endless compressed input at its limit', async (t) => {
  t.timeout(120_000);
  function* endless(start: string, filler: string): Generator<Buffer> {
    yield gzipSync(start);
    const member = gzipSync(Buffer.alloc(1024 * 1024, filler));
    for (;;) yield member;
  }
  for (const [start, filler, message] of [
    ['{"key":"', 'x', /longer than 64 MiB/],
    ['[{"key":"', 'x', /longer than 64 MiB/],
    ['[{"key":[', '0,', /too many elements/],
    ['[{"key":', '[', /nested more than 1024/],
    ['key,value\na,"', 'x', /longer than 4 MiB/],
    [NDJSON, '\n', /blank lines/],
  ] as const)
    await t.throwsAsync(read(endless(start, filler)), { message });
  await t.throwsAsync(read(`{"key":"a","value":${'['.repeat(5_000)}`), { message: /nested at most 256/ });
  await t.throwsAsync(read(`{"key":"a","value":[${'0,'.repeat(4_200_000)}0]}`), { message: /too many elements/ });
});
