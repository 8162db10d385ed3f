/** Runs the bundled `fulcrum` command: a dedicated bundle for `fulcrum node`, otherwise the full CLI bundle. */
import { fileURLToPath } from 'node:url';
import { runCompiled } from './compiled-program.js';
import { EXIT } from './terminal/exit-codes.js';

const runsNode = process.argv[2] === 'node' && !process.argv.includes('--help');
runCompiled(fileURLToPath(new URL(runsNode ? 'node-command.cjs' : 'whole.cjs', import.meta.url)), EXIT.done);
