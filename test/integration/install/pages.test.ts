/** Checks the pages that the two packages ship, without packing them. tarballs.release.test.ts checks the real ones. */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import test from 'ava';
import { CHECKOUT } from '../../docs/code-blocks.js';
import { deadLinks, filesOf } from './dead-links.js';

const script = new URL('../../../../scripts/client-pages.mjs', import.meta.url);
const { clientPages } = (await import(script.href)) as { clientPages: () => Map<string, string> };
const pages = clientPages();
const allText = [...pages.values()].join('\n');

test('no link in fulcrum-kv is dead', (t) => {
  const { files } = JSON.parse(readFileSync(join(CHECKOUT, 'package.json'), 'utf8')) as { files: string[] };
  const patterns = files.filter((entry) => !/^!?dist\//.test(entry)).map((entry) => entry.replace(/\/$/, '/**'));
  t.deepEqual(deadLinks(filesOf(CHECKOUT, ['README.md', ...patterns])), [], 'add these to "files" in package.json');
});

test('no link in fulcrum-client is dead', (t) => {
  t.deepEqual(deadLinks(new Map([...pages, ...filesOf(CHECKOUT, ['proto/*'])])), []);
});

test('the link check reports missing files, folders and headings', (t) => {
  const dead = ['c.md', 'b.md#two', '#one', '../do', '../../a.md'];
  const text = [...dead, 'b.md#one', '../docs', 'https://example.com'].map((target) => `[link](${target})`).join(' ');
  t.deepEqual(
    deadLinks(new Map(Object.entries({ 'docs/a.md': text, 'docs/b.md': '# One' }))),
    dead.map((target) => `docs/a.md: ${target}`),
  );
});

test('fulcrum-client has every SDK page and the page on levels, with the client page as its README', (t) => {
  const sdk = readdirSync(join(CHECKOUT, 'docs', 'sdk')).map((name) => (name === 'client.md' ? 'README.md' : name));
  t.deepEqual(
    [...pages.keys()].filter((name) => name.endsWith('.md')),
    [...sdk, 'policies.md'],
  );
  t.regex(pages.get('README.md')!, /^# fulcrum-client\n/);
});

test('every page of fulcrum-client is linked', (t) => {
  const isLinked = (name: string): boolean => !name.endsWith('.md') || allText.includes(`](${name}`);
  t.deepEqual(
    [...pages.keys()].filter((name) => !isLinked(name)),
    [],
  );
});

test('the samples import fulcrum-client, and the installation page still names the full package', (t) => {
  t.true(allText.includes("from 'fulcrum-client'"));
  t.false(allText.includes("from 'fulcrum-kv'"));
  t.regex(pages.get('installation.md')!, /`fulcrum-kv` contains/);
});
