/** Opens a node's storage: a write-ahead log (WAL) in front of LevelDB. */
import { join } from 'node:path';
import { openLevelStore } from '../../adapters/disk/level-store.js';
import { openLogFiles } from '../../adapters/disk/log-files.js';
import { recordCodec } from '../../adapters/disk/record-codec.js';
import { openFailure } from '../../adapters/disk/store-failures.js';
import { MEMORY_NOTES_MAX, memoryFrom, type NodeMemory } from '../../node/replica/node-memory.js';
import type { Policy } from '../../core/policy.js';
import type { Store } from '../../ports/store.js';
import type { LogStore } from '../../node/log/log-store.js';
import { openLogStore, type LogStoreOptions } from '../../node/log/open-log-store.js';

export interface NodeStoreOptions extends Pick<
  LogStoreOptions,
  'clock' | 'random' | 'log' | 'frames' | 'segmentBytes' | 'took'
> {
  /** The data folder. */
  readonly folder: string;
}

/** Throws {@link FulcrumError} if the folder is locked, not writable, corrupt or in a newer format. */
export async function openNodeStore({ folder, ...options }: NodeStoreOptions): Promise<LogStore> {
  const store = await openLevelStore({ folder: join(folder, 'store') });
  const logFolder = join(folder, 'log');
  try {
    const disk = await openLogFiles(logFolder);
    return await new Promise((resolve, reject) => {
      openLogStore({ ...options, store, disk, codec: recordCodec }, (opened) => {
        if (opened instanceof Error) reject(opened);
        else resolve(opened);
      });
    });
  } catch (error) {
    await store.close();
    throw openFailure(logFolder, error);
  }
}

/** Reads the node's persistent metadata about itself and its peers. */
export function readMemory(store: Store, policy: Policy): Promise<NodeMemory> {
  return new Promise((resolve, reject) => {
    store.notes('meta', '', '', MEMORY_NOTES_MAX, (error, notes) => {
      if (error === null) resolve(memoryFrom(notes, policy));
      else reject(error);
    });
  });
}
