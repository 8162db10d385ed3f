/** Fills a new cluster by restoring a generated backup, which is much faster than inserting the keys. */
import { pipeline } from 'node:stream/promises';
import { generateBackupFiles } from '../../src/adapters/backup/backup-files.js';
import type { BackupEntry } from '../../src/adapters/backup/part-files.js';
import { toTar } from '../../src/adapters/backup/tar.js';
import { encodeRecord } from '../../src/adapters/disk/record-codec.js';
import { LARGE_VALUE_BYTES_MIN } from '../../src/core/defaults.js';
import { hashBytes } from '../../src/core/util/hash.js';
import type { Micros } from '../../src/core/register/ballot.js';
import { OpWindow } from '../../src/core/register/op-window.js';
import type { ReplicaRecord } from '../../src/core/register/register.js';
import { State } from '../../src/core/register/state.js';
import { startCommand } from '../command-process.js';
import type { StepPlan } from '../load/capacity-step.js';
import { IncompressibleValues, SCATTERED_PREFIX, scatteredKey } from '../load/random-data.js';
import { thousands } from '../text/number-format.js';

const ALL_INSERTED_KEYS_MAX = 1_000_000;
const INSERTED_KEYS = 200_000;
/** Keys are sorted in groups that share this many hexadecimal digits, because all of them exceed the heap. */
const GROUP_DIGITS = 3;
const PROGRESS_GROUPS = 512;
const MICROS_PER_PUT = 197;
const CLIENT = '750d629a54a4cc0a';
const OWNERS = [
  { node: 'n1', incarnation: '86f05e6b60362a58' },
  { node: 'n2', incarnation: '1c9b47d2e0a5f368' },
  { node: 'n3', incarnation: 'd43a80f1b7269ce5' },
];

/** Larger values are never preloaded, because a restore would put them into the value files in key order. */
export function keysToPreload({ keys, valueBytes }: Pick<StepPlan, 'keys' | 'valueBytes'>): number {
  return keys > ALL_INSERTED_KEYS_MAX && valueBytes < LARGE_VALUE_BYTES_MIN ? keys - INSERTED_KEYS : 0;
}

type Preload = Pick<StepPlan, 'data' | 'keys' | 'valueBytes' | 'seed'>;

/** Creates three nodes in `data` that hold the keys with an index below `keys`. */
export async function preload(plan: Preload): Promise<void> {
  const now = Date.now() * 1_000;
  const files = generateBackupFiles({
    hasIdempotencyRecords: () => true,
    cluster: 'generated',
    entries: entriesOf(plan, now),
    clock: () => now,
    missing: new Set(),
  });
  const { input, ended } = startCommand('restore', '-', '--cluster', plan.data);
  // The command's error comes first, because it explains a broken pipe.
  for (const result of await Promise.allSettled([ended, pipeline(toTar(files), input)]))
    if (result.status === 'rejected') throw result.reason;
}

async function* entriesOf({ keys, valueBytes, seed }: Preload, now: Micros): AsyncGenerator<readonly BackupEntry[]> {
  const values = new IncompressibleValues(valueBytes, seed);
  // Each group is a linked list of indexes.
  const [heads, next] = [new Int32Array(16 ** GROUP_DIGITS).fill(-1), new Int32Array(keys)];
  for (let index = 0; index < keys; index += 1) {
    const digits = scatteredKey(index).slice(SCATTERED_PREFIX.length, SCATTERED_PREFIX.length + GROUP_DIGITS);
    const group = Number.parseInt(digits, 16);
    next[index] = heads[group]!;
    heads[group] = index;
  }
  let generated = 0;
  for (const [group, head] of heads.entries()) {
    const entries: BackupEntry[] = [];
    for (let index = head; index >= 0; index = next[index]!) {
      const record = recordOfPut(values.next(), index, now - (keys - index) * MICROS_PER_PUT);
      entries.push({ key: scatteredKey(index), record: encodeRecord(record) });
    }
    yield entries.sort((a, b) => (a.key < b.key ? -1 : 1));
    generated += entries.length;
    if ((group + 1) % PROGRESS_GROUPS === 0)
      process.stderr.write(`  ${thousands(generated)} of ${thousands(keys)} preloaded\n`);
  }
}

/** Returns the record that a backup holds for a key after its first put. */
function recordOfPut(value: Uint8Array, index: number, time: Micros): ReplicaRecord {
  const owner = OWNERS[index % OWNERS.length]!;
  const { node, incarnation } = owner;
  const accepted = { time, node, incarnation, sub: 0 };
  const version = { time, incarnation, sub: 0, index: 0 };
  const [opTime, fingerprint] = [time - MICROS_PER_PUT, hashBytes(value)];
  const put = { opTime, opIncarnation: CLIENT, fingerprint, applied: true, existed: false, afterLww: false, version };
  const state = new State({
    version,
    value,
    encoding: 'bytes',
    expiresAt: 0,
    owner,
    blind: false,
    lww: false,
    window: OpWindow.EMPTY.append(put, 1, 0).window,
    windowFloor: 0,
  });
  return { promised: accepted, accepted, state, maxOpTime: opTime };
}
