import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import test from 'ava';
import { COMMANDS } from '../../src/bin/commands.js';
import { buildFullProgram } from '../../src/bin/program.js';
import { CURRENT, RECORDINGS } from './release.js';
import { commandsAndFlags, SURFACES } from './surface.js';
import { TypeSurface, type ExportShape } from './type-surface.js';

const types = new TypeSurface(CURRENT.entries);

/** Returns the public names of one kind that were recorded for these releases. */
function recorded(file: string, releases = readdirSync(RECORDINGS)): string[] {
  return releases.flatMap((name) =>
    readFileSync(join(RECORDINGS, name, file), 'utf8')
      .trim()
      .split('\n'),
  );
}

/** Formats each command's help in this process, because there are too many commands to start a process for each. */
async function currentCommands(): Promise<string[]> {
  const program = await buildFullProgram(COMMANDS);
  return commandsAndFlags((path) =>
    path.reduce((parent, name) => parent.commands.find((one) => one.name() === name)!, program).helpInformation(),
  );
}

const surfaces: typeof SURFACES = { ...SURFACES, commands: currentCommands };

for (const [kind, list] of Object.entries(surfaces)) {
  test(`${kind}: every public name from an earlier release still exists`, async (t) => {
    const current = new Set(await list(CURRENT));
    t.deepEqual(
      recorded(`${kind}.txt`).filter((line) => !current.has(line)),
      [],
    );
  });
}

/** Changes that cannot be undone without breaking the programs of another release. */
const ACCEPTED_TYPE_CHANGES = [
  // `Parameters` shows an entry's options as `any`, which fits the programs of every release. See released-rows.txt.
  /^0\.[345]\.0: \. type (Client|Collection)\.putMany\(0\)<0>\.(ttlMs|opId|expect|keepExpiry)(\+=unknown|=null)$/,
  // `Parameters` shows the null cursor of 0.3.0.
  /^(fd80d53|0\.2\.0): \. type (Client|Collection)\.page\(0\)\.cursor\+=null$/,
  // Programs get these objects from the chaos package, and later releases read the new members.
  /^(fd80d53|0\.2\.0): \.\/chaos type RecordedClient\+\.\w+$/,
  /^fd80d53: \.\/chaos value \w+Scenarios?\(\)(<0>)*\+\.(zones|zoneLatency|clients|late)$/,
];

test('types: every released type, member and parameter still exists, and none is wider', (t) => {
  const changes = readdirSync(RECORDINGS).flatMap((release) => {
    const shapes = recorded('types.jsonl', [release]).map((line) => JSON.parse(line) as ExportShape);
    return types.breakingChanges(shapes).map((change) => `${release}: ${change}`);
  });
  t.deepEqual(
    changes.filter((change) => !ACCEPTED_TYPE_CHANGES.some((accepted) => accepted.test(change))),
    [],
  );
});

test('the type check reports a missing export, option or literal, a changed type and a private member', (t) => {
  const changes = types.breakingChanges([
    ['. type Gone', {}],
    ['. type Level', { "='ONE'": {}, "='TWO'": {} }],
    [
      '. type Client',
      {
        '.put': { '(2)': { '=undefined': {}, '.gone': {}, '.ttlMs': { '=string': {}, '=undefined': {} } } },
        '.dispatch': {},
      },
    ],
  ]);
  t.deepEqual(changes, [
    '. type Gone',
    ". type Level='TWO'",
    '. type Client.put(2).gone',
    '. type Client.put(2).ttlMs=string',
    '. type Client.put(2).ttlMs+=number',
    '. type Client.dispatch',
  ]);
});

test('the type check reports a wider member and a new required one, also in a type that replaced an export', (t) => {
  const changes = types.breakingChanges([
    ['. type PutOptions', { '.key': {}, '.existed': { '=boolean': {} }, '.receipt': {} }],
    ['. type Client', { '.put': { '()': { '<0>': { '@. type PutOptions': {} } } } }],
  ]);
  t.deepEqual(
    changes.filter((change) => change.startsWith('. type Client')),
    ['. type Client.put()<0>.existed+=undefined', '. type Client.put()<0>+.version'],
  );
});
