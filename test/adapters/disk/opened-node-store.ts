import { systemClock } from '../../../src/adapters/system/system-clock.js';
import { systemRandom } from '../../../src/adapters/system/system-random.js';
import { openNodeStore, type NodeStoreOptions } from '../../../src/bin/node-process/node-store.js';
import type { WalStore } from '../../../src/node/log/wal-store.js';

const ignore = (): void => undefined;

/** Opens a store (WAL and LevelDB) the same way as a node process. */
export function openedNodeStore(folder: string, options: Partial<NodeStoreOptions> = {}): Promise<WalStore> {
  const log = { debug: ignore, info: ignore, warn: ignore, error: ignore };
  return openNodeStore({ folder, clock: systemClock, random: systemRandom, log, ...options });
}
