/** Checks how scripts/test-suites.mjs splits the tests between `npm test` and `npm run test:extended`. */
import test from 'ava';

interface TestSuites {
  readonly testFiles: () => string[];
  readonly splitIntoSuites: (files: readonly string[]) => { quick: string[]; extended: string[] };
  readonly isHeavy: (file: string) => boolean;
}

const script = new URL('../../scripts/test-suites.mjs', import.meta.url);
const { testFiles, splitIntoSuites, isHeavy } = (await import(script.href)) as TestSuites;
const files = testFiles();

test('every test file is in exactly one suite', (t) => {
  const { quick, extended } = splitIntoSuites(files);
  t.true(quick.includes('test/suites.test.ts'));
  t.deepEqual([...quick, ...extended].sort(), files);
});

test('the quick suite contains no heavy test', (t) => {
  t.deepEqual(splitIntoSuites(files).quick.filter(isHeavy), []);
});

test('a suite entry that matches no test file is an error', (t) => {
  for (const entry of ['test/bench', 'test/sim/scenarios.test.ts']) {
    const remaining = files.filter((file) => !file.startsWith(entry));
    t.throws(() => splitIntoSuites(remaining), { message: (text) => text.includes(entry) });
  }
});
