import { availableParallelism } from 'node:os';

/** What takes longest, below test/: begun last, it would keep the others waiting. Those that wait for processes come first. */
const longest = [
  'integration/cli',
  'integration/faults',
  'integration/calls',
  'sim/timing',
  'sim/micro-step',
  'bench',
  'docs/programs',
  'integration/edge',
  'chaos',
  'sim/mutants/mutants',
  'sim/scan',
  'adapters',
  'client',
  'client/calls/memory',
].map((name) => `/test/${name}.test.js`);

/** With many processors the files of a folder share several processes: cli, cli-2, … @param {string} file */
function turn(file) {
  const whole = file.replace(/-\d+(?=\.test\.js$)/, '');
  const place = longest.findIndex((ending) => whole.endsWith(ending));
  return place < 0 ? longest.length : place;
}

export default {
  // dist-* are private builds beside dist; `npm test` selects dist alone.
  files: ['dist{,-*}/test/**/*.test.js'],
  // Tests start clusters of several processes each, and wait for them: others use the processors meanwhile.
  concurrency: Math.ceil(1.5 * availableParallelism()),
  /** @param {string} a @param {string} b */
  sortTestFiles: (a, b) => turn(a) - turn(b),
  // Without a word from any test: some compute for half a minute, and on a busy machine for several.
  timeout: '5m',
  // Processes, not threads: native addons, signals and process.exit belong to the process under test.
  workerThreads: false,
};
