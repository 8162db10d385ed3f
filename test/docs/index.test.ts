/** Checks that the index of the manual and the folder READMEs omit nothing. */
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import test from 'ava';
import { CHECKOUT, pages } from './code-blocks.js';

const read = (path: string) => readFileSync(CHECKOUT + path, 'utf8');
const foldersIn = (path: string) =>
  readdirSync(CHECKOUT + path, { withFileTypes: true })
    .filter((entry) => entry.isDirectory())
    .map(({ name }) => name);

test('the index links to every page of the manual', (t) => {
  const index = read('docs/README.md');
  const names = pages().flatMap(({ name }) => /^docs\/(.*)/.exec(name)?.[1] ?? []);
  t.deepEqual(
    names.filter((name) => !index.includes(`](${name})`)),
    ['README.md'],
  );
});

test("a folder's README links to each of its subfolders", (t) => {
  const folders = ['chaos', 'cluster', ...foldersIn('src').map((name) => `src/${name}`)];
  const omitted = folders.flatMap((folder) => {
    const readme = `${folder}/README.md`;
    if (!existsSync(CHECKOUT + readme)) return [readme];
    return foldersIn(folder)
      .filter((name) => !new RegExp(`\\]\\(${name}[/)]`).test(read(readme)))
      .map((name) => `${folder}/${name}`);
  });
  t.deepEqual(omitted, []);
});
