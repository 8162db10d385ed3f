/** The channels and patterns to which a connection can subscribe, and those to which it has. */
import { KEY_EVENT_NAMES } from '../../../core/watch/key-events.js';
import { DATABASE_COUNT } from '../rules/databases.js';
import { matchesGlob } from '../rules/glob.js';
import type { MessageHandler, Publisher, SubscriptionKind } from './publisher.js';

const DATABASES = Array.from({ length: DATABASE_COUNT }, (_, database) => database);
const KEYSPACE_PREFIXES = DATABASES.map((database) => `__keyspace@${database}__:`);
const KEYEVENT_CHANNELS = DATABASES.flatMap((database) =>
  KEY_EVENT_NAMES.map((name) => `__keyevent@${database}__:${name}`),
);
/** The channel on which RESP2 clients receive cache invalidations. */
export const INVALIDATION_CHANNEL = '__redis__:invalidate';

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

export class Subscriptions {
  /** The function that ends each subscription, by its name. */
  readonly channels = new Map<string, () => void>();
  readonly patterns = new Map<string, () => void>();

  constructor(
    private readonly publisher: Publisher,
    private readonly notify: MessageHandler,
  ) {}

  get count(): number {
    return this.channels.size + this.patterns.size;
  }

  add(kind: SubscriptionKind, name: string): void {
    if (!this[kind].has(name)) this[kind].set(name, this.publisher.subscribe(kind, name, this.notify));
  }

  delete(kind: SubscriptionKind, name: string): void {
    this[kind].get(name)?.();
    this[kind].delete(name);
  }

  clear(): void {
    for (const kind of ['channels', 'patterns'] as const) for (const name of this[kind].keys()) this.delete(kind, name);
  }
}
