/** Entry point of the full CLI bundle, which contains every command. */
import { COMMANDS } from './commands.js';
import { runProgram } from './program.js';

void runProgram(COMMANDS, process.argv.slice(2));
