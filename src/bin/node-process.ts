/** Entry point of the node processes that `fulcrum up` and `startCluster` spawn. Runs the node bundle. */
import { runBundle } from './run-bundle.js';

runBundle('node-process.cjs');
