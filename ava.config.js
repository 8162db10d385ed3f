import { createHash } from 'node:crypto';
import { availableParallelism } from 'node:os';
import { relative } from 'node:path';

/** @param {string} file */
const isSlow = (file) => /[\\/]test[\\/](chaos|console|costs|docs|integration|scenarios|sim)[\\/]/.test(file);

/**
 * Starts slow files first, so that no core is idle at the end. Their order is fixed but scrambled, so that simulations,
 * which only compute, run beside cluster tests, which mostly wait.
 * @param {string} file
 */
function sortKey(file) {
  // A long file that needs little CPU time.
  if (file.endsWith('start-errors.release.test.js')) return '0';
  // Batches are long, so they start among the first half of the slow files, or right after the slow files.
  const batch = /batch-(\w+)\.test\.js$/.exec(file)?.[1];
  if (batch !== undefined && isSlow(file)) return `1${Number.parseInt(batch, 16) % 8}${batch}`;
  if (!isSlow(file)) return batch === undefined ? `3${file}` : `2${file}`;
  return `1${createHash('sha1')
    .update(relative(import.meta.dirname, file))
    .digest('hex')}`;
}

export default {
  // dist-* folders are additional local builds. `npm test` uses only dist.
  files: ['dist{,-*}/test/**/*.test.js'],
  // More files than cores, because cluster tests spend much of their time waiting.
  concurrency: 2 * availableParallelism(),
  /** @param {string} a @param {string} b */
  sortTestFiles: (a, b) => sortKey(a).localeCompare(sortKey(b)),
  // The longest time without any test result. A simulation can take minutes on a busy machine.
  timeout: '10m',
  require: ['./scripts/tune-test-process.mjs', './scripts/record-file-time.mjs'],
  // Each file needs its own process, because tests use native addons, signals and process.exit.
  workerThreads: false,
};
