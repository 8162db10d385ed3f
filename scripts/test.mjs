/** `npm test`: type check and build, format check, lint and tests, then one line with the result. */
import { existsSync, statSync } from 'node:fs';
import { relative, resolve } from 'node:path';
import { runAva } from './ava-run.mjs';
import { compiles, isFormatted, lints } from './gates.mjs';
import { prepareDependencies } from './prepare.mjs';
import { root } from './root.mjs';
import { everyTest, inRuns } from './test-groups.mjs';

const chosen = process.argv.slice(2).map(toSelection);
const choosesFiles = chosen.some((argument) => !argument.startsWith('-'));
const choosesTitles = chosen.some((argument) => /^(-m|--match)/.test(argument));

const results = { passed: 0, failed: 0, skipped: 0 };
/** @type {string[]} */
const failedTitles = [];
await gate('Dependencies', prepareDependencies);
if (results.failed === 0) {
  await gate('Type check and build', compiles);
  if (!choosesFiles && !choosesTitles) {
    await gate('Format', isFormatted);
    await gate('Lint', lints);
  }
  await gate('Tests', async () => {
    const files = choosesFiles ? [] : everyTest({ share: !choosesTitles });
    let failures = 0;
    for (const run of choosesFiles || choosesTitles ? [files] : inRuns(files)) {
      const tests = await runAva([...run, ...chosen]);
      results.passed += tests.passed;
      results.skipped += tests.skipped;
      failures += tests.failed;
      failedTitles.push(...tests.failedTitles);
      if (tests.wasInterrupted) break;
    }
    return failures;
  });
}

// Once more, since what AVA says of one failure can be longer than a terminal remembers.
for (const title of failedTitles) console.log(title);
const { passed, failed, skipped } = results;
console.log(`\n${passed} passed, ${failed} failed${skipped > 0 ? `, ${skipped} skipped` : ''}`);
process.exitCode = failed === 0 ? 0 : 1;

/** One step under a heading. It gives the number of its failures; an exception is one.
 * @param {string} name
 * @param {() => unknown} step
 */
async function gate(name, step) {
  console.log(`\n== ${name} ==`);
  const started = performance.now();
  let failures = 1;
  try {
    failures = Number((await step()) ?? 0);
  } catch (error) {
    console.error(error instanceof Error ? error.message : String(error));
  }
  results.failed += failures;
  const seconds = ((performance.now() - started) / 1000).toFixed(1);
  console.log(`${name}: ${failures === 0 ? 'ok' : 'FAILED'} in ${seconds} s`);
}

/** A test file or folder as named in the sources becomes what AVA finds in dist; options stay as they are.
 * @param {string} argument
 */
function toSelection(argument) {
  const source = resolve(root, argument);
  if (argument.startsWith('-') || !existsSync(source)) return argument;
  const path = relative(root, source).replaceAll('\\', '/');
  if (statSync(source).isDirectory()) return `dist/${path}/**/*.test.js`;
  return `dist/${path.replace(/\.ts$/, '.js')}`;
}
