import { rm } from 'node:fs/promises';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Log } from '../../ports/log.js';
import { writeFileAtomic } from './private-files.js';

const RETRY_MS = 1_000;

/**
 * Returns a function that replaces a file in the background, or deletes it if the text is undefined. It repeats a failed
 * write until there is a newer text.
 */
export function backgroundSaver(file: string, log: Pick<Log, 'error'>): (text: string | undefined) => void {
  let kept: Promise<void> = Promise.resolve();
  let latest: string | undefined;
  const save = async (text: string | undefined): Promise<void> => {
    for (let failures = 0; ; failures += 1) {
      try {
        return await (text === undefined ? rm(file, { force: true }) : writeFileAtomic(file, text));
      } catch (error) {
        if (failures === 0) log.error({ error }, `Could not save ${file}; retrying`);
        await sleep(RETRY_MS, undefined, { ref: false });
        if (latest !== text) return;
      }
    }
  };
  return (text) => {
    latest = text;
    kept = kept.then(() => save(text));
  };
}
