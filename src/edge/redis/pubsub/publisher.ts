/** Keyspace notifications. `__keyspace@DB__:KEY` carries the event name, and `__keyevent@DB__:EVENT` carries the key. */
import { compareBallots, type Ballot } from '../../../core/register/ballot.js';
import { endOfPrefix, keyAfter } from '../../../core/scan/key-range.js';
import type { KeyChange } from '../../../core/watch/change-history.js';
import type { KeyEventName } from '../../../core/watch/key-events.js';
import { RangeIndex } from '../../../core/watch/range-index.js';
import { splitStoredKey } from '../rules/databases.js';
import { literalPrefix, matchesGlob } from '../rules/glob.js';
import { latin1OfKey } from '../rules/key-names.js';
import type { EventFilter } from './event-filter.js';

/** Number of keys tracked for deduplication, which is needed because every replica reports each change. */
const DEDUP_KEYS_MAX = 10_000;

/** Delivers a message. `pattern` is set only for pattern subscriptions. Strings hold bytes as Latin-1. */
export type MessageHandler = (channel: string, payload: string, pattern: string | undefined) => void;
export type SubscriptionKind = 'channels' | 'patterns';

/** The last published change of a key, and the version of its last event of each name. */
interface Published {
  readonly accepted: Ballot;
  readonly versions: Partial<Record<KeyEventName, string>>;
}

/** Publishes the changes of one user's feed to the subscriptions of all that user's connections. */
export class Publisher {
  readonly #channels = new RangeIndex<MessageHandler>();
  /** Each pattern is indexed by its text up to the first wildcard. */
  readonly #patterns = new RangeIndex<{ readonly pattern: string; readonly notify: MessageHandler }>();
  readonly #publishedByKey = new Map<string, Published>();
  #count = 0;

  constructor(private readonly filter: EventFilter) {}

  /** Returns a function that ends the subscription. Call it once. */
  subscribe(kind: SubscriptionKind, name: string, notify: MessageHandler): () => void {
    const prefix = literalPrefix(name);
    const remove =
      kind === 'channels'
        ? this.#channels.add({ from: name, to: keyAfter(name) }, notify)
        : this.#patterns.add({ from: prefix, to: endOfPrefix(prefix) }, { pattern: name, notify });
    this.#count += 1;
    return () => {
      remove();
      this.#count -= 1;
      if (this.#count === 0) this.#publishedByKey.clear();
    };
  }

  changed(changes: readonly KeyChange[]): void {
    if (this.#count === 0) return;
    for (const change of changes) {
      for (const event of this.#newEvents(change)) {
        const { database, key: name } = splitStoredKey(change.key);
        const key = latin1OfKey(name);
        if (this.filter.allows('K', event)) this.#publish(`__keyspace@${database}__:${key}`, event);
        if (this.filter.allows('E', event)) this.#publish(`__keyevent@${database}__:${event}`, key);
      }
    }
  }

  #publish(channel: string, payload: string): void {
    for (const notify of this.#channels.valuesAt(channel)) notify(channel, payload, undefined);
    for (const { pattern, notify } of this.#patterns.valuesAt(channel))
      if (matchesGlob(pattern, channel)) notify(channel, payload, pattern);
  }

  /** Returns the events of a change that no replica has reported before, and that are not outdated. */
  #newEvents({ key, accepted, deleted, events }: KeyChange): KeyEventName[] {
    const known = this.#publishedByKey.get(key);
    if (known !== undefined && compareBallots(accepted, known.accepted) <= 0) return [];
    const versions = known?.versions ?? {};
    const added = events?.list.filter(({ name, version }) => versions[name] !== version);
    if (added?.length === 0) return [];
    for (const { name, version } of added ?? []) versions[name] = version;
    this.#publishedByKey.delete(key);
    this.#publishedByKey.set(key, { accepted, versions });
    if (this.#publishedByKey.size > DEDUP_KEYS_MAX)
      this.#publishedByKey.delete(this.#publishedByKey.keys().next().value!);
    // During a rolling upgrade, an older node reports only whether the key has a value.
    return added?.map(({ name }) => name) ?? [deleted ? 'del' : 'set'];
  }
}
