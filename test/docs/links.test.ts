/** Checks that links resolve, and that every document cited in a page, comment or proto is in the repository. */
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { posix } from 'node:path';
import test from 'ava';
import { CHECKOUT } from './code-blocks.js';

const FOLDERS = ['.ci', 'bench', 'chaos', 'cluster', 'docs', 'examples', 'proto', 'scripts', 'src', 'test'];
const CODE_BLOCK = /^ *```.*?^ *```$/gms;
const RELATIVE_LINK = /\[[^\]]+\]\((?!https?:)([^)#]*)#?([^)]*)\)/g;
const SLASH_COMMENT = /(?<=^|\s)(?:\/\*[^]*?\*\/|\/\/.*)/gm;
const HASH_COMMENT = /(?<=^|\s)#.*/gm;
const DOCUMENT = /(?<![\w./-])([\w./-]*\w\.md)\b(?:#([\w-]+))?/g;
/** Matches text that is not a citation of a repository document: URLs, and output files named in command lines. */
const NOT_A_CITATION = /https?:\/\/\S+|--markdown \S+/g;

const paths = new Set([
  ...readdirSync(CHECKOUT),
  ...FOLDERS.flatMap((folder) =>
    readdirSync(CHECKOUT + folder, { recursive: true, encoding: 'utf8' }).map(
      (path) => `${folder}/${path.replaceAll('\\', '/')}`,
    ),
  ),
]);

const read = (path: string): string => readFileSync(CHECKOUT + path, 'utf8');

/** Omits the files that a user has saved in the root of the clone, as the formatter does. */
const projectPaths = [...paths].filter((path) => path.includes('/') || read('.oxfmtrc.json').includes(`"!/${path}"`));

/** Returns the text of a page without its code blocks, or the comments of a source file. */
function proseOf(path: string, load = read): string {
  if (path.endsWith('.md')) return load(path).replaceAll(CODE_BLOCK, '');
  if (/\.(ts|m?js|proto|css)$/.test(path)) return load(path).match(SLASH_COMMENT)?.join('\n') ?? '';
  if (/\.(ya?ml|service|sh)$|Containerfile$|^\.ci\//.test(path))
    return load(path).match(HASH_COMMENT)?.join('\n') ?? '';
  return '';
}

/** Returns the anchors that GitHub generates for a page's headings. */
function anchorsOf(path: string): string[] {
  return [...proseOf(path).matchAll(/^#+ (.*)$/gm)].map(([, title = '']) =>
    title
      .toLowerCase()
      .replaceAll(/[^\w\- ]/g, '')
      .replaceAll(' ', '-'),
  );
}

const hasAnchor = (path: string, anchor = ''): boolean => anchor === '' || anchorsOf(path).includes(anchor);

/** Returns the cited documents that are not found from the file's folder, the repository root or docs/. */
function brokenCitations(path: string, load = read): string[] {
  const prose = proseOf(path, load).replaceAll(NOT_A_CITATION, '');
  return [...prose.matchAll(DOCUMENT)]
    .filter(([, document = '', anchor]) => {
      const candidates = [posix.dirname(path), '.', 'docs'].map((folder) => posix.join(folder, document));
      return !candidates.some((target) => paths.has(target) && hasAnchor(target, anchor));
    })
    .map(([citation]) => `${path}: ${citation}`);
}

test('every relative link points to an existing file and heading', (t) => {
  const pages = projectPaths.filter((path) => path.endsWith('.md'));
  const links = pages.flatMap((page) =>
    [...proseOf(page).matchAll(RELATIVE_LINK)].map(([text, path = '', anchor]) => ({
      label: `${page}: ${text}`,
      target: path === '' ? page : posix.join(posix.dirname(page), path),
      anchor,
    })),
  );
  const broken = links.filter(
    ({ target, anchor }) => target.startsWith('..') || !existsSync(CHECKOUT + target) || !hasAnchor(target, anchor),
  );
  t.true(links.length > 30);
  t.deepEqual(
    broken.map(({ label }) => label),
    [],
  );
});

test('every document cited in a page, comment or proto is in the repository', (t) => {
  t.deepEqual(
    projectPaths.flatMap((path) => brokenCitations(path)),
    [],
  );
});

test('the citation check reports missing documents, missing headings and paths outside the repository', (t) => {
  for (const cited of ['MISSING.md', 'docs/internals/testing.md#missing', '../../README.md']) {
    const samples = {
      'src/a.ts': `/**\n * See ${cited}.\n */`,
      'proto/a.proto': `string key = 1; // ${cited} rule 2`,
      'examples/a.yaml': `# ${cited}`,
      'docs/a.md': `See \`${cited}\`.`,
    };
    for (const [path, text] of Object.entries(samples))
      t.deepEqual(
        brokenCitations(path, () => text),
        [`${path}: ${cited}`],
      );
  }
});

test('the citation check accepts existing documents, URLs and file names in code', (t) => {
  const text = `write('result.md'); // docs/internals/testing.md, https://example.com/other.md`;
  t.deepEqual(
    brokenCitations('src/a.ts', () => text),
    [],
  );
});
