/** Builds the data folder of a killed node with a known history, and salvages copies of it. */
import { cpSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { readBackup } from '../../../src/adapters/backup/backup-files.js';
import { readBackupFiles } from '../../../src/adapters/backup/backup-folder.js';
import { decodeRecord } from '../../../src/adapters/disk/record-codec.js';
import { replicationCodec } from '../../../src/adapters/wire/replication-codec.js';
import { salvageFolders, type AffectedKey, type SalvageResult } from '../../../src/bin/salvage/salvage-folders.js';
import { toReportedRange, type ReportedKeyRange } from '../../../src/bin/salvage/loss-report.js';
import { hashText } from '../../../src/core/util/hash.js';
import type { Mutation } from '../../../src/core/register/operation.js';
import { applyOwnerWrite } from '../../../src/core/register/owner-path.js';
import type { ReplicaRecord } from '../../../src/core/register/register.js';
import { leafIndexName } from '../../../src/core/repair/merkle-tree.js';
import { compareKeys } from '../../../src/core/scan/key-range.js';
import { createFrameReplay } from '../../../src/node/replica/owner-path.js';
import { membersEntry, walIdEntry } from '../../../src/node/replica/persistent-metadata.js';
import type { MetadataChange, StoreBatch } from '../../../src/ports/store.js';
import { openedNodeStore } from '../../adapters/disk/opened-node-store.js';
import { ballotAt, INCARNATION, recordOf, textOf, TIME } from '../../conformance/records.js';

export const KEYS = [
  ...Array.from({ length: 300 }, (_, at) => `key/${String(at).padStart(3, '0')}`),
  'ü/\u{1f511}',
  'key/1',
  'key/1\0',
  'key/1\0\0a',
];

/** Small enough that the WAL reuses its segments, and so cannot replace what LevelDB loses. */
const SEGMENT_BYTES = 30_000;

export function scratchFolder(t: { teardown(run: () => void): void }): string {
  const folder = mkdtempSync(join(tmpdir(), 'fulcrum-salvage-'));
  t.teardown(() => rmSync(folder, { recursive: true, force: true }));
  return folder;
}

export function nodeMetadata(nodes: readonly string[]): MetadataChange[] {
  return [membersEntry({ nodes, replicas: nodes.length }), walIdEntry(INCARNATION)];
}

/** Opens the store, writes the batches and closes it, which moves them into LevelDB. */
export async function writeBatches(folder: string, batches: Iterable<StoreBatch>, segmentBytes = SEGMENT_BYTES) {
  const tuning = { writeBufferBytes: 64 * 1024 };
  const store = await openedNodeStore(folder, {
    segmentBytes,
    tuning,
    frames: createFrameReplay(replicationCodec),
  });
  for (const batch of batches)
    await new Promise((resolve, reject) => store.write(batch, (error) => (error ? reject(error) : resolve(null))));
  await store.close();
}

/** Leaves the batches in the WAL only, as a crash before the next checkpoint does. */
export async function writeAndCrash(folder: string, batches: Iterable<StoreBatch>): Promise<void> {
  cpSync(join(folder, 'store'), join(folder, 'before'), { recursive: true });
  await writeBatches(folder, batches, Infinity);
  rmSync(join(folder, 'store'), { recursive: true });
  renameSync(join(folder, 'before'), join(folder, 'store'));
}

/**
 * Returns the final value of each key that has one. Tables, LevelDB's log and the WAL each end up with unique writes.
 */
export async function writeHistory(folder: string, nodes: readonly string[]): Promise<Map<string, string>> {
  const history = new History();
  await writeBatches(folder, [{ records: [], metadata: nodeMetadata(nodes) }]);
  for (const batches of [60, 40, 20, 10]) await writeBatches(folder, history.batches(batches));
  await writeAndCrash(folder, history.batches(10));
  for (const file of dataFiles(folder).filter((one) => one.includes('/log/'))) {
    // Without most of the preallocated zeros, random damage hits entries.
    const bytes = readFileSync(file);
    writeFileSync(file, bytes.subarray(0, bytes.findLastIndex((byte) => byte !== 0) + 200));
  }
  return new Map(
    [...history.records].flatMap(([key, record]) => (record.state!.hasValue ? [[key, textOf(record)!]] : [])),
  );
}

class History {
  readonly records = new Map<string, ReplicaRecord>();
  #time = 1;

  *batches(count: number): Generator<StoreBatch> {
    for (let batch = 0; batch < count; batch += 1) {
      const keys = new Set(Array.from({ length: 8 }, (_, at) => KEYS[hashText(`${this.#time}/${at}`) % KEYS.length]!));
      const changes = [...keys].map((key) => this.#change(key));
      yield {
        frames: changes.flatMap(({ frames = [] }) => frames),
        records: changes.flatMap(({ records }) => records),
        metadata: changes.flatMap(({ metadata }) => metadata),
      };
    }
  }

  #change(key: string): StoreBatch {
    const time = (this.#time += 1);
    const choice = hashText(`choice${time}`) % 10;
    const before = this.records.get(key);
    // Every third value is large enough for a value file.
    const words = Array.from({ length: time % 3 === 0 ? 200 : 8 }, (_, at) => hashText(`${time}:${at}`).toString(36));
    const value = new TextEncoder().encode(`${key}@${time} ${words.join('')}`);
    const index = { space: 'place', name: leafIndexName(key) } as const;
    if (before?.state?.hasValue === false && choice < 5) {
      this.records.delete(key);
      return { records: [{ key, record: null }], metadata: [{ ...index, bytes: null }] };
    }
    if (before !== undefined && choice < 4) {
      const expect = choice < 2 ? before.state!.version : null;
      return this.#ownerWrite(key, before, { kind: 'put', value, encoding: 'bytes', ttlMs: 0, expect });
    }
    const record = recordOf({ value: choice > 7 ? null : value }, time);
    this.records.set(key, record);
    return { records: [{ key, record }], metadata: before ? [] : [{ ...index, bytes: new Uint8Array(0) }] };
  }

  #ownerWrite(key: string, before: ReplicaRecord, mutation: Mutation): StoreBatch {
    const context = { now: TIME + this.#time, windowSize: 32, lifetime: 30_000_000 };
    const messages = [
      {
        kind: 'ownerWrite',
        key,
        parent: before.accepted,
        operation: { id: ballotAt(this.#time), form: 'consensus', mutation, fingerprint: 1 },
      },
    ] as const;
    const bytes = replicationCodec.pack({ context, messages }).slice();
    const { record } = applyOwnerWrite(before, replicationCodec.unpack(bytes).messages[0]!.operation, context)!;
    this.records.set(key, record);
    return { frames: [{ bytes, changes: [{ key, record }] }], records: [], metadata: [] };
  }
}

/** Returns the paths of the files that hold or describe data. */
export function dataFiles(folder: string): string[] {
  const paths = ['store', 'log'].flatMap((part) =>
    readdirSync(join(folder, part)).map((name) => join(folder, part, name)),
  );
  return paths.filter((path) => /\d$|\.(log|ldb|val)$|CURRENT$/.test(path)).sort();
}

export function flipBit(file: string, at: number, bit = 0): void {
  const bytes = readFileSync(file);
  writeFileSync(file, bytes.fill(bytes[at]! ^ (1 << bit), at, at + 1));
}

export interface Result extends SalvageResult {
  readonly records: ReadonlyMap<string, ReplicaRecord>;
  readonly listed: ReadonlyMap<string, AffectedKey['kind']>;
  readonly ranges: readonly ReportedKeyRange[];
}

/** Each folder has the name of its node. */
export async function salvage(...folders: readonly string[]): Promise<Result> {
  const scratch = mkdtempSync(join(tmpdir(), 'fulcrum-salvaged-'));
  try {
    const to = join(scratch, 'backup');
    mkdirSync(to);
    const listed = new Map<string, AffectedKey['kind']>();
    const salvaged = await salvageFolders({
      sources: folders.map((folder) => ({ folder, node: basename(folder) })),
      cluster: 'c',
      to,
      scratch,
      onListed: ({ key, kind }) => listed.set(key, kind),
      progress: () => ({ update: () => undefined, stop: () => undefined }),
    });
    return { ...salvaged, listed, ranges: salvaged.spans.map(toReportedRange), records: await recordsInBackup(to) };
  } finally {
    rmSync(scratch, { recursive: true });
  }
}

export async function recordsInBackup(folder: string): Promise<Map<string, ReplicaRecord>> {
  const records = new Map<string, ReplicaRecord>();
  const { problems } = await readBackup(readBackupFiles(folder), async (entries) => {
    for (const { key, record } of entries) records.set(key, decodeRecord(record));
  });
  if (problems.length > 0) throw new Error(problems.join());
  return records;
}

export function valuesOf({ records }: Pick<Result, 'records'>): Map<string, string> {
  return new Map([...records].map(([key, record]) => [key, textOf(record)!]));
}

/** Returns the keys that are wrong without being listed, or missing without being listed or inside a listed range. */
export function unreported(expected: ReadonlyMap<string, string>, { records, listed, ranges }: Result): string[] {
  const isInRange = (key: string): boolean =>
    ranges.some(({ from, to }) => compareKeys(from ?? key, key) <= 0 && compareKeys(key, to ?? key) <= 0);
  return [...new Set([...expected.keys(), ...records.keys()])].filter((key) => {
    if (textOf(records.get(key)) === expected.get(key)) return false;
    return records.has(key) ? listed.get(key) !== 'outdated' : listed.get(key) !== 'lost' && !isInRange(key);
  });
}
