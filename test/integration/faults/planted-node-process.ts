/** Runs the node's bundle with a planted bug. Takes the arguments of src/bin/node-process.ts. */
import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { fileURLToPath } from 'node:url';
import { compileFunction } from 'node:vm';
import { OWNER_WRITE_KEEPS_BALLOT } from '../../sim/mutants/assertion-mutants.js';
import { plant } from '../../sim/mutants/mutant.js';

const filename = fileURLToPath(new URL('../../../src/bin/node-process.cjs', import.meta.url));
const source = plant(OWNER_WRITE_KEEPS_BALLOT, readFileSync(filename, 'utf8'));
compileFunction(source, ['require', '__filename'], { filename }).call(undefined, createRequire(filename), filename);
