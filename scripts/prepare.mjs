/** Installs dependencies and builds the checkout if needed. Runs before `npm ci`, so it cannot import packages. */
import { join } from 'node:path';
import { build, buildIsStale } from './build.mjs';
import { exclusively } from './file-lock.mjs';
import { install, installIsStale, isNestedInstall } from './install.mjs';
import { say, withProgress } from './progress.mjs';
import { root } from './root.mjs';

const lockFile = join(root, 'dist', '.lock');

/** Installs when needed; throws when npm fails. */
export function prepareDependencies() {
  if (!installIsStale()) return;
  exclusively(lockFile, () => {
    if (!installIsStale()) return;
    say('installing dependencies (npm ci). The first installation can take a few minutes.');
    withProgress('installing dependencies', install);
  });
}

/** Builds if the output is stale. Returns false if the build failed. */
export function prepareBuild() {
  if (!buildIsStale()) return true;
  return exclusively(lockFile, () => {
    if (!buildIsStale()) return true;
    say('building (tsc)');
    return withProgress('building', build);
  });
}

/** Installs and builds when needed, reporting on standard error; throws when that fails. */
export function prepare() {
  prepareDependencies();
  if (!prepareBuild()) throw new Error('the build failed: see the messages above');
}

// `npm ci` runs this script too. If install() started it, the outer process holds the lock and builds afterwards.
if (process.argv[1] === import.meta.filename && !isNestedInstall()) prepare();
