/** Finds the accepted ballots of keys. For a key that is not cached, it reads the header and not the value. */
import { LOAD_BATCH_MAX } from '../../core/defaults.js';
import { isNoBallot, NO_BALLOT } from '../../core/register/ballot.js';
import type { ReadMessage } from '../../core/register/peer-message.js';
import type { RecordHeader } from '../../core/register/register.js';
import type { Clock } from '../../ports/clock.js';
import type { Store } from '../../ports/store.js';
import { RecentKeys } from './recent-keys.js';
import type { RecordLoader, BallotCallback } from './record-loader.js';

interface BallotLoaderOptions {
  readonly store: Store;
  readonly clock: Clock;
  readonly records: RecordLoader;
  readonly cacheBytesMax: number;
  readonly onFatal: (error: Error) => void;
}

interface Lookup {
  readonly key: string;
  readonly use: BallotCallback;
  readonly isClientRead: boolean;
}

export class BallotLoader {
  readonly #recentlyReadKeys: RecentKeys;
  readonly #queued: Lookup[] = [];
  #readsInFlight = 0;

  constructor(private readonly options: BallotLoaderOptions) {
    this.#recentlyReadKeys = new RecentKeys(options.cacheBytesMax);
  }

  /** Passes a ballot that was the key's newest at some time during the call. Caches nothing. */
  load(key: string, use: BallotCallback): void {
    if (!this.options.records.acceptedIfLoaded(key, use)) this.#queue({ key, use, isClientRead: false });
  }

  /** Like {@link load}, but caches the record of a key that is read repeatedly. */
  loadForRead({ key, known }: ReadMessage, use: BallotCallback): void {
    const { records } = this.options;
    if (records.acceptedIfLoaded(key, use)) return;
    // A coordinator without a record needs the value, if there is one.
    if (isNoBallot(known) || this.#recentlyReadKeys.has(key))
      records.fetch(key, ({ record, commit }) => use(record.accepted, commit));
    else this.#queue({ key, use, isClientRead: true });
  }

  #queue(lookup: Lookup): void {
    this.options.records.misses += 1;
    if (this.#queued.push(lookup) === 1) this.options.clock.defer(() => this.#readBatch());
  }

  #readBatch(): void {
    const lookups = this.#queued.splice(0, LOAD_BATCH_MAX - this.#readsInFlight);
    if (lookups.length === 0) return;
    this.#readsInFlight += lookups.length;
    const keys = lookups.map(({ key }) => key);
    this.options.store.readHeaders(keys, (error, headers) => {
      this.#readsInFlight -= lookups.length;
      if (error !== null) return this.options.onFatal(error);
      lookups.forEach((lookup, at) => this.#onRead(lookup, headers[at]));
      this.#readBatch();
    });
  }

  #onRead({ key, use, isClientRead }: Lookup, header: RecordHeader | undefined): void {
    if (isClientRead) this.#recentlyReadKeys.add(key, header?.state?.valueLength ?? 0);
    // The header may show a write that began meanwhile. Until that is durable, its record stays cached (rule 3).
    if (!this.options.records.acceptedIfLoaded(key, use)) use(header?.accepted ?? NO_BALLOT, 0);
  }
}
