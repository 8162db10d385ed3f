import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { tsc } from './build.mjs';
import { prepareBuild } from './prepare.mjs';
import { root } from './root.mjs';

/** Builds the sources and type-checks the scripts. Throws on errors. */
export const compiles = () => {
  const built = prepareBuild();
  if (!tsc('tsconfig.scripts.json') || !built) throw new Error('the type check failed');
};

/** Runs the linter, including its type-aware rules. Throws on violations. */
export const lints = () => runs('oxlint');

/** Throws if any file needs formatting. */
export const isFormatted = () => runs('oxfmt', '--check');

/**
 * Runs a tool from node_modules on the checkout, and throws if the tool exits with an error.
 * @param {string} program
 * @param {string[]} options
 */
function runs(program, ...options) {
  const script = join(root, 'node_modules', program, 'bin', program);
  const { status } = spawnSync(process.execPath, [script, ...options], { cwd: root, stdio: ['ignore', 2, 2] });
  if (status !== 0) throw new Error(`${program} reported problems: see the messages above`);
}
