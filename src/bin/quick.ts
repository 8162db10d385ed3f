/**
 * Entry point of the fast-starting bundle of put, get, del, scan and count. Loading about 200 separate modules would
 * take longer than the request itself. `quick-program.mjs` runs this bundle.
 */
import * as count from './commands/count.js';
import * as del from './commands/del.js';
import * as get from './commands/get.js';
import * as put from './commands/put.js';
import * as scan from './commands/scan.js';
import { runProgram, type CommandEntry } from './program.js';

const commands = Object.entries({ put, get, del, scan, count }).map(([name, file]): CommandEntry => [
  name,
  '',
  () => Promise.resolve(file),
]);
void runProgram(commands, process.argv.slice(2));
