/** Entry point of the worker thread that runs Lua scripts. See scripting/script-runner.ts. */
import { parentPort } from 'node:worker_threads';
import { keyEditOf } from './commands/key-edits.js';
import { loadLua } from './scripting/lua-runtime.js';
import type { ScriptJob } from './scripting/messages.js';

// The runtime prints a message when it aborts, which would corrupt the JSON log. The client gets the error instead.
// oxlint-disable-next-line no-console
console.error = (): void => undefined;

const port = parentPort!;
const run = await loadLua(keyEditOf);
port.on('message', (job: ScriptJob) => port.postMessage(run(job)));
port.postMessage('ready');
