/** Runs a workload on a new store for each folder that it is sent. The parent injects errors during the workload. */
import { createHash } from 'node:crypto';
import { on } from 'node:events';
import { messageOf } from '../../../src/core/errors.js';
import type { Store } from '../../../src/ports/store.js';
import { openedNodeStore } from '../../adapters/disk/opened-node-store.js';
import { textOf, textRecord } from '../../conformance/records.js';
import { read, scan, write } from '../../conformance/store-calls.js';
import { until } from '../../until.js';

export interface WorkloadOutcome {
  /** The errors that stalled the store. */
  readonly stalls: readonly string[];
  readonly fatal: string | undefined;
  /** Acknowledged keys that have a wrong value, at the end of the workload or after a restart. */
  readonly wrong: readonly string[];
}

/** Each write fills LevelDB's write buffer, so the workload switches logs, writes tables and compacts them. */
const WRITES = 9;
const KEYS_PER_WRITE = 180;
const SIZES = { segmentBytes: 100_000, tuning: { writeBufferBytes: 64 * 1024 } };

/** The first key of each write has a value that is large enough for a value file. */
function textAt(key: string): string {
  return createHash('shake256', { outputLength: key.startsWith('0/') ? 1_000 : 200 })
    .update(key)
    .digest('hex');
}

async function wrongKeys(store: Store, keys: readonly string[]): Promise<string[]> {
  const records = await read(store, keys);
  return keys.filter((key, at) => textOf(records[at]) !== textAt(key));
}

// oxlint-disable-next-line typescript/no-unsafe-class-instance-assignment -- process is an EventEmitter
const messages = on(process, 'message');

async function exchange(message: string | WorkloadOutcome): Promise<string> {
  process.send!(message);
  return ((await messages.next()).value as [string])[0];
}

async function run(folder: string): Promise<WorkloadOutcome> {
  const [stalls, keys, wrong]: [string[], string[], string[]] = [[], [], []];
  let fatal: string | undefined;
  const ignore = (): void => undefined;
  const error = (fields: object): void => void stalls.push((fields as { error: string }).error);
  const onFatal = (failure: unknown): void => void (fatal ??= messageOf(failure));
  const log = { debug: ignore, info: ignore, warn: ignore, error };
  const store = await openedNodeStore(folder, { ...SIZES, log, onFatal, probePeriodMs: 50 });
  await exchange('opened');
  try {
    for (let round = 0; round < WRITES; round += 1) {
      const added = Array.from({ length: KEYS_PER_WRITE }, (_, index) => `${index}/${round}`);
      const changes = added.map((key) => ({ key, record: textRecord(textAt(key)) }));
      await write(store, changes);
      keys.push(...added);
      await scan(store, '', 1);
    }
    wrong.push(...(await wrongKeys(store, keys)));
    await until(() => store.stall === undefined);
  } catch (failure) {
    onFatal(failure);
  }
  await exchange('written');
  await store.close();
  const again = await openedNodeStore(folder, SIZES);
  wrong.push(...(await wrongKeys(again, keys)));
  await again.close();
  return { stalls, fatal, wrong };
}

for (let folder = await exchange('loaded'); ;) folder = await exchange(await run(folder));
