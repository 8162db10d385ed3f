/** Asks the TypeScript language service what an application's editor shows for a `Client`. */
import test from 'ava';
import ts from 'typescript';
import { Client, INTERNAL } from '../../src/client/client.js';
import { projectOf } from '../docs/programs.js';

const NAMES = Object.keys(INTERNAL);
const PROGRAM = `
  import { connect } from 'fulcrum-kv';
  const client = await connect();
  await client.put('key', 1);
  for await (const keys of client.listKeys({ pageSize: 1 })) keys.join();
  export const members = [${NAMES.map((name) => `client.${name}`).join(', ')}];
  for (const reader of [client, client.session(), client.collection('user/')]) await reader.get('key');
`;
const OPTIONS: ts.CompilerOptions = {
  strict: true,
  noUncheckedIndexedAccess: true,
  noPropertyAccessFromIndexSignature: true,
  checkJs: true,
  module: ts.ModuleKind.NodeNext,
  lib: ['lib.esnext.d.ts'],
  types: [],
};

const project = await projectOf([
  { location: 'TypeScript', language: 'ts', text: PROGRAM },
  { location: 'JavaScript', language: 'js', text: PROGRAM },
]);
test.after.always(() => project.remove());

const service = ts.createLanguageService({
  ...ts.sys,
  useCaseSensitiveFileNames: () => ts.sys.useCaseSensitiveFileNames,
  getCompilationSettings: () => OPTIONS,
  getDefaultLibFileName: ts.getDefaultLibFilePath,
  getScriptFileNames: () => project.programs.map(({ source }) => source),
  getScriptVersion: () => '1',
  getScriptSnapshot: (path) => ts.ScriptSnapshot.fromString(ts.sys.readFile(path) ?? ''),
});

for (const { location, source } of project.programs) {
  test(`${location}: an editor suggests the public members of a client, and no internal one`, (t) => {
    const preferences = { includeCompletionsWithInsertText: true };
    const { entries } = service.getCompletionsAtPosition(source, PROGRAM.indexOf('put('), preferences)!;
    const suggested = entries.map(({ name }) => name);
    for (const name of ['get', 'put', 'transaction', 'scan']) t.true(suggested.includes(name), name);
    for (const name of [...NAMES, 'dispatch']) t.false(suggested.includes(name), name);
  });

  test(`${location}: a program that uses the internal members, or get on a union, still compiles`, (t) => {
    t.deepEqual(
      service.getSemanticDiagnostics(source).map(({ messageText }) => messageText),
      [],
    );
  });
}

test('the internal members keep their names at run time', (t) => {
  for (const name of NAMES) t.true(name in Client.prototype, name);
});
