import { fileURLToPath } from 'node:url';
import test from 'ava';
import { printable, styled } from '../../../src/bin/terminal/printable.js';
import { displayKey, truncateLine } from '../../../src/bin/terminal/terminal-text.js';
import { textTable } from '../../../src/bin/terminal/text-table.js';
import { readSources } from '../../architecture/sources.js';
import { fc } from '../../property-testing.js';

const range = (first: number, last: number) => Array.from({ length: last - first + 1 }, (_, at) => first + at);
const CONTROLS = [range(0, 8), range(0xb, 0x1f), range(0x7f, 0x9f), 0x61c, 0x200e, 0x200f, range(0x2028, 0x202e)]
  .concat(range(0x2066, 0x2069))
  .flat()
  .map((code) => String.fromCharCode(code));

test('every control character is escaped, and other text is unchanged', (t) => {
  for (const control of CONTROLS) t.regex(printable(`a${control}b`), /^a\\u[0-9a-f]{4}b$/);
  const text = 'größe\t👩‍👩‍👧 שלום \\ "\r\n\n';
  t.is(printable(text), text);
});

test("only the command's own colour codes take effect", (t) => {
  t.is(printable(styled('\u001b[31mx', 31, 39)), '\u001b[31m\\u001b[31mx\u001b[39m');
});

test('printed JSON and quoted keys parse to the original text', async (t) => {
  const texts = fc.string({ unit: fc.constantFrom(...CONTROLS, '\n', '\t', '\\', '"', 'u', '😀') });
  await fc.assert(
    fc.property(texts, (text) => {
      t.deepEqual(JSON.parse(printable(JSON.stringify({ [text]: text }, null, 2))), { [text]: text });
      const shown = displayKey(text);
      t.is(shown.startsWith('"') ? JSON.parse(shown) : shown, text);
      t.false([...CONTROLS, '\n', '\t'].some((control) => shown.includes(control)));
    }),
  );
});

test('tables and truncated lines are measured after escaping, and a cell stays on its line', (t) => {
  const dim = (text: string): string => styled(text, 2, 22);
  const style = { bold: dim, dim, good: dim, warning: dim, bad: dim };
  t.deepEqual(printable(textTable(['key', 'n'], [['a\n\u009b', '1']], style)).split('\n'), [
    '  \u001b[2mkey\u001b[22m             \u001b[2mn\u001b[22m',
    '  a\\u000a\\u009b   1',
  ]);
  t.is(truncateLine('\u009b\u009b', 8), '\\u009b\\…');
});

test('only the commands that pipe stored data write to a standard stream directly', (t) => {
  const sources = readSources(fileURLToPath(new URL('../../../../', import.meta.url)), ['src/bin']);
  const direct =
    /process\.std(out|err)\.write\(|pipeline\(.*process\.std(out|err)|import .*writeToStandardOutput|^\s*console\.\w+\(/m;
  const files = [...sources].filter(([, text]) => direct.test(text)).map(([path]) => path);
  t.deepEqual(
    files.toSorted(),
    ['bulk/export.ts', 'bulk/take-backup.ts', 'get.ts', 'scan.ts'].map((file) => `src/bin/commands/${file}`),
  );
});
