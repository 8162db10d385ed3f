/** Runs the bundled `fulcrum` command: a dedicated bundle for `fulcrum node`, otherwise the full CLI bundle. */
import { runBundle } from './run-bundle.js';

const runsNode = process.argv[2] === 'node' && !process.argv.includes('--help');
runBundle(runsNode ? 'node-command.cjs' : 'whole.cjs');
