/** Compiles application programs against the built declarations. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import test from 'ava';
import { projectOf, typeErrors } from '../docs/programs.js';
import { CURRENT } from './release.js';

const FOLDER = join(CURRENT.folder, 'test', 'fixtures', 'programs');
const OPTIONS = {
  strict: true,
  noUncheckedIndexedAccess: true,
  module: 'NodeNext',
  lib: ['ESNext'],
  types: ['node'],
  skipLibCheck: true,
  noEmit: true,
};
// The programs are stored as text, so that the project's own compiler and lint settings do not apply to them.
const PROGRAMS = [
  'released-reads.txt',
  'narrowed-reads.txt',
  'released-rows.txt',
  'released-transactions.txt',
  'narrowed-transactions.txt',
] as const;
const [RELEASED, NARROWED, ROWS, RELEASED_TRANSACTIONS, NARROWED_TRANSACTIONS] = PROGRAMS;

const project = await projectOf(
  PROGRAMS.map((name) => ({ location: name, language: 'ts', text: readFileSync(join(FOLDER, name), 'utf8') })),
);
// The two compilers limit recursive types differently, and applications use both.
const errors = [...(await typeErrors(project, OPTIONS)), ...(await typeErrors(project, OPTIONS, 'typescript'))];
await project.remove();

/** Returns the errors in this program, and those that belong to no program. */
function errorsIn(name: string): string {
  return errors.filter((error) => !PROGRAMS.some((other) => other !== name && error.startsWith(other))).join('\n');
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

test('a program that reassigns or mocks snapshots, changes or transaction views still compiles', (t) => {
  t.is(errorsIn(RELEASED_TRANSACTIONS), '');
});

test('deleted narrows a change, a snapshot has a result per key, and check takes scan items', (t) => {
  t.is(errorsIn(NARROWED_TRANSACTIONS), '');
});
