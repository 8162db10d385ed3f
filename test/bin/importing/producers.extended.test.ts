/** Imports files that other programs write. Those of psql and pandas are recordings. */
import { execFileSync, spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import test from 'ava';
import { fixture } from '../../fixtures/fixture.js';
import { read } from './read.js';

const isInstalled = (program: string): boolean => spawnSync(program, ['--version']).status === 0;
const withPython = isInstalled('python3') ? test : test.skip;
const withSqlite = isInstalled('sqlite3') ? test : test.skip;

const key = 'id';
const BIG = 9007199254740993n;
const NAMES = ['"open', 'Zoë, 😀', '', '27"', 'a\nb\tc', ' C:\\new ', '"both"', 'x\r\ny'];
const ROWS = NAMES.map((name, at) => ({ id: String(at), name }));
const PAIRS = ROWS.map((row) => [row.id, row]);

function python(code: string): Buffer {
  const program = `import csv, json, sys\nsys.stdout.reconfigure(newline='')\nrows = json.load(sys.stdin)\n${code}`;
  return execFileSync('python3', ['-X', 'utf8', '-c', program], { input: JSON.stringify(ROWS) });
}

function sqlite(mode: string, query: string): Buffer {
  return execFileSync('sqlite3', [':memory:', '.headers on', `.mode ${mode}`, query]);
}

function recorded(name: string): Buffer {
  return readFileSync(fixture(`import/${name}.txt`));
}

for (const dialect of ['excel', 'excel-tab', 'unix'])
  withPython(`Python's csv module, dialect ${dialect}`, async (t) => {
    const code = `w = csv.DictWriter(sys.stdout, ['id', 'name'], dialect='${dialect}'); w.writeheader(); w.writerows(rows)`;
    t.deepEqual((await read(python(code), { key })).pairs, PAIRS);
  });

for (const [layout, code, options] of [
  ['lines', 'for r in rows: print(json.dumps(r))', { key }],
  ['an array', 'print(json.dumps(rows, indent=2, ensure_ascii=False))', { key }],
  ['a wrapped array', "print(json.dumps({'count': 9, 'rows': rows}))", { key, records: 'rows' }],
  ['a map', "print(json.dumps({r['id']: r for r in rows}))", { format: 'map' }],
] as const)
  withPython(`Python's json module, ${layout}`, async (t) => {
    const file = python(`rows.append({'id': ${BIG}, 'n': [float('nan'), float('-inf'), 0.1 + 0.2]})\n${code}`);
    const { pairs } = await read(file, options);
    t.deepEqual(pairs, [...PAIRS, [String(BIG), { id: BIG, n: [NaN, -Infinity, 0.1 + 0.2] }]]);
  });

withSqlite('sqlite3 in the modes csv, json, tabs and list', async (t) => {
  const select = (count: number): string =>
    ROWS.slice(0, count)
      .map(({ id, name }) => `SELECT '${id}' AS id, '${name}' AS name`)
      .join(' UNION ALL ');
  for (const mode of ['csv', 'json']) t.deepEqual((await read(sqlite(mode, select(8)), { key })).pairs, PAIRS);
  // The other modes cannot represent a line break.
  t.deepEqual((await read(sqlite('tabs', select(4)), { key, quoting: 'none' })).pairs, PAIRS.slice(0, 4));
  t.deepEqual((await read(sqlite('list', select(4)), { key, quoting: 'none' })).pairs, PAIRS.slice(0, 4));
  const times = sqlite('csv', "SELECT 'a' AS key, datetime(60, 'unixepoch') AS value");
  await t.throwsAsync(read(times, { types: new Map([['value', 'date']]) }), { message: /use the type utc/ });
  t.deepEqual((await read(times, { types: new Map([['value', 'utc']]) })).pairs, [['a', new Date(60_000)]]);
});

test('psql: COPY as CSV and as text, JSON, and unaligned output', async (t) => {
  const types = new Map(Object.entries({ id: 'number', at: 'date', ok: 'boolean', price: 'number' } as const));
  const pairs = (first: unknown, second: unknown): [string, unknown][] => [
    [String(BIG), { id: BIG, name: '"Zoë, C:\\new', at: first, ok: true, price: 1.5 }],
    ['2', { id: 2, name: 'two\nlines\t27"', at: second, ok: false, price: null }],
  ];
  const withDates = pairs(new Date('2024-03-04T10:00:00.250Z'), new Date('1900-01-01'));
  t.deepEqual((await read(recorded('psql-copy-csv'), { key, types })).pairs, withDates);
  t.deepEqual((await read(recorded('psql-copy-text'), { key, types, quoting: 'postgres' })).pairs, withDates);
  await t.throwsAsync(read(recorded('psql-copy-text'), { key }), { message: /--quoting postgres/ });
  const withText = pairs('2024-03-04T15:30:00.25+05:30', '1900-01-01T05:21:10+05:21:10');
  t.deepEqual((await read(recorded('psql-json-agg'), { key })).pairs, withText);
  await t.throwsAsync(read(recorded('psql-json-object'), { key }), { message: /use --records "items"/ });
  t.deepEqual((await read(recorded('psql-json-object'), { key, records: 'items' })).pairs, withText);
  const unaligned = await read(recorded('psql-unaligned'), { key });
  t.is(unaligned.stored, 2);
  t.regex(unaligned.warnings, /Line 4 is a row count/);
});

test('pandas: the index column gets a name, and can be the key', async (t) => {
  const { pairs, warnings } = await read(recorded('pandas-csv'), { key });
  t.deepEqual(pairs, [
    ['7', { column1: '0', id: '7', price: '1.5' }],
    ['8', { column1: '1', id: '8', price: '' }],
  ]);
  t.regex(warnings, /without a name.*"column1"/);
  t.deepEqual(
    (await read(recorded('pandas-csv'), { key: 'column1' })).pairs.map(([name]) => name),
    ['0', '1'],
  );
});
