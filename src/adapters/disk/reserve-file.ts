/** A filler file that reserves disk space for a node, so that other programs cannot use up the disk. */
import { randomBytes } from 'node:crypto';
import { appendFile, stat, truncate } from 'node:fs/promises';
import { join } from 'node:path';
import { PRIVATE_FILE } from './private-files.js';

const RESERVE_FILE = 'reserve';
const STEP_BYTES = 1024 * 1024;

export class ReserveFile {
  readonly #path: string;

  constructor(folder: string) {
    this.#path = join(folder, RESERVE_FILE);
  }

  /** Returns the current size, because an operator may delete the file at any time. */
  async size(): Promise<number> {
    return (await stat(this.#path).catch(() => undefined))?.size ?? 0;
  }

  /**
   * Appends random bytes, because a file system that compresses would store zeros in no space. Each step is synced:
   * otherwise the kernel would later write the whole file at once, and stall the write-ahead log meanwhile.
   */
  async grow(bytes: number): Promise<void> {
    const block = randomBytes(Math.min(bytes, STEP_BYTES));
    for (let left = bytes; left > 0; left -= STEP_BYTES)
      await appendFile(this.#path, block.subarray(0, left), { mode: PRIVATE_FILE, flush: true });
  }

  shrinkTo(bytes: number): Promise<void> {
    return truncate(this.#path, bytes);
  }
}
