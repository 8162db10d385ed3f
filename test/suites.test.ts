/** Checks how the test script assigns files to suites, and which files it lists as the slowest. */
import test from 'ava';

interface TestSuites {
  readonly testFiles: () => string[];
  readonly suiteOf: (file: string) => string;
}

interface FileTimes {
  readonly slowestFiles: (times: readonly object[]) => string;
}

const script = (name: string): Promise<unknown> => import(new URL(`../../scripts/${name}`, import.meta.url).href);
const { testFiles, suiteOf } = (await script('test-suites.mjs')) as TestSuites;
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
  t.true(files.includes('test/suites.test.ts'));
  t.deepEqual(unknown, []);
});

test('the ten slowest files are listed, slowest first', (t) => {
  const times = Array.from({ length: 12 }, (_, index) => ({ file: `f${index}`, elapsedSeconds: index, cpuSeconds: 1 }));
  const rows = slowestFiles(times).split('\n').slice(1);
  t.deepEqual(
    rows.map((row) => row.split(' ').at(-1)),
    ['f11', 'f10', 'f9', 'f8', 'f7', 'f6', 'f5', 'f4', 'f3', 'f2'],
  );
  t.is(rows[0], '   11.0 s     1.0 s  f11');
});
