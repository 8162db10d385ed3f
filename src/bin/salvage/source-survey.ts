/** Examines one node's damaged data folder: what can be read, what cannot, and what the node knew of its cluster. */
import { join } from 'node:path';
import { metadataKey } from '../../adapters/disk/level-changes.js';
import { checkFormat, FORMAT_KEY, RECORD_PREFIX } from '../../adapters/disk/level-database.js';
import { needsUndo, UNDO_FOLDER } from '../../adapters/disk/level-undo.js';
import { recordCodec } from '../../adapters/disk/record-codec.js';
import { SpanSet, withinPrefix, type KeySpan } from '../../adapters/salvage/byte-keys.js';
import { newestEntries, type NewestEntry } from '../../adapters/salvage/level-merge.js';
import { surveyLevel, type LevelSurvey } from '../../adapters/salvage/level-survey.js';
import { surveyWal, type WalSurvey } from '../../adapters/salvage/wal-survey.js';
import { PayloadReader } from '../../core/log/payload.js';
import { POLICY_DEFAULT } from '../../core/policy.js';
import { readBatch } from '../../node/log/batch-codec.js';
import {
  CHECKPOINT_ENTRY_NAME,
  decodeCheckpoint,
  FLUSHED_ENTRY_NAME,
  decodeFlushedPosition,
} from '../../node/log/checkpoints.js';
import type { Checkpoint } from '../../node/log/write-ahead-log.js';
import { decodeMetadata, type PersistentMetadata } from '../../node/replica/persistent-metadata.js';

/** A part of a data folder that cannot be read. */
export interface Damage {
  /** Relative to the folder. */
  readonly file: string;
  readonly problem: string;
  readonly keys?: KeySpan | undefined;
  /** WAL positions, both included. `to` is null if the end is unknown. */
  readonly positions?: { readonly from: number; readonly to: number | null } | undefined;
}

export interface SourceSurvey {
  readonly level: LevelSurvey;
  readonly wal: WalSurvey;
  /** Every change up to this WAL position is in LevelDB's tables or in the intact start of its logs. -1 if unknown. */
  readonly checkpoint: number;
  /** The highest WAL position that cannot be read. Changes after it are all known. Infinity if the end is missing. */
  readonly lastMissing: number;
  /** The record keys that an unreadable table block may hold. */
  readonly gaps: SpanSet;
  readonly metadata: PersistentMetadata;
  readonly damage: readonly Damage[];
}

export async function surveySource(
  folder: string,
  onTable?: (done: number, total: number) => void,
): Promise<SourceSurvey> {
  const store = join(folder, 'store');
  // If the node was killed during startup, read the database from the links in the undo folder. If those files are out
  // of date, comparing them with the WAL reveals that.
  const isUndone = await needsUndo(store).catch(() => true);
  const level = await surveyLevel(isUndone ? join(store, UNDO_FOLDER) : store, onTable);
  const [format] = await entriesWithPrefix(level, FORMAT_KEY);
  checkFormat(format?.value?.toString(), store);
  const stored = await checkpointOf(level);
  const wal = await surveyWal(join(folder, 'log'), stored?.id);
  const gaps = level.tables.flatMap((table) => table.gaps);
  // Store format 2 has no WAL.
  const hasWal = stored !== undefined || wal.segments > 0;
  const isComplete =
    level.damagedLogs.length === 0 && !new SpanSet(gaps).has(metadataKey('log', CHECKPOINT_ENTRY_NAME));
  const checkpoint = stored?.position ?? (!hasWal && isComplete ? 0 : -1);
  const missing = hasWal ? missingPositions(wal, Math.max(checkpoint, await readFlushedPosition(level))) : [];
  const needed = missing
    .filter(({ to }) => to > checkpoint)
    .map(({ from, to }) => ({ from: Math.max(from, checkpoint + 1), to: to === Infinity ? null : to }));
  return {
    level,
    wal,
    checkpoint,
    lastMissing: missing.at(-1)?.to ?? 0,
    gaps: new SpanSet(gaps.flatMap((gap) => withinPrefix(gap, RECORD_PREFIX) ?? [])),
    metadata: await metadataOf(level, wal, checkpoint),
    damage: [
      ...levelDbDamage(level),
      ...needed.map((positions) => ({ file: 'log', problem: 'entries are damaged or missing', positions })),
    ],
  };
}

function* levelDbDamage({ tables, damagedLogs, hasManifest }: LevelSurvey): Generator<Damage> {
  if (!hasManifest)
    yield { file: 'store', problem: 'the manifest is unusable, so a deleted table file would go unnoticed' };
  for (const { name, gaps } of tables)
    for (const gap of gaps) {
      const keys = withinPrefix(gap, RECORD_PREFIX);
      yield {
        file: join('store', name),
        problem: `blocks ${keys ? 'of records' : 'of metadata'} are unreadable`,
        keys,
      };
    }
  for (const name of damagedLogs) yield { file: join('store', name), problem: 'writes are damaged or missing' };
}

async function entriesWithPrefix(level: LevelSurvey, prefix: string): Promise<NewestEntry[]> {
  const entries: NewestEntry[] = [];
  for await (const page of newestEntries(level, prefix)) entries.push(...page);
  return entries;
}

/**
 * Returns the last checkpoint that precedes any damage in LevelDB's log. A later checkpoint could claim to include a
 * write that is unreadable.
 */
async function checkpointOf(level: LevelSurvey): Promise<Checkpoint | undefined> {
  const logged = level.logged.filter(({ followsDamage }) => !followsDamage);
  const [entry] = await entriesWithPrefix({ ...level, logged }, metadataKey('log', CHECKPOINT_ENTRY_NAME));
  return entry?.value && decodeCheckpoint(entry.value);
}

async function readFlushedPosition(level: LevelSurvey): Promise<number> {
  const [entry] = await entriesWithPrefix(level, metadataKey('log', FLUSHED_ENTRY_NAME));
  return entry?.value === undefined ? 0 : decodeFlushedPosition(entry.value);
}

/**
 * Returns the ranges of WAL positions that cannot be read. `synced` is a position that the WAL is known to have
 * reached.
 */
function missingPositions(
  { entries, segments, isEndDamaged }: WalSurvey,
  synced: number,
): { from: number; to: number }[] {
  const missing: { from: number; to: number }[] = [];
  let next = 1;
  for (const { position } of entries) {
    if (position > next) missing.push({ from: next, to: position - 1 });
    next = position + 1;
  }
  if (isEndDamaged || segments === 0 || next <= synced) missing.push({ from: next, to: Infinity });
  return missing;
}

async function metadataOf(level: LevelSurvey, wal: WalSurvey, checkpoint: number): Promise<PersistentMetadata> {
  const prefix = metadataKey('meta', '');
  const stored = await entriesWithPrefix(level, prefix);
  const values = new Map<string, Uint8Array | undefined>(stored.map(({ key, value }) => [key, value]));
  const isHidden = level.tables.some(({ gaps }) => gaps.some((gap) => withinPrefix(gap, prefix) !== undefined));
  const certain = new Set(stored.filter(({ mayBeHidden }) => !mayBeHidden).map(({ key }) => key));
  for (const { position, payload } of wal.entries) {
    if (position <= checkpoint && !isHidden) continue;
    for (const { space, name, bytes } of readBatch(new PayloadReader(payload), recordCodec).metadata)
      if (space === 'meta' && (position > checkpoint || !certain.has(prefix + name)))
        values.set(prefix + name, bytes ?? undefined);
  }
  const entries = [...values].flatMap(([key, bytes]) => (bytes ? [{ name: key.slice(prefix.length), bytes }] : []));
  return decodeMetadata(entries, POLICY_DEFAULT);
}
