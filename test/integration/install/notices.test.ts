/** The build output contains the notices of the third-party code that it bundles. */
import { readFileSync } from 'node:fs';
import test from 'ava';

const built = (path: string): string => readFileSync(new URL(`../../../src/${path}`, import.meta.url), 'utf8');

test('the Lua runtime comes with the notices of Lua, Emscripten and musl', (t) => {
  const notices = built('edge/redis/scripting/lua/RUNTIME_NOTICES.txt');
  for (const holder of [/1994-2012 Lua\.org/, /Emscripten authors/, /Rich Felker/]) t.regex(notices, holder);
});

test('every package in a bundle has a notice', (t) => {
  for (const bundle of ['node-process', 'node-command', 'whole', 'quick']) {
    const modules = built(`bin/${bundle}.cjs`).matchAll(/^\/\/ \S*node_modules\/((?:@[^/]+\/)?[^/]+)/gm);
    const lines = built(`bin/${bundle}.licenses.txt`).split('\n');
    for (const name of new Set(Array.from(modules, (match) => match[1]!))) t.true(lines.includes(name), name);
  }
});
