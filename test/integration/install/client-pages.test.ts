/** Checks the pages that the fulcrum-client package ships. */
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import test from 'ava';
import { CHECKOUT } from '../../docs/code-blocks.js';

const script = new URL('../../../../scripts/client-pages.mjs', import.meta.url);
const { clientPages } = (await import(script.href)) as { clientPages: () => Map<string, string> };
const pages = clientPages();
const allText = [...pages.values()].join('\n');

test('the package has every SDK page, with the client page as its README', (t) => {
  const expected = readdirSync(join(CHECKOUT, 'docs', 'sdk')).map((name) =>
    name === 'client.md' ? 'README.md' : name,
  );
  t.deepEqual([...pages.keys()], expected);
  t.regex(pages.get('README.md')!, /^# fulcrum-client\n/);
});

test('every relative link stays inside the package, and every page is linked', (t) => {
  const targets = Array.from(allText.matchAll(/\]\((?!https?:)([^)#]+)/g), ([, target = '']) => target);
  t.deepEqual([...new Set(targets)].sort(), [...pages.keys()].sort());
});

test('the samples import fulcrum-client, and the installation page still names the full package', (t) => {
  t.true(allText.includes("from 'fulcrum-client'"));
  t.false(allText.includes("from 'fulcrum-kv'"));
  t.regex(pages.get('installation.md')!, /`fulcrum-kv` contains/);
});
