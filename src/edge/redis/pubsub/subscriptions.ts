/** Keyspace notifications. `__keyspace@DB__:KEY` carries the event name, and `__keyevent@DB__:EVENT` carries the key. */
import type { KeyListener } from '../../../client/watch/key-listener.js';
import { compareBallots, type Ballot } from '../../../core/register/ballot.js';
import type { KeyChange } from '../../../core/watch/change-history.js';
import { KEY_EVENT_NAMES, type KeyEventName } from '../../../core/watch/key-events.js';
import { DATABASE_COUNT, splitStoredKey } from '../rules/databases.js';
import { matchesGlob } from '../rules/glob.js';
import { latin1OfKey } from '../rules/key-names.js';
import type { EventFilter } from './event-filter.js';

const DATABASES = Array.from({ length: DATABASE_COUNT }, (_, database) => database);
const KEYSPACE_PREFIXES = DATABASES.map((database) => `__keyspace@${database}__:`);
const KEYEVENT_CHANNELS = DATABASES.flatMap((database) =>
  KEY_EVENT_NAMES.map((name) => `__keyevent@${database}__:${name}`),
);
/** The channel on which RESP2 clients receive cache invalidations. */
export const INVALIDATION_CHANNEL = '__redis__:invalidate';
/** Number of keys tracked for deduplication, which is needed because every replica reports each change. */
const DEDUP_KEYS_MAX = 10_000;

/** Delivers a message. `pattern` is set only for pattern subscriptions. Strings hold bytes as Latin-1. */
type MessageHandler = (channel: string, payload: string, pattern: string | undefined) => void;

/** The last published change of a key, and the version of its last event of each name. */
interface Published {
  readonly accepted: Ballot;
  readonly versions: Partial<Record<KeyEventName, string>>;
}

/** Whether Fulcrum can publish on this channel. */
export function canPublishOn(channel: string): boolean {
  if (channel === INVALIDATION_CHANNEL || KEYEVENT_CHANNELS.includes(channel)) return true;
  return KEYSPACE_PREFIXES.some((prefix) => channel.startsWith(prefix));
}

/** Whether Fulcrum can publish on a channel that matches this pattern. */
export function canPublishOnMatch(pattern: string): boolean {
  if (KEYSPACE_PREFIXES.some((prefix) => matchesGlob(pattern, prefix, { isPrefix: true }))) return true;
  return KEYEVENT_CHANNELS.some((channel) => matchesGlob(pattern, channel));
}

export class Subscriptions implements Pick<KeyListener, 'changed'> {
  readonly channels = new Set<string>();
  readonly patterns = new Set<string>();
  readonly #publishedByKey = new Map<string, Published>();

  constructor(
    private readonly filter: EventFilter,
    private readonly notify: MessageHandler,
  ) {}

  get count(): number {
    return this.channels.size + this.patterns.size;
  }

  changed(changes: readonly KeyChange[]): void {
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
    if (this.channels.has(channel)) this.notify(channel, payload, undefined);
    for (const pattern of this.patterns) if (matchesGlob(pattern, channel)) this.notify(channel, payload, pattern);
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
