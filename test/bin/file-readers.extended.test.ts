/** Encodings, limits and seeded properties of the readers of scenarios, cluster files and histories. */
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import test, { type ExecutionContext } from 'ava';
import { parseHistory, serializeHistory, type HistoryEvent } from '../../chaos/history.js';
import { parseJepsenRegisterLog } from '../../chaos/jepsen-log.js';
import { ACTION_USAGES } from '../../chaos/scenario/actions.js';
import { findScenario } from '../../chaos/scenario/load.js';
import { parseScenario } from '../../chaos/scenario/parse.js';
import { readClusterFile } from '../../src/adapters/cluster-file/cluster-file.js';
import { readHistoryFile } from '../../src/bin/history-file.js';
import { readJson } from '../../src/adapters/cluster-file/json-document.js';
import { parseClusterFile } from '../../src/adapters/cluster-file/cluster-json.js';
import { FulcrumError } from '../../src/core/errors.js';
import { fc } from '../property-testing.js';

const RUNS = { numRuns: 500 };

const SCENARIO = '# a comment\ntitle Café\nworkload register\npolicy pc-ec\nfrom 1s to 9s every 4s partition n1 | n2\n';
const CLUSTER = JSON.stringify({ name: 'c', nodes: [{ id: 'n1', address: 'a:1', http: 'a:2', folder: 'é' }] }, null, 2);
const EVENT: HistoryEvent = { type: 'invoke', process: 'p', time: 1, key: 'é', kind: 'get' };
const HISTORY = serializeHistory([
  EVENT,
  { ...EVENT, type: 'ok', value: null, receipt: { guarantee: 'linearizable' } },
]);
const LOG = 'starting\nINFO  jepsen.util - 0\t:invoke\t:cas\t[3 1]\nINFO  jepsen.util - 0\t:ok\t:cas\t[3 1]\n';

async function fileWith(t: ExecutionContext, content: string | Uint8Array): Promise<string> {
  const folder = await mkdtemp(join(tmpdir(), 'fulcrum-readers-'));
  t.teardown(() => rm(folder, { recursive: true, force: true }));
  await writeFile(join(folder, 'input'), content);
  return join(folder, 'input');
}

const utf16 = (text: string): Buffer => Buffer.from(text, 'utf16le');

const READERS = [
  ['scenario', SCENARIO, findScenario, (text: string) => parseScenario('input', text)],
  [
    'cluster file',
    CLUSTER,
    async (file: string) => (await readClusterFile(file))?.topology,
    (text: string) => parseClusterFile(text, 'input'),
  ],
  ['history', HISTORY, readHistoryFile, parseHistory],
  ['Jepsen log', LOG, readHistoryFile, parseJepsenRegisterLog],
] as const;

const piece = fc.oneof(
  fc.string({ unit: 'binary', maxLength: 4 }),
  fc.constantFrom('{', '}', '[', ']', '"', '\\', ',', ':', '\n', ' ', '#', '|', 'null', '1e999', '__proto__'),
);
const edits = fc.array(fc.tuple(fc.nat(), fc.nat(8), piece), { minLength: 1, maxLength: 4 });

for (const [name, clean, read, parse] of READERS) {
  test(`a ${name} reads the same with CRLF, a BOM and in UTF-16`, async (t) => {
    const windows = `\ufeff${clean.replaceAll('\n', '\r\n')}`;
    for (const content of [windows.slice(1), windows, utf16(windows), utf16(windows).swap16()])
      t.deepEqual(await read(await fileWith(t, content)), parse(clean));
  });

  test(`a ${name} that is not valid text is refused with the cause`, async (t) => {
    for (const [content, cause] of [
      [Buffer.from(`${clean}é`, 'latin1'), 'not valid UTF-8'],
      [utf16(clean), 'UTF-16 without a byte order mark'],
      [utf16(clean).swap16(), 'UTF-16 without a byte order mark'],
      [utf16(`\ufeff${clean}`).subarray(0, -1), 'not valid UTF-16LE'],
      [utf16(`\ufeff${clean}\ud800`).swap16(), 'not valid UTF-16BE'],
    ] as const) {
      const message = new RegExp(`${cause}.*Save it as UTF-8`);
      await t.throwsAsync(read(await fileWith(t, content)), { code: 'INVALID_ARGUMENT', message });
    }
  });

  test(`a damaged ${name} is either read or refused as INVALID_ARGUMENT`, async (t) => {
    const holds = fc.property(edits, (changes) => {
      const text = changes.reduce((before: string, [place, removed, added]) => {
        const at = place % (before.length + 1);
        return before.slice(0, at) + added + before.slice(at + removed);
      }, clean);
      try {
        parse(text);
        return true;
      } catch (error) {
        return error instanceof FulcrumError && error.code === 'INVALID_ARGUMENT';
      }
    });
    await t.notThrowsAsync(fc.assert(holds, RUNS));
  });
}

test('the JSON reader agrees with JSON.parse', async (t) => {
  const holds = fc.property(fc.jsonValue({ maxDepth: 6, stringUnit: 'binary' }), fc.nat(4), (value, indent) => {
    const text = JSON.stringify(value, null, indent);
    t.deepEqual(readJson(text).value, JSON.parse(text));
  });
  await fc.assert(holds, RUNS);
});

test('a history survives writing and reading, whatever its strings contain', async (t) => {
  const text = fc.array(piece, { size: 'medium' }).map((pieces) => pieces.join(''));
  const event = fc.record({ key: text, value: text, time: fc.nat() }).map((fields) => ({ ...EVENT, ...fields }));
  const holds = fc.property(fc.array(event, { maxLength: 3 }), (events) => {
    t.deepEqual(parseHistory(serializeHistory(events)), events);
  });
  await fc.assert(holds, RUNS);
});

test('spacing, comments and line ends do not change a scenario', async (t) => {
  const step = fc.tuple(fc.nat(60), fc.constantFrom(...ACTION_USAGES.map((usage) => usage.replace(/[[\]]/g, ''))));
  const space = fc.constantFrom(' ', '\t', '   ', '\u00a0');
  const end = fc.constantFrom('\n', '\r\n', '\r', ' # why\r\n', ' \n');
  const holds = fc.property(fc.array(step, { minLength: 1 }), space, end, (steps, gap, ending) => {
    const lines = [
      'title T',
      'zones ZONE',
      'workload register large-values',
      ...steps.map(([second, action]) => `at ${second}s ${action}`),
    ];
    const scenario = parseScenario('s', lines.map((line) => line.replaceAll(' ', gap) + ending).join(''));
    t.is(scenario.steps.length, steps.length);
    t.deepEqual(scenario, parseScenario('s', lines.join('\n')));
  });
  await fc.assert(holds, RUNS);
});

test('scenarios and cluster files beyond their limits are refused', async (t) => {
  for (const read of [findScenario, readClusterFile])
    await t.throwsAsync(read('/dev/zero'), { code: 'INVALID_ARGUMENT', message: /limit of 1 MiB/ });
  t.throws(() => parseClusterFile('['.repeat(1e6), 'c'), { message: /beyond 32 levels/ });
  t.throws(() => parseClusterFile(`[${'0,\n'.repeat(300_000)}`, 'c'), { message: /line 300001: unexpected end/ });
  const refused = (lines: string, message: RegExp) => t.throws(() => parseScenario('s', SCENARIO + lines), { message });
  refused('x'.repeat(5_000), /s:6: the line is longer than 4096/);
  refused('from 0s to 1s every 1ms heal\n'.repeat(101), /more than 100000 steps/);
  refused('from 0s to 1s every 1ms add', /adds more than 100 nodes/);
  refused(`at 1s slow-disk n1 ${'9'.repeat(400)}s`, /invalid action/);
  refused('at 1s policy AP', /PA\/EC .* PA\/EL/);
});

test('a history beyond its limits, or in another format, is refused with the cause', async (t) => {
  await t.throwsAsync(readHistoryFile(await fileWith(t, HISTORY), 100), { message: /is larger than.*NODE_OPTIONS/ });
  t.throws(() => parseHistory(`{"receipt":${'['.repeat(1e6)}`), { message: /line 1.*more than 32 levels/ });
  await t.throwsAsync(readHistoryFile(await fileWith(t, gzipSync(HISTORY))), { message: /gzip/ });
  await t.throwsAsync(readHistoryFile(await fileWith(t, JSON.stringify([EVENT]))), { message: /JSON array/ });
});
