/** Crash recovery: opens a node's write-ahead log (WAL) and replays the entries after the last checkpoint. */
import { hashText } from '../../core/hash.js';
import { PayloadReader } from '../../core/log/payload.js';
import type { ReplicaRecord } from '../../core/register/register.js';
import type { Clock } from '../../ports/clock.js';
import type { Log } from '../../ports/log.js';
import type { WalDisk } from '../../ports/wal-disk.js';
import type { Random } from '../../ports/random.js';
import type { RecordCodec } from '../../ports/codecs.js';
import type { FrameReplay, Store } from '../../ports/store.js';
import { readBatch, type LoggedBatch } from './batch-codec.js';
import { checkpointFrom, checkpointEntry, type StoredCheckpoint } from './checkpoints.js';
import { loadDerivedState } from './derived-state.js';
import { WalStore, type WalStoreDeps } from './wal-store.js';
import { PendingChanges } from './pending-changes.js';
import { WriteAheadLog, type Checkpoint } from './write-ahead-log.js';

export interface WalStoreOptions extends Pick<WalStoreDeps, 'took'> {
  /** The backing store. It must apply writes one at a time, in order. */
  readonly store: Store;
  readonly disk: WalDisk;
  readonly codec: RecordCodec;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Log;
  /** Replays logged replication frames. May be omitted if the WAL contains none. */
  readonly frames?: FrameReplay | undefined;
  /** Size of a WAL segment. Default: 32 MiB. */
  readonly segmentBytes?: number | undefined;
}

/** Opens the store. If the WAL or backing store is corrupt or unreadable, passes an error and changes nothing. */
export function openWalStore(options: WalStoreOptions, done: (opened: WalStore | Error) => void): void {
  findCheckpoint(options, (checkpoint) => {
    if (checkpoint instanceof Error) return done(checkpoint);
    const { disk, codec, segmentBytes } = options;
    let log: WriteAheadLog;
    let batches: LoggedBatch[];
    try {
      const [opened, payloads] = WriteAheadLog.open(disk, checkpoint, segmentBytes);
      log = opened;
      batches = payloads.map((payload) => readBatch(new PayloadReader(payload), codec));
    } catch (error) {
      return done(error instanceof Error ? error : new Error(String(error)));
    }
    replay(batches, checkpoint, options, (pending) => {
      if (pending instanceof Error) return done(pending);
      loadDerivedState(options, checkpoint, batches, (derived) => {
        done(derived instanceof Error ? derived : new WalStore({ ...options, ...derived, log, pending }));
      });
    });
  });
}

/** Reads the checkpoint, or creates the first one if the store is new or was written by a version without a WAL. */
function findCheckpoint(
  { store, disk, random, log }: WalStoreOptions,
  done: (found: StoredCheckpoint | Error) => void,
): void {
  store.metadata('log', '', '', 1, (error, [entry]) => {
    if (error !== null) return done(error);
    if (entry !== undefined) return done(checkpointFrom(entry.bytes));
    if (disk.segments.length > 0)
      return done(new Error('corruption: a write-ahead log exists, but the store has no checkpoint for it'));
    store.scan('', 1, (failure, { entries }) => {
      if (failure !== null) return done(failure);
      const first = { id: random.hex64(), position: 0 };
      if (entries.length > 0)
        log.info({ log: first.id }, 'Upgrading a store from an earlier version: adding a write-ahead log');
      store.write({ records: [], metadata: [checkpointEntry(first)] }, (refused) => done(refused ?? first));
    });
  });
}

/** Replays the batches in order on top of the backing store, whose records are at least as new as the checkpoint. */
function replay(
  batches: readonly LoggedBatch[],
  { id }: Checkpoint,
  { store, frames, codec }: WalStoreOptions,
  done: (replayed: PendingChanges | Error) => void,
): void {
  const pending = new PendingChanges(codec, hashText(id));
  const framed = batches.flatMap((batch) => batch.frames);
  if (framed.length > 0 && frames === undefined)
    return done(new Error('the write-ahead log contains replication frames, but no frame decoder was configured'));
  const keys = [...new Set(framed.flatMap((bytes) => frames!.keysOf(bytes)))];
  store.read(keys, (error, records) => {
    if (error !== null) return done(error);
    const behind = new Map(keys.map((key, index) => [key, records[index]]));
    const recordOf = (key: string): ReplicaRecord | undefined => {
      const changed = pending.record(key);
      return changed === undefined ? behind.get(key) : (changed ?? undefined);
    };
    for (const { records: changed, metadata, frames: ofBatch } of batches) {
      for (const bytes of ofBatch) pending.add({ records: frames!.replay(bytes, recordOf), metadata: [] });
      pending.add({ records: changed, metadata });
    }
    done(pending);
  });
}
