/** Runs the bundle of put, get, del and scan as src/bin/fulcrum.mjs does, but never rebuilds the checkout. */
import { fileURLToPath } from 'node:url';
import { runCompiled } from '../../../src/bin/compiled-program.js';

const EXIT_NOT_FOUND = 1;

runCompiled(fileURLToPath(new URL('../../../src/bin/quick.cjs', import.meta.url)), EXIT_NOT_FOUND);
