/** The file that records when a node's store was created (docs/protocol.md rule 31). */
import { join } from 'node:path';
import { readIfExists, syncFolder, writeFileAtomic } from './private-files.js';

export const CREATION_TIME_FILE = 'created.txt';

export async function writeCreationTime(folder: string, nowMs: number): Promise<void> {
  await writeFileAtomic(join(folder, CREATION_TIME_FILE), `${new Date(nowMs).toISOString()}\n`);
  await syncFolder(folder);
}

/** Returns milliseconds since 1970. A store without a valid time counts as older than all others. */
export async function readCreationTime(folder: string): Promise<number> {
  const bytes = await readIfExists(join(folder, CREATION_TIME_FILE));
  return Date.parse(bytes?.toString().trim() ?? '') || 0;
}
