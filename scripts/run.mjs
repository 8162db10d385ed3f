/** Installs and builds if needed, then runs a program from dist/: `node scripts/run.mjs bench/run.js` */
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { prepare } from './prepare.mjs';
import { root } from './root.mjs';

const [program] = process.argv.splice(2, 1);
if (program === undefined) throw new Error('usage: node scripts/run.mjs PROGRAM (a path relative to dist/)');
prepare();
await import(pathToFileURL(join(root, 'dist', program)).href);
