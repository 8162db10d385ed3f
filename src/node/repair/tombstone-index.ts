/**
 * Lists a node's tombstones by the time of their accepted ballot, under a prefix of the `place` metadata space. The
 * entries of a migrated store may be outdated or have a wrong time.
 */
import type { Micros } from '../../core/register/ballot.js';
import type { Done, MetadataEntry, Store } from '../../ports/store.js';
import type { RecordStep } from '../replica/record-watcher.js';
import type { Replica } from '../replica/replica.js';

export interface IndexedTombstone {
  readonly time: Micros;
  readonly key: string;
}

const PREFIX = '~deleted/';
/** Hexadecimal digits of the largest safe integer. */
const TIME_DIGITS = 14;
const EMPTY_BYTES = new Uint8Array(0);

export class TombstoneIndex {
  constructor(
    private readonly store: Store,
    private readonly replica: Pick<Replica, 'newest' | 'writeMetadata'>,
    private readonly onAdded: (time: Micros) => void,
  ) {}

  /** Updates the index in the same commit as the record. */
  changed({ key, before, after }: RecordStep): void {
    const was = tombstoneTime(before);
    const is = tombstoneTime(after);
    if (was === is) return;
    if (was !== undefined) this.#remove({ time: was, key });
    if (is !== undefined) this.#add({ time: is, key });
  }

  /** Lists the entries after `after`, oldest first. An empty key starts at the first entry of its time. */
  list(after: IndexedTombstone, limit: number, done: Done<readonly IndexedTombstone[]>): void {
    this.store.metadata('place', PREFIX, nameOf(after), limit, (error, metadata) => done(error, metadata.map(parse)));
  }

  /** Checks an entry against its record, and corrects the index if they differ. */
  verify(entry: IndexedTombstone, done: (isCurrent: boolean) => void): void {
    this.replica.newest(entry.key, (record) => {
      const time = tombstoneTime(record);
      if (time === entry.time) return done(true);
      this.#remove(entry);
      if (time !== undefined) this.#add({ time, key: entry.key });
      done(false);
    });
  }

  #add(entry: IndexedTombstone): void {
    this.replica.writeMetadata({ space: 'place', name: nameOf(entry), bytes: EMPTY_BYTES });
    this.onAdded(entry.time);
  }

  #remove(entry: IndexedTombstone): void {
    this.replica.writeMetadata({ space: 'place', name: nameOf(entry), bytes: null });
  }
}

/** A key that a transaction is creating has no value yet, but cannot be collected. */
function tombstoneTime({ state, accepted }: RecordStep['before']): Micros | undefined {
  return state?.hasValue === false && !state.hasPendingWrite ? accepted.time : undefined;
}

function nameOf({ time, key }: IndexedTombstone): string {
  return PREFIX + time.toString(16).padStart(TIME_DIGITS, '0') + key;
}

function parse({ name }: MetadataEntry): IndexedTombstone {
  const keyAt = PREFIX.length + TIME_DIGITS;
  return { time: Number.parseInt(name.slice(PREFIX.length, keyAt), 16), key: name.slice(keyAt) };
}
