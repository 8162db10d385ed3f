/** Preloaded into a command. Kills it just before rename number KILL_AT_RENAME of an identity file or a store. */
import fs from 'node:fs/promises';
import { syncBuiltinESMExports } from 'node:module';

const { rename } = fs;
let left = Number(process.env['KILL_AT_RENAME']);
fs.rename = (from, to) => {
  if (/\/(identity\.json|store)$/.test(String(to)) && (left -= 1) === 0) process.kill(process.pid, 'SIGKILL');
  return rename(from, to);
};
syncBuiltinESMExports();
