import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import test from 'ava';
import { ignoreInGit } from '../../../src/adapters/disk/git-ignore.js';
import { fc } from '../../property-testing.js';

test("a pattern is added once, after the user's lines, unless they have or negate it", async (t) => {
  const folder = await mkdtemp(join(tmpdir(), 'fulcrum-ignore-'));
  t.teardown(() => rm(folder, { recursive: true }));
  const file = join(folder, '.gitignore');
  const line = fc.constantFrom('dist/', '# *.key', '', 'café', '*.key', '!*.key', 'a*.key');
  await fc.assert(
    fc.property(fc.array(line, { maxLength: 4 }), fc.constantFrom('\n', '\r\n'), async (lines, lineEnd) => {
      await writeFile(file, lines.join(lineEnd));
      await ignoreInGit(folder, '*.key');
      await ignoreInGit(folder, '*.key');
      const text = await readFile(file, 'utf8');
      t.true(text.startsWith(lines.join(lineEnd)));
      const added = lines.includes('*.key') || lines.includes('!*.key') ? [] : ['*.key'];
      t.deepEqual(text.split(/\r?\n/).filter(Boolean), [...lines.filter(Boolean), ...added]);
    }),
  );
});
