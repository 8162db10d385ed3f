/** Compiles application programs against the built declarations. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import test from 'ava';
import { CHECKOUT } from '../docs/code-blocks.js';
import { projectOf, typeErrors } from '../docs/programs.js';

const FOLDER = join(CHECKOUT, 'test', 'fixtures', 'programs');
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
const TITLES = {
  'mocked-reads.txt': 'a program can extend, implement, mock or reassign a GetResult',
  'narrowed-reads.txt': 'found narrows the value and version of every read, unless the value may be unchanged',
  'narrowed-transactions.txt': 'deleted narrows a change, a snapshot has a result per key, and check takes scan items',
  'rows.txt': 'putMany takes database rows with null columns, and the type of an entry follows allSettled',
  'internal-members.txt': 'the declarations omit the internal members of a client',
};
const PROGRAMS = Object.keys(TITLES);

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

for (const [name, title] of Object.entries(TITLES))
  test(title, (t) => {
    t.is(errorsIn(name), '');
  });
