/** Checks how the test script assigns files to suites and runs, and which files it lists as the slowest. */
import test from 'ava';

interface TestSuites {
  readonly testFiles: () => string[];
  readonly suiteOf: (file: string) => string;
  readonly splitIntoRuns: (files: readonly string[]) => Record<'foreground' | 'background', string[]>;
}

interface FileTimes {
  readonly slowestFiles: (times: readonly object[], background: readonly string[]) => string;
}

const script = (name: string): Promise<unknown> => import(new URL(`../../scripts/${name}`, import.meta.url).href);
const { testFiles, suiteOf, splitIntoRuns } = (await script('test-suites.mjs')) as TestSuites;
const { slowestFiles } = (await script('file-times.mjs')) as FileTimes;
const files = testFiles();

test('a file is in the suite of its folder, unless its name has a suite', (t) => {
  const expected = {
    'test/a.test.ts': 'quick',
    'test/core/sim/a.test.ts': 'quick',
    'test/core/release.test.ts': 'quick',
    'test/core/a.extended.test.ts': 'extended',
    'test/integration/calls/a.test.ts': 'extended',
    'test/integration/calls/a.quick.test.ts': 'quick',
    'test/integration/calls/a.release.test.ts': 'release',
    'test/bench/a.test.ts': 'release',
  };
  for (const [file, suite] of Object.entries(expected)) t.is(suiteOf(file), suite, file);
});

test('no file name has a misspelled suite', (t) => {
  const unknown = files.filter((file) => !/^[^.]+(\.property)?(\.(quick|extended|release))?\.test\.ts$/.test(file));
  t.deepEqual(unknown, []);
});

test('every test file is in exactly one run', (t) => {
  const { foreground, background } = splitIntoRuns(files);
  t.true(foreground.includes('test/suites.test.ts'));
  t.true(background.includes('test/sim/seeds.test.ts'));
  t.deepEqual([...foreground, ...background].sort(), files);
});

test('simulations run in the background only beside other tests', (t) => {
  const foreground = ['test/sim/seeds.test.ts'];
  t.deepEqual(splitIntoRuns(foreground), { foreground, background: [] });
});

test('the ten slowest files are listed, and a background file is ranked by its CPU time', (t) => {
  const times = [
    ...Array.from({ length: 12 }, (_, index) => ({ file: `f${index}`, elapsedSeconds: index, cpuSeconds: 1 })),
    { file: 'starved', elapsedSeconds: 900, cpuSeconds: 9.5 },
    { file: 'parallel', elapsedSeconds: 8, cpuSeconds: 15 },
  ];
  const rows = slowestFiles(times, ['starved']).split('\n').slice(1);
  t.deepEqual(
    rows.map((row) => row.split(' ').at(-1)),
    ['parallel', 'f11', 'f10', 'starved', 'f9', 'f8', 'f7', 'f6', 'f5', 'f4'],
  );
  t.is(rows[0], '    8.0 s    15.0 s  parallel');
});
