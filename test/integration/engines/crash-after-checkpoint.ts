/** Preloaded into `fulcrum copy`. Kills the process as soon as it has saved the checkpoint of its first batch. */
import promises from 'node:fs/promises';
import { syncBuiltinESMExports } from 'node:module';

const { rename } = promises;
let checkpoints = 0;
promises.rename = async (from, to) => {
  await rename(from, to);
  if (String(to).endsWith('.cursor') && ++checkpoints === 2) process.kill(process.pid, 'SIGKILL');
};
syncBuiltinESMExports();
