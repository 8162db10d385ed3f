/** Checks the reference tables of docs/sdk against the code. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import test from 'ava';
import { settingsOf } from '../../src/client/calls/settings.js';
import { ERROR_CODES } from '../../src/core/errors.js';
import { connect, type ConnectOptions } from '../../src/index.js';
import { CHECKOUT } from './code-blocks.js';

const NODES = [{ address: '127.0.0.1:7401' }];

/** Returns the first two columns of the table directly under a heading. */
function tableOf(page: string, heading: string): Map<string, string> {
  const sections = readFileSync(join(CHECKOUT, 'docs', 'sdk', page), 'utf8').split(/^#+ /m);
  const section = sections.find((text) => text.startsWith(`${heading}\n`)) ?? '';
  const rows = section.matchAll(/^\| `(\w+)` +\| (.*?) +\|/gm);
  return new Map(Array.from(rows, ([, name = '', cell = '']) => [name, cell]));
}

/** Parses a cell of a "Default" column. Returns undefined for a description, such as "None". */
function parseDefault(cell: string): unknown {
  if (cell.startsWith('`')) return JSON.parse(cell.slice(1, -1).replaceAll("'", '"'));
  if (!/^\d/.test(cell)) return undefined;
  return Number.parseInt(cell.replaceAll(',', ''), 10) * (cell.endsWith(' MiB') ? 2 ** 20 : 1);
}

test('the options table lists exactly the options that connect accepts', async (t) => {
  const error = await t.throwsAsync(connect({ noSuchOption: true } as ConnectOptions), { code: 'INVALID_ARGUMENT' });
  const [, accepted = ''] = error.message.split('the valid options are ');
  t.deepEqual([...tableOf('client.md', 'Options').keys()].sort(), accepted.split(', ').sort());
});

test('the options table gives the defaults of the client', (t) => {
  const defaults = settingsOf({}, NODES);
  const table = tableOf('client.md', 'Options');
  // connect() applies these defaults itself, before there is a client.
  t.true(table.delete('waitForReadyMs') && table.delete('allowPlaintext'));
  for (const [name, cell] of table) {
    if (cell === 'On') t.notDeepEqual(settingsOf({ [name]: false }, NODES), defaults, name);
    else t.deepEqual(parseDefault(cell), Reflect.get(defaults, name), name);
  }
});

test('the near cache table lists exactly its options and their defaults', (t) => {
  const rows = Array.from(tableOf('reads.md', 'Cache options'), ([name, cell]) => [name, parseDefault(cell)] as const);
  t.deepEqual(Object.fromEntries(rows), { ...settingsOf({ nearCache: {} }, NODES).nearCache });
});

test('the error table lists exactly the error codes', (t) => {
  t.deepEqual([...tableOf('errors.md', 'Codes').keys()].sort(), ERROR_CODES.toSorted());
});
