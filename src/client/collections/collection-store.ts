/** What a collection needs from its client. */
import type { Receipt } from '../../core/receipt.js';
import type { Version } from '../../core/register/version.js';
import type { DeletePrefixOptions, DeletePrefixResult } from '../bulk/delete-prefix.js';
import type { Entry } from '../calls/batch.js';
import type { Dispatch } from '../calls/dispatch.js';
import type {
  BatchOptions,
  CompareAndSetOptions,
  CreateOptions,
  DeleteOptions,
  GetOptions,
  PutManyOptions,
  PutOptions,
  UpdateOptions,
} from '../calls/options.js';
import type { PutRow } from '../calls/put-entry.js';
import type { GetResult, MutateResult } from '../results.js';
import type { CountOptions, KeysPage, Page, PageOptions, ScanItem, ScanOptions } from '../scan/scan-options.js';
import type { Change, UpdateResult } from '../update/types.js';
import type { WatchOptions } from '../watch/watch-options.js';
import type { Watcher } from '../watch/watcher.js';
import type { CommitDraft } from './indexes/index-maintenance.js';

/** The client methods that a collection uses. */
export interface CollectionStore {
  get(key: string, options?: GetOptions): Promise<GetResult>;
  put(key: string, value: unknown, options?: PutOptions): Promise<MutateResult>;
  compareAndSet(key: string, value: unknown, options: CompareAndSetOptions): Promise<MutateResult>;
  create(key: string, value: unknown, options?: CreateOptions): Promise<MutateResult>;
  delete(key: string, options?: DeleteOptions): Promise<MutateResult>;
  update(key: string, change: Change<unknown>, options?: UpdateOptions): Promise<UpdateResult>;
  getMany(keys: readonly string[], options?: GetOptions & BatchOptions): Promise<Entry<GetResult>[]>;
  putMany(entries: readonly PutRow[], options?: PutManyOptions): Promise<Entry<MutateResult>[]>;
  deleteMany(keys: readonly string[], options?: BatchOptions): Promise<Entry<MutateResult>[]>;
  deletePrefixIn(base: string, prefix: string, options?: DeletePrefixOptions): Promise<DeletePrefixResult>;
  pageKeys(options?: PageOptions): Promise<KeysPage>;
  scan(options?: ScanOptions): AsyncGenerator<ScanItem, void, undefined>;
  page(options?: PageOptions): Promise<Page>;
  scanKeys(options?: ScanOptions): AsyncGenerator<string, void, undefined>;
  count(options?: CountOptions): Promise<number>;
  watch(options?: WatchOptions): Watcher;
}

export interface DraftOptions extends Omit<UpdateOptions, 'ttlMs'> {
  readonly request?: unknown;
  readonly onReceipt?: (receipt: Receipt) => void;
}

export interface CollectionDeps {
  readonly dispatch: Dispatch;
  /** Like `client.transaction`, as a step of a call that is already running. */
  transaction<T>(run: (draft: CommitDraft) => Promise<T>, options: DraftOptions): Promise<T>;
  /** Returns a version that no value has. */
  unusedVersion(): Version;
}
