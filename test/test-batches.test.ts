/** Checks that test files in a batch run the same tests as they do alone. */
import { execFile } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import test from 'ava';

interface TestBatches {
  readonly planBatches: (files: readonly string[]) => { batches: { files: string[] }[]; alone: string[] };
  readonly withBatches: <T>(files: readonly string[], run: (compiled: string[]) => Promise<T>) => Promise<T>;
}

interface TestSuites {
  readonly testFiles: () => string[];
  readonly compiledPathOf: (file: string) => string;
}

const root = new URL('../../', import.meta.url);
const script = (name: string): Promise<unknown> => import(new URL(`scripts/${name}`, root).href);
const { planBatches, withBatches } = (await script('test-batches.mjs')) as TestBatches;
const { testFiles, compiledPathOf } = (await script('test-suites.mjs')) as TestSuites;

/** Runs AVA and returns the titles of the tests that passed. */
async function passedTitles(compiled: string[]): Promise<string[]> {
  const ava = ['node_modules/ava/entrypoints/cli.js', '--tap', ...compiled];
  const { stdout } = await promisify(execFile)(process.execPath, ava, { cwd: fileURLToPath(root) });
  return [...stdout.matchAll(/^ok \d+ - (.*)$/gm)].map(([, title]) => title!).sort();
}

test('every test file runs exactly once, and files that change the process run alone', (t) => {
  const files = testFiles();
  const { batches, alone } = planBatches(files);
  t.deepEqual([...batches.flatMap((batch) => batch.files), ...alone].sort(), files);
  t.true(batches.length > 0);
  for (const file of ['adapters/disk/transient-errors', 'sim/mutants/mutants', 'integration/faults/durability'])
    t.true(alone.includes(`test/${file}.test.ts`), file);
});

test('a batch passes the same tests as its files do alone', async (t) => {
  const files = ['test/core/policy.test.ts', 'test/core/repair/merkle-tree.test.ts'];
  const alone = await passedTitles(files.map(compiledPathOf));
  const batched = await withBatches(files, (compiled) => (t.is(compiled.length, 1), passedTitles(compiled)));
  t.true(alone.length > files.length);
  t.deepEqual(batched, alone);
});
