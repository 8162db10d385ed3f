import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import test from 'ava';

/** Generates inputs in a new process. An empty seed selects the default. */
async function inputsWith(seed: string): Promise<string> {
  const module = JSON.stringify(new URL('./property-testing.js', import.meta.url));
  const program = `import(${module}).then(async ({ fc }) => console.log(await fc.sample(fc.nat(), { numRuns: 20 })))`;
  const env = { ...process.env, FULCRUM_SEED: seed };
  return (await promisify(execFile)(process.execPath, ['-e', program], { env })).stdout;
}

test('property tests get the same inputs in every run, unless FULCRUM_SEED is set', async (t) => {
  const [first, second, overridden] = await Promise.all(['', '', '7'].map(inputsWith));
  t.is(second, first);
  t.not(overridden, first);
});

test('a FULCRUM_SEED that is not an integer is an error', async (t) => {
  await t.throwsAsync(inputsWith('seven'), { message: /FULCRUM_SEED must be an integer/ });
});
