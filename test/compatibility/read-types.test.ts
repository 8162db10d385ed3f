/** Compiles application programs against the built declarations. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import test from 'ava';
import ts from 'typescript';
import { CURRENT } from './release.js';

const FOLDER = join(CURRENT.folder, 'test', 'fixtures', 'programs');
const OPTIONS = { strict: true, module: ts.ModuleKind.NodeNext, lib: ['lib.esnext.d.ts'], types: ['node'] };
const [RELEASED, NARROWED] = [join(FOLDER, 'released-reads.ts'), join(FOLDER, 'narrowed-reads.ts')];
const ROWS = join(FOLDER, 'released-rows.ts');

// The programs are stored as text, so that the project's own compiler and lint settings do not apply to them.
const host = ts.createCompilerHost(OPTIONS);
host.readFile = (file) => readFileSync(file.startsWith(FOLDER) ? file.replace(/\.ts$/, '.txt') : file, 'utf8');
const program = ts.createProgram([RELEASED, NARROWED, ROWS], OPTIONS, host);

function errorsIn(file: string): string {
  return ts.formatDiagnostics(ts.getPreEmitDiagnostics(program, program.getSourceFile(file)), host);
}

test('a program that extends, implements, mocks or reassigns a GetResult still compiles', (t) => {
  t.is(errorsIn(RELEASED), '');
});

test('found narrows the value and version of every read, unless the value may be unchanged', (t) => {
  t.is(errorsIn(NARROWED), '');
});

test('a program that passes database rows to putMany, or reads a PutEntry, still compiles', (t) => {
  t.is(errorsIn(ROWS), '');
});
