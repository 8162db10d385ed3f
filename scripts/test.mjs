/** `npm test` and the other suites: builds, runs the static checks and the tests, and prints a summary line. */
import { relative, resolve } from 'node:path';
import { runAva } from './ava-run.mjs';
import { slowestFiles, withFileTimes } from './file-times.mjs';
import { compiles, isFormatted, lints } from './gates.mjs';
import { prepareDependencies } from './prepare.mjs';
import { root } from './root.mjs';
import { withBatches } from './test-batches.mjs';
import { compiledPathOf, covers, suiteOf, SUITES, testFiles } from './test-suites.mjs';

const AVA_OPTION_WITH_VALUE = /^(-[mcT]|--(match|concurrency|timeout|node-arguments))$/;

const namedSuites = SUITES.filter((suite) => process.argv.includes(`--${suite}`));
const suites = namedSuites.length === 0 ? ['quick'] : namedSuites;
const args = process.argv.slice(2).filter((argument) => !SUITES.some((suite) => argument === `--${suite}`));
const avaOptions = args.filter(isOption);
const paths = args.filter((argument, index) => !isOption(argument, index));
const matchesTitles = avaOptions.some((option) => /^(-m|--match)/.test(option));

const results = { passed: 0, failed: 0, skipped: 0 };
/** @type {string[]} */
const failedTitles = [];
await runStep('Dependencies', prepareDependencies);
if (results.failed === 0) {
  await runStep('Type check and build', compiles);
  if (suites.includes('quick') && paths.length === 0 && !matchesTitles) {
    await runStep('Format', isFormatted);
    await runStep('Lint', lints);
  }
  await runStep('Tests', runTests);
}

// Repeat the titles, because AVA's failure details can push them out of the terminal's scrollback.
for (const title of failedTitles) console.log(title);
const { passed, failed, skipped } = results;
console.log(`\n${passed} passed, ${failed} failed${skipped > 0 ? `, ${skipped} skipped` : ''}`);
process.exitCode = failed === 0 ? 0 : 1;

/** Runs one step under a heading and adds its failures to the results.
 * @param {string} name
 * @param {() => unknown} step may return a number of failures; an exception counts as one
 */
async function runStep(name, step) {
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

/** Runs the selected test files and returns the number of failures. */
async function runTests() {
  const selected = selectFiles();
  // Extra CA certificates triple the startup time of every Node process, and quick tests connect only to loopback.
  if (selected.every((file) => suiteOf(file) === 'quick')) delete process.env.NODE_EXTRA_CA_CERTS;
  /** @param {string[]} compiled */
  const run = (compiled) => withFileTimes((env) => runAva([...compiled, ...avaOptions], env));
  // A batch changes the titles, which `--match` compares.
  const tests = await (matchesTitles ? run(selected.map(compiledPathOf)) : withBatches(selected, run));
  console.log(`\n${slowestFiles(tests.times)}\n`);
  results.passed += tests.passed;
  results.skipped += tests.skipped;
  failedTitles.push(...tests.failedTitles);
  return tests.failed;
}

/** Returns the test files named on the command line, or those of the selected suites if none are named. */
function selectFiles() {
  const files = testFiles();
  if (paths.length === 0) return files.filter((file) => suites.includes(suiteOf(file)));
  return paths.flatMap((path) => {
    const entry = relative(root, resolve(root, path)).replaceAll('\\', '/');
    const found = files.filter((file) => covers(entry, file));
    if (found.length === 0) throw new Error(`No test file matches ${path}. Name a folder or a .test.ts file in test/.`);
    return found;
  });
}

/** Whether a command-line argument is an AVA option or an option's value.
 * @param {string} argument
 * @param {number} index
 */
function isOption(argument, index) {
  return argument.startsWith('-') || AVA_OPTION_WITH_VALUE.test(args[index - 1] ?? '');
}
