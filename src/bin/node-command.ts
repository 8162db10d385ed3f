/**
 * Entry point of the dedicated `fulcrum node` bundle. The full CLI bundle initializes its modules lazily, which would
 * slow a node down for its entire lifetime (see scripts/bundle.mjs).
 */
import * as node from './commands/node.js';
import { runProgram } from './program.js';

void runProgram([['node', '', () => Promise.resolve(node)]], process.argv.slice(2));
