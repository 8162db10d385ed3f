import { availableParallelism } from 'node:os';

/** @param {string} file */
const isSlow = (file) => /[\\/]test[\\/](chaos|console|costs|docs|integration|scenarios|sim)[\\/]/.test(file);

export default {
  // dist-* folders are additional local builds. `npm test` uses only dist.
  files: ['dist{,-*}/test/**/*.test.js'],
  // More files than cores, because cluster tests spend much of their time waiting.
  concurrency: 2 * availableParallelism(),
  /** Starts slow files first, so that no core is idle at the end. @param {string} a @param {string} b */
  sortTestFiles: (a, b) => Number(isSlow(b)) - Number(isSlow(a)) || a.localeCompare(b),
  // The longest time without any test result. A simulation can take minutes on a busy machine.
  timeout: '10m',
  require: ['./scripts/record-file-time.mjs'],
  // Each file needs its own process, because tests use native addons, signals and process.exit.
  workerThreads: false,
};
