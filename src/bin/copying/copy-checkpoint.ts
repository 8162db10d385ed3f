/** The file from which a repeated `fulcrum copy` learns which keys the source has deleted since the last run. */
import { createHash } from 'node:crypto';
import { readFile, rm } from 'node:fs/promises';
import { resolve } from 'node:path';
import { writeUserFile } from '../../adapters/disk/user-files.js';

export class CopyCheckpoint {
  readonly file: string;

  /** Uses one file per pair of stores in the working directory, named by a hash because URLs may contain passwords. */
  constructor(from: string, to: string) {
    const digest = createHash('sha256')
      .update(JSON.stringify([from, to]))
      .digest('hex');
    this.file = resolve(`fulcrum-copy-${digest.slice(0, 12)}.cursor`);
  }

  /** Returns the saved watch cursor, or undefined if there is no copy to resume. */
  async read(): Promise<string | undefined> {
    try {
      return await readFile(this.file, 'utf8');
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code === 'ENOENT') return undefined;
      throw error;
    }
  }

  async write(cursor: string): Promise<void> {
    await writeUserFile(this.file, cursor);
  }

  /** Deletes the checkpoint after a completed copy. */
  async remove(): Promise<void> {
    await rm(this.file, { force: true });
  }
}
