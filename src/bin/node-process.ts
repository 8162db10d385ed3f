/** Entry point of the node processes that `fulcrum up` and `startCluster` spawn. Runs the node bundle. */
import { fileURLToPath } from 'node:url';
import { NODE_EXIT } from '../../cluster/processes/node-exit.js';
import { runCompiled } from './compiled-program.js';

runCompiled(fileURLToPath(new URL('node-process.cjs', import.meta.url)), NODE_EXIT.stopped);
