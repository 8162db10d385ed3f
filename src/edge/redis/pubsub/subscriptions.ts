/**
 * Keyspace notifications. `__keyspace@DB__:KEY` carries the event name, and `__keyevent@DB__:EVENT` carries the key.
 * The only events are `set` and `del`; expiry is reported as `del`.
 */
import type { KeyListener } from '../../../client/watch/key-listener.js';
import { compareBallots, type Ballot } from '../../../core/register/ballot.js';
import type { KeyChange } from '../../../core/watch/change-history.js';
import { parseDatabase, splitStoredKey } from '../rules/databases.js';
import { matchesGlob } from '../rules/glob.js';
import { latin1OfKey } from '../rules/key-names.js';

const KEY_CHANNEL = /^__key(?:space|event)@(\d+)__:/;
/** The channel on which RESP2 clients receive cache invalidations. */
export const INVALIDATION_CHANNEL = '__redis__:invalidate';
/** Number of keys tracked for deduplication, which is needed because every replica reports each change. */
const DEDUP_KEYS_MAX = 10_000;

/** Delivers a message. `pattern` is set only for pattern subscriptions. Strings hold bytes as Latin-1. */
type MessageHandler = (channel: string, payload: string, pattern: string | undefined) => void;

export class Subscriptions implements Pick<KeyListener, 'changed'> {
  readonly channels = new Set<string>();
  readonly patterns = new Set<string>();
  readonly #lastBallotByKey = new Map<string, Ballot>();

  constructor(private readonly notify: MessageHandler) {}

  /** Whether Fulcrum can publish on this channel. */
  static isChannel(name: string): boolean {
    return name.startsWith(INVALIDATION_CHANNEL) || parseDatabase(KEY_CHANNEL.exec(name)?.[1] ?? '') !== undefined;
  }

  get count(): number {
    return this.channels.size + this.patterns.size;
  }

  changed(changes: readonly KeyChange[]): void {
    for (const change of changes) {
      if (!this.#isNewChange(change)) continue;
      const { database, key: name } = splitStoredKey(change.key);
      const [key, event] = [latin1OfKey(name), change.deleted ? 'del' : 'set'];
      this.#publish(`__keyspace@${database}__:${key}`, event);
      this.#publish(`__keyevent@${database}__:${event}`, key);
    }
  }

  #publish(channel: string, payload: string): void {
    if (this.channels.has(channel)) this.notify(channel, payload, undefined);
    for (const pattern of this.patterns) if (matchesGlob(pattern, channel)) this.notify(channel, payload, pattern);
  }

  #isNewChange({ key, accepted }: KeyChange): boolean {
    const known = this.#lastBallotByKey.get(key);
    if (known !== undefined && compareBallots(accepted, known) <= 0) return false;
    this.#lastBallotByKey.delete(key);
    this.#lastBallotByKey.set(key, accepted);
    if (this.#lastBallotByKey.size > DEDUP_KEYS_MAX)
      this.#lastBallotByKey.delete(this.#lastBallotByKey.keys().next().value!);
    return true;
  }
}
