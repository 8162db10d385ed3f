/** Values that are large enough for value files, which each release must read after the other has written them. */
import assert from 'node:assert/strict';
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import type { Client } from '../../src/index.js';
import { until } from '../until.js';

const KEYS_PER_WRITE = 5;

export class LargeValues {
  readonly #keys: string[] = [];

  /** @param folders - The nodes' data folders. */
  constructor(private readonly folders: readonly string[]) {}

  async write(client: Client): Promise<void> {
    for (let count = 0; count < KEYS_PER_WRITE; count += 1) {
      const key = `large/${this.#keys.length}`;
      this.#keys.push(key);
      await client.put(key, key.repeat(200), { level: 'ALL' });
    }
  }

  /** Writes, and waits for the checkpoint that gives every node a new value file. */
  async writeToValueFiles(client: Client): Promise<void> {
    const before = this.folders.map(newestValueFile);
    await this.write(client);
    await until(() => this.folders.every((folder, at) => newestValueFile(folder) !== before[at]));
  }

  async check(client: Client): Promise<void> {
    for (const key of this.#keys) assert.equal((await client.get(key, { level: 'ALL' })).value, key.repeat(200));
  }
}

function newestValueFile(folder: string): string | undefined {
  return readdirSync(join(folder, 'store'))
    .filter((name) => name.endsWith('.val'))
    .sort()
    .at(-1);
}
