/** Wraps a client to record its calls for the consistency checkers. */
import { Client } from '../src/client/client.js';
import { checkOptions, type OptionNames } from '../src/core/options/option-names.js';
import type { HistoryEvent } from './history.js';
import { HistoryWriter } from './history-writer.js';
import { historyTap } from './recording/history-tap.js';
import { recordedCache, recordedWatch } from './recording/cache-and-watch-reads.js';
import { recordedBatches, recordedKeyCalls } from './recording/key-calls.js';
import { override } from './recording/override.js';
import { recordedScans } from './recording/scans.js';

export interface RecordOptions {
  /** The array to append events to. Share it to record several clients in one history. Default: a new array. */
  readonly into?: HistoryEvent[] | undefined;
  /** The caller's name in the history; `c1`, `c2`, … by default. */
  readonly process?: string | undefined;
  /**
   * Clients with the same session name are checked together for read-your-writes and monotonic reads. Default: none.
   */
  readonly session?: string | undefined;
}

const RECORD_OPTION_NAMES: OptionNames<RecordOptions> = { into: true, process: true, session: true };

/** A client with a `history` of the events recorded so far. */
export type RecordedClient = Client & { readonly history: HistoryEvent[] };

const callerCountByHistory = new WeakMap<HistoryEvent[], number>();

/**
 * Returns a client that records every value it reads or writes: single calls, batches, updates, locks, scans, pages,
 * transactions, watches, sessions, collections and the near cache. Write distinct values, so that a checker can tell
 * writes apart. An increment is recorded with its amount, its bounds and its sum.
 *
 * @throws INVALID_ARGUMENT if an option is unknown.
 * @example
 * ```ts
 * const client = recordHistory(await cluster.connect());
 * await client.put('k', 'a');
 * check(client.history).verdict; // 'valid'
 * ```
 */
export function recordHistory(client: Client, options: RecordOptions = {}): RecordedClient {
  checkOptions('recordHistory', options, RECORD_OPTION_NAMES);
  const history = options.into ?? [];
  const number = (callerCountByHistory.get(history) ?? 0) + 1;
  callerCountByHistory.set(history, number);
  const process = options.process ?? `c${number}`;
  const writer = new HistoryWriter(history, process, options.session);
  // Only some methods need a client that intercepts each request, so it is created on first use.
  let tappedClient: ReturnType<Client['withTap']> | undefined;
  const tapped = (): ReturnType<Client['withTap']> => (tappedClient ??= client.withTap(historyTap(writer)));
  let [sessions, watches] = [0, 0];
  const recorded: RecordedClient = override(client as RecordedClient, {
    history,
    ...recordedKeyCalls(client, writer),
    ...recordedBatches(client, writer),
    ...recordedScans(client, history, new HistoryWriter(history, `${process}.scan`)),
    nearCache: client.nearCache && recordedCache(client.nearCache, new HistoryWriter(history, `${process}.cache`)),
    update: (...args: Parameters<Client['update']>) => tapped().update(...args),
    getAndDelete: (...args: Parameters<Client['getAndDelete']>) => tapped().getAndDelete(...args),
    expire: (...args: Parameters<Client['expire']>) => tapped().expire(...args),
    lock: (...args: Parameters<Client['lock']>) => tapped().lock(...args),
    deletePrefix: (...args: Parameters<Client['deletePrefix']>) => Client.prototype.deletePrefix.apply(recorded, args),
    deletePrefixIn: (...args: Parameters<Client['deletePrefixIn']>) => tapped().deletePrefixIn(...args),
    atomic: () => tapped().atomic(),
    snapshot: (...args: Parameters<Client['snapshot']>) => tapped().snapshot(...args),
    transaction: (...args: Parameters<Client['transaction']>) => tapped().transaction(...args),
    resolveTransaction: (...args: Parameters<Client['resolveTransaction']>) => tapped().resolveTransaction(...args),
    // Migrations and the writes of an indexed collection are transactions, which only the tapped client records.
    collection(...args: Parameters<Client['collection']>) {
      if (args[2]?.indexes) return tapped().collection(...args);
      const collection = Client.prototype.collection.apply(recorded, args);
      collection.migrate = (given) =>
        tapped()
          .collection(...args)
          .migrate(given);
      return collection;
    },
    session(...args: Parameters<Client['session']>) {
      sessions += 1;
      const name = `${process}.s${sessions}`;
      const session = client.session(...args);
      return override(session, recordedKeyCalls(session, new HistoryWriter(history, name, options.session ?? name)));
    },
    watch(...args: Parameters<Client['watch']>) {
      watches += 1;
      const name = `${process}.w${watches}`;
      return recordedWatch(client.watch(...args), new HistoryWriter(history, name, name));
    },
  });
  return recorded;
}
