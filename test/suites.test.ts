/** Checks how scripts/test-suites.mjs splits the tests between `npm test` and `npm run test:extended`. */
import test from 'ava';

interface TestSuites {
  readonly testFiles: () => string[];
  readonly splitIntoSuites: (files: readonly string[]) => { quick: string[]; extended: string[] };
  readonly splitIntoRuns: (files: readonly string[]) => Record<'ordinary' | 'heavy' | 'background', string[]>;
}

const script = new URL('../../scripts/test-suites.mjs', import.meta.url);
const { testFiles, splitIntoSuites, splitIntoRuns } = (await import(script.href)) as TestSuites;
const files = testFiles();

test('every test file is in exactly one suite', (t) => {
  const { quick, extended } = splitIntoSuites(files);
  t.true(quick.includes('test/suites.test.ts'));
  t.deepEqual([...quick, ...extended].sort(), files);
});

test('the quick suite contains no heavy test', (t) => {
  t.deepEqual(splitIntoRuns(splitIntoSuites(files).quick).heavy, []);
});

test('every test file is in exactly one run', (t) => {
  const { ordinary, heavy, background } = splitIntoRuns(files);
  t.true(background.includes('test/sim/seeds.test.ts'));
  t.deepEqual([...ordinary, ...heavy, ...background].sort(), files);
});

test('simulations run in the background only beside a heavy test', (t) => {
  const ordinary = ['test/sim/seeds.test.ts'];
  t.deepEqual(splitIntoRuns(ordinary), { ordinary, heavy: [], background: [] });
});

test('a suite entry that matches no test file is an error', (t) => {
  for (const entry of ['test/bench', 'test/integration/watch/watch.test.ts']) {
    const remaining = files.filter((file) => !file.startsWith(entry));
    t.throws(() => splitIntoSuites(remaining), { message: (text) => text.includes(entry) });
  }
});
