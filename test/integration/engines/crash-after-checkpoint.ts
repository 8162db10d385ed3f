/** Preloaded into `fulcrum copy`. Kills the process as soon as it has saved its first checkpoint. */
import promises from 'node:fs/promises';
import { syncBuiltinESMExports } from 'node:module';

const { rename } = promises;
promises.rename = async (from, to) => {
  await rename(from, to);
  if (String(to).endsWith('.cursor')) process.kill(process.pid, 'SIGKILL');
};
syncBuiltinESMExports();
