import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import test from 'ava';
import { CURRENT, RECORDINGS } from './release.js';
import { SURFACES } from './surface.js';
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

for (const [kind, list] of Object.entries(SURFACES)) {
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

test('the type check reports a missing export, option or literal, a changed type and a protected member', (t) => {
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
