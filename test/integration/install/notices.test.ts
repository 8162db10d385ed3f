/** The build output contains the notices of the third-party code that it bundles. */
import { readFileSync } from 'node:fs';
import test from 'ava';

const built = (path: string): string => readFileSync(new URL(`../../../src/${path}`, import.meta.url), 'utf8');

test('every package in a bundle has a notice', (t) => {
  for (const bundle of ['node-process', 'node-command', 'whole', 'quick']) {
    const modules = built(`bin/${bundle}.cjs`).matchAll(/^\/\/ \S*node_modules\/((?:@[^/]+\/)?[^/]+)/gm);
    const lines = built(`bin/${bundle}.licenses.txt`).split('\n');
    for (const name of new Set(Array.from(modules, (match) => match[1]!))) t.true(lines.includes(name), name);
  }
});
