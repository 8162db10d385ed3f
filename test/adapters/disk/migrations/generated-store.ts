/** Generates the data folder of a killed node of an earlier release, and checks a folder against what it must hold. */
import { deepStrictEqual, ok } from 'node:assert/strict';
import { promisify } from 'node:util';
import { encodeRecord } from '../../../../src/adapters/disk/record-codec.js';
import { replicationCodec } from '../../../../src/adapters/wire/replication-codec.js';
import type { NodeStoreOptions } from '../../../../src/bin/node-process/node-store.js';
import { makeOperation } from '../../../../src/core/register/operation.js';
import { applyOwnerWrite } from '../../../../src/core/register/owner-path.js';
import type { ReplicaRecord } from '../../../../src/core/register/register.js';
import type { WalStore } from '../../../../src/node/log/wal-store.js';
import { createFrameReplay } from '../../../../src/node/replica/owner-path.js';
import type { MetadataChange, StoreBatch } from '../../../../src/ports/store.js';
import { writeAndCrash, writeBatches } from '../../../bin/salvage/salvage-fixture.js';
import { plainHeader } from '../../../conformance/headers.js';
import { ballotAt, oddKeys, promiseOnly, recordOf, TIME } from '../../../conformance/records.js';
import { read, readHeaders } from '../../../conformance/store-calls.js';
import type { Prng } from '../../../sim/plan/prng.js';
import { openedNodeStore } from '../opened-node-store.js';
import { formatOf, makeOld, MIGRATED } from './old-store.js';

export type Records = ReadonlyMap<string, ReplicaRecord>;

const NO_BYTES = new Uint8Array(0);
const CONTEXT = { now: TIME, windowSize: 8, lifetime: 1e6 };

export function start(folder: string, options: Partial<NodeStoreOptions> = {}): Promise<WalStore> {
  return openedNodeStore(folder, { frames: createFrameReplay(replicationCodec), isOnlyCopy: true, ...options });
}

/**
 * Returns the node's records. The pointers and the tombstones each need several writes of a migration. Except in format
 * 2, the write-ahead log has writes that build on stored records, and changes of the old tombstone index.
 */
export async function generateStore(folder: string, format: number, random: Prng): Promise<Records> {
  const records = new Map<string, ReplicaRecord>();
  const valueOf = (length: number): Uint8Array => new Uint8Array(length).fill(random.below(256));
  const sizes = format < 4 ? [0, 100] : [0, 100, 511, 512, 5_000];
  const put = (key: string, value: Uint8Array | null): void => {
    const record = recordOf({ value, expiresAt: value !== null && random.chance(0.2) ? TIME + 1e9 : 0 }, records.size);
    records.set(key, random.chance(0.3) ? { ...record, promised: ballotAt(records.size + 1) } : record);
  };
  for (const key of oddKeys) put(key, valueOf(random.pick(sizes)));
  for (let left = 50 + random.below(100); left > 0; left -= 1) put(`${random.below(99)}`, valueOf(random.pick(sizes)));
  for (let left = format < 4 ? 0 : 9; left > 0; left -= 1) put(`${random.below(99)}/${left}`, valueOf(1_000_000));
  for (let left = 2_100 + random.below(100); left > 0; left -= 1) put(`${random.below(99)}/gone/${left}`, null);
  records.set('promised', promiseOnly);
  const indexEntry = (key: string): MetadataChange => ({
    space: 'tombstone',
    name: key,
    bytes: isTombstone(records.get(key)) ? NO_BYTES : null,
  });
  const batchOf = (keys: readonly string[]): StoreBatch => ({
    records: keys.map((key) => ({ key, record: records.get(key) ?? null })),
    metadata: keys.map(indexEntry),
  });
  await writeBatches(folder, [batchOf([...records.keys()])]);

  const logged = [...records].flatMap(([key, before]): StoreBatch[] => {
    if (format === 2 || before.state === null || !random.chance(isTombstone(before) ? 0.005 : 0.2)) return [];
    if (random.chance(0.3)) {
      if (isTombstone(before)) records.delete(key);
      else records.set(key, recordOf({ value: null }, 9_000));
      return [batchOf([key])];
    }
    const mutation = { kind: 'put', value: valueOf(600), encoding: 'bytes', ttlMs: 0, expect: null } as const;
    const operation = makeOperation(ballotAt(9_000), 'consensus', mutation);
    const record = applyOwnerWrite(before, operation, CONTEXT)?.record;
    if (record === undefined) return [];
    records.set(key, record);
    const messages = [{ kind: 'ownerWrite', key, parent: before.accepted, operation }] as const;
    const bytes = replicationCodec.pack({ context: CONTEXT, messages }).slice();
    return [{ frames: [{ bytes, changes: [{ key, record }] }], records: [], metadata: [indexEntry(key)] }];
  });
  await writeAndCrash(folder, logged);
  await makeOld(folder, format, () => random.chance(0.3));
  return records;
}

/** Throws unless release 0.6.0 would find every old pointer, and no earlier release would meet a new one. */
export async function checkFormatIsTrue(folder: string): Promise<void> {
  const found = await formatOf(folder);
  const isTrue = found.format === '5' ? found.isMarked || found.oldPointers === 0 : found.newPointers === 0;
  ok(isTrue, `the format misstates the pointers: ${JSON.stringify(found)}`);
}

/** Starts on the folder. Throws unless it then has the current format, exactly these records and their tombstones. */
export async function checkMigrates(folder: string, records: Records): Promise<void> {
  const store = await start(folder);
  try {
    const found = await read(store, [...records.keys()]);
    const wrong = [...records].filter(
      ([, record], at) =>
        found[at] === undefined || Buffer.compare(encodeRecord(found[at]), encodeRecord(record)) !== 0,
    );
    deepStrictEqual(
      wrong.map(([key]) => key),
      [],
    );
    // These come from the pointers alone.
    const headers = await readHeaders(store, [...records.keys()]);
    deepStrictEqual(headers.map(plainHeader), [...records.values()].map(plainHeader));
    const index = await promisify(store.metadata.bind(store))('place', '~deleted/', '', 2 * records.size);
    const tombstones = [...records.keys()].filter((key) => isTombstone(records.get(key)));
    deepStrictEqual(
      new Set(index.map(({ name }) => name)),
      new Set(tombstones.map((key) => `~deleted/${'0'.repeat(14)}${key}`)),
    );
  } finally {
    await store.close();
  }
  const format = await formatOf(folder);
  deepStrictEqual(format, { ...format, ...MIGRATED });
}

function isTombstone(record: ReplicaRecord | undefined): boolean {
  return record?.state?.hasValue === false;
}
