/** Per-connection state: user, protocol version, consistency level, transaction and subscriptions. */
import type { Level } from '../../core/level.js';
import type { Receipt } from '../../core/receipt.js';
import type { CredentialStatus } from './credential-status.js';
import { NO_AUTH } from './error-replies.js';
import type { EventFilter } from './pubsub/event-filter.js';
import type { KeyChangeFeed } from './pubsub/key-change-feed.js';
import type { Subscriptions } from './pubsub/subscriptions.js';
import type { ClientCacheTracker } from './pubsub/tracking.js';
import type { CommandArgs } from './resp/command-args.js';
import { ErrorReply, type Protocol, type RespReply } from './resp/reply.js';
import { withDatabasePrefix } from './rules/databases.js';
import { keyFromArgument } from './rules/key-names.js';
import type { KeyQueues, KeyStore } from './store/key-queues.js';
import type { Transaction, WatchedKeys } from './transaction.js';

/** An SDK client with one user's permissions. Call `leave` to release it. */
export interface UserEntry {
  readonly store: KeyStore;
  readonly turns: KeyQueues;
  readonly changeFeed: KeyChangeFeed;
  readonly eventFilter: EventFilter;
  readonly credentials: CredentialStatus;
  /** The user name, or undefined for an anonymous connection. */
  readonly user: string | undefined;
  leave(): void;
}

export class RedisSession {
  protocol: Protocol = 2;
  name = '';
  library = '';
  libraryVersion = '';
  /** Consistency level set by FULCRUM LEVEL. If undefined, the endpoint's default applies. */
  chosenLevel: Level | undefined;
  /** The database chosen by SELECT. */
  database = 0;
  /** Replication details of the last command that accessed the cluster, as returned by FULCRUM RECEIPT. */
  receipt: Receipt | undefined;
  lastWrite: Receipt | undefined;
  /**
   * Reply mode set by the CLIENT REPLY command. `skip` suppresses the reply to CLIENT REPLY SKIP itself, and `skipNext`
   * the reply to the command after it.
   */
  replies: 'on' | 'off' | 'skip' | 'skipNext' = 'on';
  /** The commands queued since MULTI. */
  transaction: Transaction | undefined;
  /** The keys that guard the next EXEC, or `refused` after a WATCH that failed. */
  watch: WatchedKeys | 'refused' | undefined;
  /** Whether to stop reading commands and close after the pending replies. */
  isEnding = false;
  /** Sends a push message after the pending replies. */
  push: (reply: RespReply) => void = () => undefined;
  subscriptions: Subscriptions | undefined;
  /** Set while CLIENT TRACKING is on. */
  tracking: ClientCacheTracker | undefined;
  #unsubscribe: (() => void) | undefined;
  #untrack: (() => void) | undefined;
  /** The connection's user and SDK client. Undefined while the connection still needs to authenticate. */
  #userEntry: UserEntry | undefined;

  constructor(
    readonly id: number,
    readonly address: string,
    readonly sinceMs: number,
  ) {}

  /**
   * The consistency level for the next command. During a WATCH it is at least QUORUM, because a client that read a
   * value older than the watched version would overwrite an update that it has not seen.
   */
  get level(): Level | undefined {
    return typeof this.watch === 'object' && this.chosenLevel !== 'ALL' ? 'QUORUM' : this.chosenLevel;
  }

  get isIn(): boolean {
    return this.#userEntry !== undefined && !this.#userEntry.credentials.isRevoked;
  }

  get user(): string | undefined {
    return this.#userEntry?.user;
  }

  /** The calls of all of this user's connections that wait for the cluster to have room. */
  get queuedCalls(): number {
    return this.#userEntry?.store.queuedCalls ?? 0;
  }

  get store(): KeyStore {
    return this.#requiredUserEntry.store;
  }

  /** Returns the cluster's time, by which keys expire, in whole milliseconds since 1970. */
  nowMs(): number {
    return Math.floor(this.store.clusterTimeMs());
  }

  get turns(): KeyQueues {
    return this.#requiredUserEntry.turns;
  }

  /** The user's `notify-keyspace-events`. One user cannot turn off another's notifications. */
  get eventFilter(): EventFilter {
    return this.#requiredUserEntry.eventFilter;
  }

  /** Returns the stored key for the Redis key at `index` of a command's arguments. */
  storedKey(words: CommandArgs, index: number): string {
    return withDatabasePrefix(this.database, keyFromArgument(words, index));
  }

  get changeFeed(): KeyChangeFeed {
    return this.#requiredUserEntry.changeFeed;
  }

  subscribe(subscriptions: Subscriptions): void {
    this.#unsubscribe = this.changeFeed.listen({
      missed: () => this.#disconnect('some changes were missed. Subscribe again and reread the keys'),
      failed: ({ message }) => this.#disconnect(message),
    });
    this.subscriptions = subscriptions;
  }

  unsubscribe(): void {
    this.subscriptions?.clear();
    this.#unsubscribe?.();
    this.#unsubscribe = this.subscriptions = undefined;
  }

  track(tracking: ClientCacheTracker): void {
    this.untrack();
    this.#untrack = this.changeFeed.listen({
      missed: () => tracking.missed(),
      failed: ({ message }) => this.#disconnect(message),
    });
    this.tracking = tracking;
  }

  untrack(): void {
    this.tracking?.stop();
    this.#untrack?.();
    this.#untrack = this.tracking = undefined;
  }

  /** Switches the user, cancelling the previous user's subscriptions and tracking. */
  enter(entry: UserEntry | undefined): void {
    this.unsubscribe();
    this.untrack();
    this.#userEntry?.leave();
    this.#userEntry = entry;
  }

  /** Restores the initial state, for RESET. */
  reset(entry: UserEntry | undefined): void {
    this.enter(entry);
    this.protocol = 2;
    this.name = '';
    this.chosenLevel = undefined;
    this.database = 0;
    this.watch = undefined;
    this.replies = 'on';
    this.transaction = undefined;
  }

  /**
   * Sends an error and closes the connection after key notifications were lost. Redis clients assume that they miss no
   * notification while the connection stays open.
   */
  #disconnect(reason: string): void {
    this.tracking?.missed();
    this.unsubscribe();
    this.untrack();
    this.push(new ErrorReply(`ERR Notifications stopped: ${reason}`));
    this.isEnding = true;
  }

  get #requiredUserEntry(): UserEntry {
    if (this.#userEntry === undefined) throw NO_AUTH;
    return this.#userEntry;
  }
}
