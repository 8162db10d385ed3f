/** Runs the bundle of put, get, del, scan and count as src/bin/fulcrum.mjs does, but never rebuilds the checkout. */
import { runBundle } from '../../../src/bin/run-bundle.js';

runBundle('quick.cjs');
