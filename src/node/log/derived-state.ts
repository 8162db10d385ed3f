/** Loads the state that checkpoints save beside the records: the key filter and the record summary. */
import type { Clock } from '../../ports/clock.js';
import type { Log } from '../../ports/log.js';
import type { Store } from '../../ports/store.js';
import type { WalDisk } from '../../ports/wal-disk.js';
import type { LoggedBatch } from './batch-codec.js';
import { checkpointEntry, flushedPositionEntry, type StoredCheckpoint } from './checkpoints.js';
import { Journal } from './journal.js';
import { KeyFilter } from './key-filter.js';

export interface DerivedState {
  readonly filter: KeyFilter;
  readonly summary: Journal;
  /** The summary's snapshot and deltas up to the end of the WAL. Empty if the summary must be rebuilt. */
  readonly recovered: Uint8Array[];
}

interface DerivedStateOptions {
  readonly store: Store;
  readonly disk: WalDisk;
  readonly clock: Clock;
  readonly log: Log;
}

type LoadCallback = (loaded: DerivedState | Error) => void;

/**
 * @param batches - The WAL entries after the checkpoint.
 * @param isStoreAhead - Whether the WAL has lost entries whose records were already flushed.
 */
export function loadDerivedState(
  options: DerivedStateOptions,
  checkpoint: StoredCheckpoint,
  batches: readonly LoggedBatch[],
  isStoreAhead: boolean,
  done: LoadCallback,
): void {
  if (!isStoreAhead) return load(options, checkpoint, batches, done);
  // The store has records from the lost WAL entries, which the saved filter and summary do not include. Discard both on
  // disk too, before new entries reuse the lost WAL positions.
  const { id, position } = checkpoint;
  const metadata = [checkpointEntry({ id, position }), flushedPositionEntry(position + batches.length)];
  options.store.write({ records: [], metadata }, (failure) => {
    if (failure === null) load(options, { id, position }, batches, done);
    else done(failure);
  });
}

function load(
  { store, disk, clock, log }: DerivedStateOptions,
  checkpoint: StoredCheckpoint,
  batches: readonly LoggedBatch[],
  done: LoadCallback,
): void {
  const open = (name: 'filter' | 'summary', use: (journal: Journal, saved?: Uint8Array[]) => void): void => {
    const journal = new Journal(`${name}/`, disk.checksum);
    journal.load(store, checkpoint[name], (error, saved) => {
      if (error !== null) return done(error);
      if (saved === undefined && checkpoint[name] !== undefined)
        log.warn({ index: name }, 'A saved index is damaged; rebuilding it from the records');
      use(journal, saved);
    });
  };
  open('filter', (journal, savedFilter) => {
    const filter = new KeyFilter({ store, clock, journal }, savedFilter);
    open('summary', (summary, saved) => {
      const deltas = batches.flatMap(({ summaryDelta }) => (summaryDelta === undefined ? [] : [summaryDelta]));
      const isCurrent = saved !== undefined && deltas.length === batches.length;
      if (isCurrent) for (const delta of deltas) summary.append(delta);
      else summary.invalidate();
      done({ filter, summary, recovered: isCurrent ? [...saved, ...deltas] : [] });
    });
  });
}
