/** Crash recovery: opens a node's write-ahead log (WAL) and replays the entries after the last checkpoint. */
import { hashText } from '../../core/util/hash.js';
import type { OnFatal } from '../../core/invariants.js';
import { PayloadReader } from '../../core/log/payload.js';
import { isDamaged } from '../../core/register/damaged-record.js';
import type { ReplicaRecord } from '../../core/register/register.js';
import type { Clock } from '../../ports/clock.js';
import type { Log } from '../../ports/log.js';
import type { WalDisk } from '../../ports/wal-disk.js';
import type { Random } from '../../ports/random.js';
import type { RecordCodec } from '../../ports/codecs.js';
import type { FrameReplay, MetadataChange, Store } from '../../ports/store.js';
import { readBatch, type LoggedBatch } from './batch-codec.js';
import {
  decodeCheckpoint,
  checkpointEntry,
  FLUSHED_ENTRY_NAME,
  decodeFlushedPosition,
  type StoredCheckpoint,
} from './checkpoints.js';
import { verifyCopiedPages } from './bulk-copy-loss-check.js';
import { loadDerivedState } from './derived-state.js';
import { WalStore, type WalStoreDeps } from './wal-store.js';
import { PendingChanges } from './pending-changes.js';
import { StoreRetries } from './store-retries.js';
import { WriteAheadLog, type Checkpoint, type WalEnd } from './write-ahead-log.js';

/**
 * `unreplayed` has the keys whose logged writes were applied to a damaged record, so that only their ballots are kept.
 */
type ConfirmRecovery = (end: WalEnd, done: (refusal: Error | null) => void, unreplayed?: readonly string[]) => void;

const confirmAlways: ConfirmRecovery = (_end, done) => done(null);

export interface WalStoreOptions extends Pick<WalStoreDeps, 'probePeriodMs' | 'took'> {
  /** The backing store. It must apply writes one at a time, in order. */
  readonly store: Store;
  readonly disk: WalDisk;
  readonly codec: RecordCodec;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Log;
  /** Replays logged replication frames. May be omitted if the WAL contains none. */
  readonly frames?: FrameReplay | undefined;
  /** Translates the logged metadata changes of an earlier release. Must return all others as they are. */
  readonly migrateMetadataChange?: ((change: MetadataChange) => MetadataChange) | undefined;
  /** Size of a WAL segment. Default: 32 MiB. */
  readonly segmentBytes?: number | undefined;
  /**
   * Called once the backing store is known to agree with the WAL, before anything is written. It can refuse the start.
   */
  readonly confirm?: ConfirmRecovery | undefined;
  /** Stops the node for a violated invariant or a failed backing store. Without it, only the calls fail. */
  readonly onFatal?: OnFatal | undefined;
}

/** Opens the store. If the WAL or backing store is corrupt or unreadable, passes an error and changes nothing. */
export function openWalStore(options: WalStoreOptions, done: (opened: WalStore | Error) => void): void {
  const { store, confirm = confirmAlways } = options;
  store.metadata('log', '', '', 1, (error, [entry]) => {
    if (error !== null) return done(error);
    if (entry !== undefined) return recover(options, decodeCheckpoint(entry.bytes), confirm, done);
    if (options.disk.segments.length > 0)
      return done(new Error('corruption: a write-ahead log exists, but the store has no checkpoint for it'));
    confirm('intact', (refusal) => {
      if (refusal !== null) return done(refusal);
      writeFirstCheckpoint(options, (first) => {
        if (first instanceof Error) done(first);
        else recover(options, first, confirmAlways, done);
      });
    });
  });
}

function recover(
  options: WalStoreOptions,
  checkpoint: StoredCheckpoint,
  confirm: ConfirmRecovery,
  done: (opened: WalStore | Error) => void,
): void {
  const { store, disk, codec } = options;
  const hasSegments = disk.segments.length > 0;
  let log: WriteAheadLog;
  let batches: LoggedBatch[];
  try {
    const [opened, payloads] = WriteAheadLog.open(options, checkpoint);
    log = opened;
    batches = payloads.map((payload) => readBatch(new PayloadReader(payload), codec));
  } catch (error) {
    return done(error instanceof Error ? error : new Error(String(error)));
  }
  replay(batches, checkpoint, options, (pending, unreplayed) => {
    if (pending instanceof Error) return done(pending);
    store.metadata('log', FLUSHED_ENTRY_NAME, '', 1, (error, [entry]) => {
      if (error !== null) return done(error);
      const isStoreAhead = entry !== undefined && decodeFlushedPosition(entry.bytes) > log.durable;
      const confirmed = (refusal: Error | null): void => {
        if (refusal !== null) return done(refusal);
        loadDerivedState(options, checkpoint, batches, isStoreAhead, (derived) => {
          const retries = new StoreRetries(options.clock, options.log);
          done(
            derived instanceof Error
              ? derived
              : new WalStore({ ...options, ...derived, log, checkpoint, pending, retries }),
          );
        });
      };
      verifyCopiedPages(store, batches, (loss) => {
        if (loss === null) confirm(isStoreAhead ? 'truncated' : hasSegments ? log.end : 'torn', confirmed, unreplayed);
        else done(loss);
      });
    });
  });
}

/** Starts the WAL of a store that is new or was written by a version without a WAL. */
function writeFirstCheckpoint(
  { store, random, log }: WalStoreOptions,
  done: (first: Checkpoint | Error) => void,
): void {
  store.scan('', 1, (failure, { entries }) => {
    if (failure !== null) return done(failure);
    const first = { id: random.hex64(), position: 0 };
    if (entries.length > 0)
      log.info({ log: first.id }, 'Upgrading a store from an earlier version: adding a write-ahead log');
    store.write({ records: [], metadata: [checkpointEntry(first)] }, (refused) => done(refused ?? first));
  });
}

/** Replays the batches in order on top of the backing store, whose records are at least as new as the checkpoint. */
function replay(
  batches: readonly LoggedBatch[],
  { id }: Checkpoint,
  { store, frames, codec, migrateMetadataChange = (change) => change }: WalStoreOptions,
  done: (replayed: PendingChanges | Error, unreplayed?: readonly string[]) => void,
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
      pending.add({ records: changed, metadata: metadata.map(migrateMetadataChange) });
    }
    const isUnreplayed = (key: string): boolean =>
      isDamaged(behind.get(key)) && isDamaged(pending.record(key) ?? undefined);
    done(pending, keys.filter(isUnreplayed));
  });
}
