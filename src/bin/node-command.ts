/**
 * `fulcrum node` as a program of its own. In the whole program every module waits to be asked for, which costs a node
 * speed for as long as it runs (scripts/bundle.mjs).
 */
import * as node from './commands/node.js';
import { runProgram } from './program.js';

void runProgram([['node', '', () => Promise.resolve(node)]], process.argv.slice(2));
