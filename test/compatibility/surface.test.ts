import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import test from 'ava';
import { COMMANDS } from '../../src/bin/commands.js';
import { buildFullProgram } from '../../src/bin/program.js';
import { CURRENT, RECORDINGS } from './release.js';
import { commandsAndFlags, SURFACES } from './surface.js';
import { TypeSurface, type ExportShape } from './type-surface.js';

const types = new TypeSurface(CURRENT.entries);

/** Returns the public names of one kind that were recorded for all earlier releases. */
function recorded(file: string): string[] {
  return readdirSync(RECORDINGS).flatMap((name) =>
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

test('types: every released type, member and parameter still exists', (t) => {
  t.deepEqual(types.missing(recorded('types.jsonl').map((line) => JSON.parse(line) as ExportShape)), []);
});

test('the type check reports a missing export, option or literal, a changed type and a private member', (t) => {
  const missing = types.missing([
    ['. type Gone', {}],
    ['. type Level', { "='ONE'": {}, "='TWO'": {} }],
    ['. type Client', { '.put': { '(2)': { '.gone': {}, '.ttlMs': { '=string': {} } } }, '.dispatch': {} }],
  ]);
  t.deepEqual(missing, [
    '. type Gone',
    ". type Level='TWO'",
    '. type Client.put(2).gone',
    '. type Client.put(2).ttlMs=string',
    '. type Client.dispatch',
  ]);
});
